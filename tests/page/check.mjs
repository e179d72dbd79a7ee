// Opens pages of meta0 in a browser: each shows what the JSON of the same run says, fits its window,
// is quiet, and can be read by all, in light and in dark.
//
// Usage: node check.mjs META0 BROWSER
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { chromium } from 'playwright-core';

const [meta0, executablePath] = process.argv.slice(2);
const fixtures = fileURLToPath(new URL('../../fixtures/', import.meta.url));
const axe = readFileSync(new URL('node_modules/axe-core/axe.min.js', import.meta.url), 'utf8');
const folder = mkdtempSync(join(tmpdir(), 'meta0-page-'));

const BROKEN = '--digits 2 --services @services-12-one-down.conscience.json'
  + ' --mapping @mapping-12-dead-and-unknown.digits2.json';
const LARGE = '--rules @rules-1000.json --services @services-1000-some-ids.conscience.json'
  + ' --mapping @mapping-1000-too-close.digits3.json';
const RUNS = [
  `check ${BROKEN}`,
  'rebalance --digits 2 --min-dist 2 --services @services-12.conscience.json'
    + ' --mapping @mapping-12-slices.digits2.json',
  'rebalance --min-dist 2 --services @services-96-with-ids.openio.json'
    + ' --mapping @mapping-96-slices-proxy-order.digits4.json',
  `rebalance ${LARGE} --drain gra1.r03`,
  `rebalance ${LARGE} --curve`,
  'scenario @scenarios/the-night-a-rack-died.json',
];

/** The report of a run as JSON, and its page or its picture. */
function run(line, kind = 'html') {
  const page = join(folder, `page.${kind}`);
  const words = line.split(' ').map((word) => word.replace(/^@/, fixtures));
  const { stdout, stderr, status } = spawnSync(meta0, [...words, '--format', 'json', `--${kind}`, page], {
    encoding: 'utf8',
    maxBuffer: 1 << 28,
  });
  assert.ok(status <= 1, stderr);
  return { report: JSON.parse(stdout), url: pathToFileURL(page).href, size: readFileSync(page).length };
}

/** Every row of every table, by the titles of its columns. */
function readRows() {
  return [...document.querySelectorAll('table')].flatMap((table) => {
    const titles = [...table.tHead.rows[0].cells].map((cell) => cell.textContent);
    return [...table.tBodies[0].rows].map((row) =>
      Object.fromEntries([...row.cells].map((cell, at) => [titles[at], cell.textContent])));
  });
}

/** Texts that are wider than the block that they stand in. */
function findCut() {
  const isCut = (text) => {
    const [inner, outer] = [text, text.parentNode.querySelector('rect')].map((it) => it.getBBox());
    return inner.x < outer.x || inner.x + inner.width > outer.x + outer.width;
  };
  return [...document.querySelectorAll('.cluster g > text')].filter(isCut).map((it) => it.textContent);
}

/** Holds what a page says that everything holds, and what moves, against the JSON. */
function compareStates(rows, report) {
  const state = report.after ?? report.before;
  const load = report.after && report.before ? 'after' : 'load';
  const said = (row) => [row[load], row.band];
  const meant = ({ load, floor, ceil }) =>
    [`${load}`, floor === null ? undefined : [...new Set([floor, ceil])].join('..')];
  const services = new Map(rows.filter((row) => row.service).map((row) => [row.service, row]));
  assert.ok(services.size >= state.services.length);
  for (const service of state.services) {
    assert.deepEqual(said(services.get(service.addr)), meant(service), service.addr);
  }
  for (const [level, domains] of Object.entries(state.domains)) {
    for (const row of rows.filter((row) => row[level])) {
      assert.deepEqual(said(row), meant(domains.find(({ name }) => name === row[level])), row[level]);
    }
  }
  for (const name of ['replicas', 'changes']) {
    const sum = rows.reduce((sum, row) => sum + Number(row[name] ?? 0), 0);
    assert.equal(sum, (report.moves ?? 0) + (report.removals ?? 0), name);
  }
}

