// Says what a block of a cluster is, and all that it is in: under the pointer, or by the arrow keys.
// Without it, the titles say the same, and so do the tables.
const HINT = 'Tap a block, point at it, or press the arrow keys to see its load and the effect of its loss.';
const teller = document.createElement('div');
const chosen = teller.appendChild(document.createElement('p'));
const around = teller.appendChild(document.createElement('div'));
teller.className = 'teller';
teller.hidden = true;
chosen.setAttribute('role', 'status');
around.setAttribute('aria-hidden', 'true');

for (const drawing of document.querySelectorAll('.cluster .drawing')) {
  const said = new Map();
  for (const title of [...drawing.querySelectorAll('g > title')]) {
    said.set(title.parentNode, title.textContent);
    // A browser would show it a second time.
    title.remove();
  }
  const inside = (parent) => [...parent.children].filter((child) => said.has(child));
  const outer = [...drawing.children].flatMap(inside);
  let current = outer[0];

  const hush = () => {
    current.classList.remove('chosen');
    teller.hidden = true;
  };
  const tell = (block) => {
    hush();
    current = block;
    block.classList.add('chosen');
    chosen.textContent = said.get(block);
    around.replaceChildren();
    for (let it = block.parentNode; said.has(it); it = it.parentNode) {
      around.appendChild(document.createElement('p')).textContent = said.get(it);
    }
    teller.hidden = false;
  };

  drawing.addEventListener('pointerover', ({ target }) => {
    const block = target.closest('g');
    if (said.has(block)) tell(block);
  });
  drawing.addEventListener('pointerleave', ({ pointerType }) => {
    // A finger leaves as soon as it has tapped.
    if (pointerType !== 'touch') hush();
  });
  drawing.addEventListener('focus', () => tell(current));
  drawing.addEventListener('blur', hush);
  drawing.addEventListener('keydown', (event) => {
    const parent = current.parentNode;
    const row = said.has(parent) ? inside(parent) : outer;
    const next = {
      ArrowRight: () => row[row.indexOf(current) + 1],
      ArrowLeft: () => row[row.indexOf(current) - 1],
      ArrowDown: () => inside(current)[0],
      ArrowUp: () => said.has(parent) && parent,
    }[event.key];
    if (!next) return;
    event.preventDefault();
    tell(next() || current);
  });
  drawing.tabIndex = 0;
  drawing.setAttribute('role', 'application');
  drawing.setAttribute('aria-label', `${drawing.previousElementSibling.textContent}. ${HINT}`);
}

const legend = document.querySelector('.legend');
if (legend) {
  document.body.append(teller);
  legend.after(Object.assign(document.createElement('p'), { className: 'hint', textContent: HINT }));
}