/** The same of any report. */
function compare(rows, report) {
  if (report.points) {
    const said = rows.map((row) => [row.moves, row['invalid bases'], row.misplaced].map(Number));
    const points = new Map(report.points.map((it) => [it.moves, [it.moves, it.invalid, it.misplaced]]));
    assert.deepEqual(said, said.map(([moves]) => points.get(moves)));
    assert.equal(said.at(-1)[0], report.moves);
  } else if (report.rounds) {
    const said = rows.filter((row) => row.round).map((row) => [row.round, Number(row.moves)]);
    assert.deepEqual(said, report.rounds.map((it) => [it.name, it.moves]));
    compareStates(rows, { before: report.rounds.at(-1).report });
  } else {
    compareStates(rows, report);
  }
}

/** Opens a page, lets it be looked at, and has no word of complaint. */
async function open(browser, url, look) {
  const page = await browser.newPage({ hasTouch: true });
  const noise = [];
  page.on('console', (message) => noise.push(message.text()));
  page.on('pageerror', (error) => noise.push(`${error}`));
  page.on('request', (request) => request.url() === url || noise.push(request.url()));
  await page.goto(url);
  await look(page);
  assert.deepEqual(noise, []);
  await page.close();
}

async function look(page, report) {
  const verdict = await page.locator('.verdict strong').textContent();
  assert.equal(verdict.toLowerCase().replaceAll(/\W+/g, '_'), report.finding ?? report.verdict);
  compare(await page.evaluate(readRows), report);
  assert.deepEqual(await page.evaluate(findCut), []);
  for (const width of [390, 1024, 1920]) {
    await page.setViewportSize({ width, height: 900 });
    const beyond = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
    assert.ok(beyond <= 0, `${beyond} pixels too wide for ${width}`);
  }
  await page.evaluate(axe);
  for (const colorScheme of ['light', 'dark']) {
    await page.emulateMedia({ colorScheme });
    const { violations } = await page.evaluate(() => globalThis.axe.run());
    const serious = violations.filter(({ impact }) => ['serious', 'critical'].includes(impact));
    const found = serious.map(({ id, nodes }) => `${id}: ${nodes[0].html} ${nodes[0].failureSummary}`);
    assert.deepEqual(found, [], colorScheme);
  }
}

/** By the arrow keys, a rack tells what `meta0 lose` says of it. */
async function askByKeys(page) {
  await page.locator('.drawing').first().focus();
  await page.keyboard.press('ArrowRight');
  const said = await page.locator('[role=status]').textContent();
  const [, rack, bases] = said.match(/^rack (\S+) .* fails, (\d+) bases lose their quorum/);
  const { report } = run(`lose ${rack} ${BROKEN} --temporary`);
  assert.equal(Number(bases), report.without_quorum);
}

/** Each tap on a service tells of it. */
async function askByTaps(page) {
  const services = page.locator('.cluster g:not(:has(g))');
  for (const at of [0, 1]) {
    const name = await services.nth(at).locator('text').first().textContent();
    await services.nth(at).tap();
    await page.getByRole('status').filter({ hasText: name }).waitFor({ timeout: 5_000 });
  }
}

const browser = await chromium.launch({ executablePath, args: ['--no-sandbox'] });
try {
  for (const line of RUNS) {
    const { report, url, size } = run(line);
    assert.ok(size < 1_000_000, `${size} bytes`);
    await open(browser, url, (page) => look(page, report));
    console.log(`as the JSON has it, in ${size} bytes: ${line}`);
  }
  await open(browser, run(RUNS[0]).url, askByKeys);
  await open(browser, run(RUNS[0]).url, askByTaps);
  await open(browser, run(RUNS[0], 'svg').url, async (page) => {
    assert.deepEqual([await page.locator('svg').count(), await page.locator('parsererror').count()], [1, 0]);
    // The headline and the captions fit in a wide font too.
    const cut = await page.evaluate(() => {
      const picture = document.documentElement;
      picture.style.fontFamily = 'DejaVu Sans';
      const isCut = (text) => text.getBBox().x + text.getBBox().width > picture.width.baseVal.value;
      return [...picture.querySelectorAll(':scope > text')].filter(isCut).map((text) => text.textContent);
    });
    assert.deepEqual(cut, []);
  });
} finally {
  await browser.close();
  rmSync(folder, { recursive: true });
}
