#!/usr/bin/env python3
"""Carries out a plan of meta0 on a running namespace, by requests to its proxies.

A journal beside the plan records each step, so the same command continues after a stop.
Exit status: 0 done, 1 stopped on the way, 2 not started, 130 interrupted.
"""

import argparse
import collections
import datetime
import fcntl
import functools
import hashlib
import http.client
import itertools
import json
import os
import re
import shlex
import signal
import socket
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor, wait
from urllib.parse import parse_qs, quote, unquote

PAUSES = (0.25, 0.5, 1, 2, 4, 8)  # seconds between the tries of a request
LINK_TIME = 5  # seconds after which a link that got no answer has ended
NO_ANSWER = range(100)  # statuses of peers that did not answer, such as 2: connection refused

# The states of a step. The journal has a line for each change: the word, and the step's number.
NEW, SENT, FAILED, SKIPPED, DONE = range(5)
WORDS = (b"back", b"sent", b"failed", b"skipped", b"done")
RECORD = re.compile(rb"(%s) ([0-9]{1,9})\n" % b"|".join(WORDS))

REQUIRED = {"wave": int, "base": str, "kind": str, "method": str, "route": str,
            "query": (str, type(None)), "body": (str, type(None))}
TYPES = dict(REQUIRED, alternatives=list, expect=list, down=list, back=int, optional=bool)


class Trouble(Exception):
    """A request did not get the answer that it needs."""

    def __init__(self, reason, answered=True, again=True):
        super().__init__(reason)
        self.answered = answered  # so it is no longer under way
        self.again = again  # the same request may succeed later


class Run:
    """Steps, how far they are, and what the threads share that carry them out."""

    def __init__(self, args, plan, state, journal=None):
        self.args, self.plan, self.state, self.journal = args, plan, state, journal
        self.steps, self.is_slow = plan["steps"], False
        self.lock, self.local, self.stop = threading.Lock(), threading.local(), threading.Event()
        self.pool, self.troubles, self.signal = ThreadPoolExecutor(args.jobs), [], None
        self.total, self.left = 0, collections.Counter()
        # Seconds and requests by kind. The first values are guesses, for the first estimate.
        self.spent = collections.defaultdict(lambda: [0.05, 1], copy=[0.2, 1], link=[3, 1])
        self.started = self.shown = time.monotonic()

    def record(self, index, new):
        if self.journal is not None:
            os.write(self.journal, b"%s %d\n" % (WORDS[new], index))
        with self.lock:
            old, self.state[index] = self.state[index], next_state(self.state[index], new)
            self.left[self.steps[index]["kind"]] -= old < SKIPPED <= new

    def wave(self, number):
        return [index for index, step in enumerate(self.steps) if step["wave"] == number]

    def open_wave(self):
        """The number of the first wave that is not done."""
        return next((step["wave"] for step, state in zip(self.steps, self.state)
                     if state < SKIPPED), None)

    def is_linked(self):
        """Whether the first wave that is not done has sent its link."""
        return any(self.steps[index]["kind"] == "link" and self.state[index] not in (NEW, FAILED)
                   for index in self.wave(self.open_wave()))


def next_state(old, new):
    """A step that is done stays done while it is sent again."""
    return old if old >= SKIPPED and new in (SENT, FAILED) else new


# Messages

def say(text, file=sys.stderr, end="\n"):
    try:
        clear = "\r\x1b[K" if file.isatty() else ""  # of the progress
        print(clear + text, file=file, end=end, flush=True)
    except OSError:  # the reader of the output is gone, and the plan goes on
        os.dup2(os.open(os.devnull, os.O_WRONLY), file.fileno())


def count(number, noun):
    return f"{number:,} {noun}{'' if number == 1 else 's'}"


def refuse(reason):
    say(f"error: {reason}")
    sys.exit(2)


def this_command(args, *more):
    program = "python3 " + shlex.quote(sys.argv[0])
    if sys.argv[0] == "-":
        program = "meta0 plan runner | python3 -"
    words = [args.plan, "--jobs", args.jobs, "--timeout", args.timeout]
    words += [word for proxy in args.proxy for word in ("--proxy", f"http://{proxy}")]
    return " ".join([program] + [shlex.quote(str(word)) for word in words + list(more)])


def plan_command(way, path, steps=()):
    """The command that plans the rest of a plan, or the way back."""
    namespace = f" --namespace {shlex.quote(unquote(root(steps)[6:]))}" if steps else ""
    return (f"meta0 plan {way} {shlex.quote(path)} --services SERVICES --mapping NOW "
            f"--steps{namespace} --plan {'undo' if way == 'undo' else 'new'}.json")


def root(steps):
    """`/v3.0/NS`"""
    return "/".join(steps[0]["route"].split("/")[:3])


def show_progress(run, wave):
    """Renews a line on a terminal, and writes one every 10 seconds elsewhere."""
    now, terminal = time.monotonic(), sys.stderr.isatty()
    if now - run.shown < (0.4 if terminal else 10):
        return
    run.shown = now
    with run.lock:
        left = sum(run.left.values())
        work = sum(run.left[kind] * run.spent[kind][0] / run.spent[kind][1] for kind in run.left)
        busy = sum(seconds for seconds, _ in run.spent.values())
    at_once = min(run.args.jobs, max(1, busy / (now - run.started)))
    text = (f"{run.total - left:,} of {count(run.total, 'step')} done, wave {wave + 1:,}, about "
            f"{datetime.timedelta(seconds=round(work / at_once))} left")
    say(text, end="" if terminal else "\n")


# Input: arguments, plan, journal

def arguments():
    parser = argparse.ArgumentParser(prog="carry-out.py", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("plan", help="plan file with steps")
    parser.add_argument("--proxy", action="append", required=True, type=address, metavar="URL",
                        help="http://HOST:PORT of a proxy. Name every proxy of the namespace: "
                        "each has a cache to flush. The first gets all other requests")
    parser.add_argument("--jobs", type=positive, default=8, metavar="N",
                        help="maximum number of bases at the same time (default: 8)")
    parser.add_argument("--timeout", type=positive, default=60, metavar="SECONDS",
                        help="maximum time of a request; large bases need more (default: 60)")
    parser.add_argument("--dry-run", action="store_true", help="print the requests, send nothing")
    part = parser.add_mutually_exclusive_group()
    part.add_argument("--wave", type=positive, metavar="N", help="carry out only wave N, from 1")
    part.add_argument("--back", action="store_true",
                      help="take back what an interrupted wave has begun and not linked")
    return parser.parse_args()


def positive(text):
    if not re.fullmatch("0*[1-9][0-9]{0,3}", text):
        raise argparse.ArgumentTypeError(f"{text!r} is not a number from 1 to 9999")
    return int(text)


def address(text):
    match = re.fullmatch(r"(?:http://)?([\w.-]+|\[[0-9a-fA-F:.]+\]):([0-9]{1,5})/?", text, re.ASCII)
    if not match or not 0 < int(match.group(2)) < 65536:
        raise argparse.ArgumentTypeError(f"{text!r} is not of the form http://HOST:PORT")
    return ":".join(match.groups())


def parsed(text):
    """The JSON object in a text, or an empty one."""
    try:
        value = json.loads(text or "{}")
    except (ValueError, RecursionError):
        return {}
    return value if isinstance(value, dict) else {}


def read_plan(path):
    """A plan, and the digest of its file."""
    try:
        with open(path, "rb") as file:
            content = file.read()
    except OSError as error:
        refuse(f"cannot read the plan {path}: {error.strerror}")
    plan = parsed(content)
    waves, steps = plan.get("waves"), plan.get("steps")
    if not isinstance(waves, list) or not all(map(is_wave, waves)):
        refuse(f"{path} is not a plan file, or it is truncated. "
               "`meta0 rebalance ... --plan plan.json --steps` writes one")
    if not isinstance(steps, list) or any(waves) and not steps:
        refuse(f"the plan {path} has no steps. `meta0 rebalance ... --plan plan.json --steps` "
               "writes a plan with steps. If this one is carried out in part, "
               f"`{plan_command('rest', path)}` plans the rest")
    check_steps(path, steps)
    expect_dead_services(steps)
    return plan, hashlib.sha256(content).hexdigest()


def is_wave(wave):
    return isinstance(wave, list) and all(isinstance(change, dict) for change in wave)


def check_steps(path, steps):
    wave = 0
    for number, step in enumerate(steps, 1):
        if not is_step(step) or step["wave"] < wave:
            refuse(f"step {number:,} of the plan {path} is damaged. "
                   f"`{plan_command('rest', path)}` writes new steps")
        if step["kind"] == "has base" or step["kind"] == "link" and "\n" in step["body"]:
            refuse(f"the steps of the plan {path} are outdated: the namespace rejects them. "
                   f"`{plan_command('rest', path, steps)}` writes new ones")
        wave = step["wave"]


def is_step(step):
    return (isinstance(step, dict) and REQUIRED.keys() <= step.keys()
            and all(isinstance(value, TYPES.get(key, object)) for key, value in step.items())
            and (step["kind"] not in ("link", "copy") or parsed(step["body"]) != {}))


def expect_dead_services(steps):
    """A service that loses a base may be down when it has to leave the election."""
    losers = collections.defaultdict(list)
    for step in steps:
        if step["kind"] == "remove":
            losers[step["wave"], step["base"]].append(service_of(step))
    for step in steps:
        if step["kind"] == "leave":
            step["down"] = step.get("down", []) + losers[step["wave"], step["base"]]


def open_journal(path, digest, state):
    """Locks the journal, and reads it into the state of the steps."""
    try:
        journal = os.open(path, os.O_RDWR | os.O_CREAT | os.O_APPEND, 0o644)
        fcntl.flock(journal, fcntl.LOCK_EX | fcntl.LOCK_NB)
        size = read_journal(path, digest, state)
        os.ftruncate(journal, size)  # the next line must not continue a torn one
        if not size:
            os.write(journal, header(digest))
    except BlockingIOError:
        refuse(f"another process is carrying out this plan: it has locked {path}")
    except OSError as error:
        refuse(f"cannot write the journal {path}: {error.strerror}. It has to be beside the plan")
    return journal


def read_journal(path, digest, state):
    """Returns the size of the whole lines, or 0 if no step is recorded."""
    with open(path, "rb") as file:
        first, size = file.readline(), 0
        for line in file:
            if first != header(digest):
                refuse(f"the journal {path} belongs to another plan. If that plan is carried out, "
                       "or its interrupted wave taken back with --back, remove the journal. If not, "
                       "rename one of the two plans")
            match = RECORD.fullmatch(line)
            if match and int(match.group(2)) < len(state):
                index, new = int(match.group(2)), WORDS.index(match.group(1))
                state[index] = next_state(state[index], new)
            size += len(line) if line.endswith(b"\n") else 0
    return size and size + len(first)


def header(digest):
    return f"meta0-journal/1 {digest}\n".encode()


# Requests and their answers

def request(run, proxy, method, route, query=None, body=None):
    """The HTTP status and the content of the answer. Each thread keeps its connections."""
    connections = vars(run.local)
    if proxy not in connections:
        connections[proxy] = http.client.HTTPConnection(proxy, timeout=run.args.timeout)
    try:
        connections[proxy].request(method, f"{route}?{query}" if query else route,
                                   body and body.encode("utf-8", "replace"))
        response = connections[proxy].getresponse()
        return response.status, response.read()
    except (OSError, http.client.HTTPException, ValueError) as error:
        connections[proxy].close()
        if isinstance(error, socket.timeout):
            # It may still be under way, and a second copy or link at the same time does harm.
            raise Trouble(f"the proxy {proxy} did not answer within {run.args.timeout} s; "
                          "--timeout allows more", answered=False, again=False)
        reason = getattr(error, "strerror", None) or error
        raise Trouble(f"the proxy {proxy} did not answer: {reason}", answered=False)


def judge(step, proxy, status, content):
    """Raises `Trouble` unless the answer means success."""
    expect, answer = step.get("expect", [200]), parsed(content)
    peers = {peer: value["status"] for peer, value in answer.items()
             if isinstance(value, dict) and isinstance(value.get("status"), dict)}
    if status == 200 and peers:
        judge_peers(expect, step.get("down", []), peers)
    elif not 200 <= status < 300 and answer.get("status") not in expect:
        raise Trouble(f"the proxy {proxy} answered {status}: {answer.get('message', 'no reason')}")


def judge_peers(expect, down, peers):
    """A minority may be down: the other peers can elect a master."""
    needed = {peer: status for peer, status in peers.items() if peer not in down}
    silent = [peer for peer, status in needed.items() if status.get("status") in NO_ANSWER]
    has_majority = 2 * len(silent) < len(needed)
    for peer, status in needed.items():
        if status.get("status") not in expect and not (peer in silent and has_majority):
            hint = "" if has_majority else ". Too few services of the base are up. Start one first"
            raise Trouble(f"{peer} answered {status.get('status')}: {status.get('message')}{hint}")
    if 200 in expect and 303 in expect:
        masters = [peer for peer, status in peers.items() if status.get("status") == 200]
        # A peer that was down when the plan was written may be up, and the master.
        if len([peer for peer in masters if peer not in down] or masters) != 1:
            raise Trouble(f"{len(masters)} of the peers {', '.join(peers)} are master, not 1")


def attempt(run, step):
    """Sends a step once: a flush to every proxy, a copy from each source until one succeeds."""
    others = step.get("alternatives", [])
    bodies = [step["body"]] + [changed(step["body"], {"from": source}) for source in others]
    for tried, body in enumerate(bodies, 1):
        try:
            for proxy in proxies(run, step):
                judge(step, proxy, *request(
                    run, proxy, step["method"], step["route"], step["query"], body))
            return
        except Trouble as trouble:
            if step["kind"] == "load" and trouble.answered and is_down(run, step):
                return  # the service loads the base when it starts
            if tried == len(bodies) or not trouble.answered or run.stop.is_set():
                raise


def is_down(run, load):
    """Whether the service that is to load a base does not answer."""
    try:
        attempt(run, has_base(load, service_of(load)))
        return False
    except Trouble as trouble:
        return trouble.answered


def has_base(step, services):
    """A step that succeeds if a majority of the services is up, with or without the base."""
    query = f"type=meta1&cid={parse_qs(step['query'])['cid'][0]}&service_id={quote(services, ':,')}"
    return dict(step, kind="has base", method="POST", route=root([step]) + "/admin/has",
                query=query, body=None, expect=[200, 431], down=[])


def proxies(run, step):
    return run.args.proxy if step["kind"] == "flush" else run.args.proxy[:1]


def changed(body, new):
    return json.dumps(dict(parsed(body), **new), separators=(",", ":"))


def meta0_list(run, proxy):
    """The present services of each prefix, by address."""
    renamed = run.plan.get("renamed") or {}
    route = root(run.steps) + "/admin/meta0_list"

    @functools.lru_cache(maxsize=4096)  # all prefixes of a base share one set
    def addresses(*names):
        return frozenset(renamed.get(name, name) for name in names)

    for pause in PAUSES[:3] + (None,):
        try:
            status, content = request(run, proxy, "GET", route)
            judge({}, proxy, status, content)
            return {prefix.upper(): addresses(*row)
                    for prefix, row in parsed(content).items() if isinstance(row, list)}
        except Trouble as trouble:
            if pause is None or not trouble.again:
                raise
            time.sleep(pause)


# Carrying out: a wave has stages, a stage has chains, a chain has steps in their order

def carry_out(run, indices):
    """Carries out the steps that are not done, until one fails."""
    run.total = len(indices)
    run.left = collections.Counter(run.steps[index]["kind"] for index in indices
                                   if run.state[index] < SKIPPED)
    for stage in stages(run.steps, indices):
        starts = [next((at for at, index in enumerate(chain) if run.state[index] < SKIPPED), None)
                  for chain in stage]
        in_parallel(run, [(chain, at) for chain, at in zip(stage, starts) if at is not None])
        if run.stop.is_set():
            return


def stages(steps, indices):
    """The chains of a stage run in parallel. A link and a flush are a stage of their own."""
    def stage(index):
        kind = steps[index]["kind"]
        return steps[index]["wave"], kind if kind in ("link", "flush") else None

    for (_, alone), group in itertools.groupby(indices, stage):
        yield [list(group)] if alone else by_base(steps, group)


def by_base(steps, indices):
    chains = {}
    for index in indices:
        chains.setdefault(steps[index]["base"], []).append(index)
    return list(chains.values())


def in_parallel(run, chains):
    """Carries out chains, each from a place in it, and returns when no request is under way."""
    queue, lock = iter(chains), threading.Lock()

    def work():
        try:
            while not run.stop.is_set():
                with lock:
                    chain, at = next(queue, (None, None))
                if chain is None:
                    return
                carry_out_chain(run, chain, at)
        except BaseException:
            run.stop.set()
            raise

    workers = [run.pool.submit(work) for _ in chains[:run.args.jobs]]
    while wait(workers, timeout=0.5).not_done:
        show_progress(run, run.steps[chains[0][0][0]]["wave"])
    for worker in workers:
        worker.result()
    if workers and run.journal is not None:
        os.fsync(run.journal)


def carry_out_chain(run, chain, at):
    """Sends steps one after another; a step may start again some steps earlier."""
    tries = collections.Counter()
    while at < len(chain) and not run.stop.is_set():
        index, step, started = chain[at], run.steps[chain[at]], time.monotonic()
        # Links that overlap lose updates, and that of a killed run may be under way.
        if step["kind"] == "link" and run.state[index] == SENT and run.stop.wait(LINK_TIME):
            return
        run.record(index, SENT)
        try:
            attempt(run, step)
            run.record(index, DONE)
            at += 1
        except Trouble as trouble:
            if trouble.answered:
                run.record(index, FAILED)
                if step["kind"] == "has base":
                    return  # the base stays as it is
            last = tries[index] == len(PAUSES) or not trouble.again
            if step.get("optional") and (trouble.answered or last):
                run.record(index, SKIPPED)
                at += 1
            elif last:
                run.is_slow |= not trouble.again
                run.troubles.append(f"{step['kind']} of base {step['base']} in wave "
                                    f"{step['wave'] + 1:,}: {trouble}")
                run.stop.set()
            else:
                run.stop.wait(PAUSES[tries[index]])
                tries[index] += 1
                at = max(0, at - step.get("back", 0))
        with run.lock:
            spent = run.spent[step["kind"]]
            spent[:] = spent[0] + time.monotonic() - started, spent[1] + 1


def send_skipped(run, skipped):
    """Removes the old copies that an earlier start could not remove."""
    try:
        mapping = meta0_list(run, run.args.proxy[0])
    except Trouble as trouble:
        run.troubles.append(str(trouble))
        return run.stop.set()
    for index in skipped:
        if is_used(mapping, run.steps[index]):  # a later plan gave the base back to the service
            run.record(index, DONE)
    unused = [index for index in skipped if run.state[index] == SKIPPED]
    in_parallel(run, [(chain, 0) for chain in by_base(run.steps, unused)])


def is_used(mapping, remove):
    """Whether meta0 names the service of a copy that is to be removed."""
    return service_of(remove) in mapping.get(remove["base"], [])


def service_of(step):
    return "".join(parse_qs(step["query"] or "").get("service_id", []))


def go_forward(run):
    """Carries out the plan, or one wave of it."""
    args, indices, part, options = run.args, range(len(run.steps)), "the plan", ()
    if args.wave:
        waves = len(run.plan["waves"])
        check_wave(run, waves)
        indices, options = run.wave(args.wave - 1), ("--wave", args.wave)
        part = f"wave {args.wave:,} of {waves:,}"
    is_open = any(run.state[index] < SKIPPED for index in indices)
    skipped = [index for index in indices if run.state[index] == SKIPPED]
    if args.dry_run:
        return show_requests(run, [index for index in indices if run.state[index] != DONE])
    if run.steps:
        protect_foreign(run, indices)
    stop_on_signals(run)
    carry_out(run, indices)
    if skipped and not run.stop.is_set():
        send_skipped(run, skipped)
    if run.stop.is_set():
        return stopped(run, *options)
    show_old_replicas(run, indices)
    say(f"{count(len(indices), 'step')} done: {part} is {'' if is_open else 'already '}"
        "carried out", sys.stdout)
    return 0


def check_wave(run, waves):
    wave, first = run.args.wave, run.open_wave()
    if wave > waves:
        refuse(f"the plan has {count(waves, 'wave')}: there is no wave {wave:,}")
    if first is not None and first + 1 < wave:
        refuse(f"wave {first + 1:,} is not done. Carry it out first: "
               f"`{this_command(run.args, '--wave', first + 1)}`")


# Foreign bases: those that somebody else has changed

def protect_foreign(run, indices):
    """Refuses to overwrite foreign bases. Leaves out their steps after a link."""
    foreign, is_undone = foreign_bases(run, ask_proxies(run))
    todo = [index for index in indices if run.state[index] < SKIPPED]
    links = [parsed(run.steps[index]["body"]) for index in todo
             if run.steps[index]["kind"] == "link"]
    if run.args.wave:  # an interrupted wave can be finished if its own bases are not foreign
        links = [link for link in links if link.keys() & foreign]
    if foreign and (links or is_undone):
        refuse_foreign(run, foreign, is_undone)
    note_foreign(foreign)
    for index in todo:
        if run.steps[index]["base"] in foreign and run.steps[index]["kind"] != "flush":
            run.record(index, DONE)


def refuse_foreign(run, foreign, is_undone):
    cause = "the plan was undone" if DONE in run.state else "the journal of the plan is missing"
    finish = ""
    if run.is_linked() and not is_undone and not run.args.wave:
        wave = run.open_wave() + 1
        finish = f"First finish wave {wave:,}: `{this_command(run.args, '--wave', wave)}`. "
    refuse(f"somebody else changed {some(foreign)}, or {cause}. Nothing was sent. {finish}"
           f"To plan what is left: `{plan_command('rest', run.args.plan, run.steps)}`")


def note_foreign(foreign):
    if foreign:
        say(f"note: somebody else changed {some(foreign)}. This run does not change them")


def some(bases):
    names = sorted(bases)[:5] + ["..."] * (len(bases) > 5)
    return f"{count(len(bases), 'base')} ({', '.join(names)})"


def foreign_bases(run, mapping):
    """The bases that are not as the journal says, and whether all are as before the plan."""
    changes, before, allowed = collections.defaultdict(list), {}, {}
    for change in itertools.chain(*run.plan["waves"]):
        changes[change.get("base")].append(change)
    for step, state in zip(run.steps, run.state):
        body = parsed(step["body"]) if step["kind"] == "link" else {}
        for base in changes.keys() & body.keys():
            linked = set(body[base])
            if base not in before:
                before[base] = services_before(linked, changes[base])
                allowed[base] = [before[base]]
            if state == DONE:
                allowed[base] = [linked]
            elif state != NEW:  # it may have had an effect
                allowed[base].append(linked)
    now = {base: mapping.get(base, set()) for base in before}
    return {base for base in now if now[base] not in allowed[base]}, now == before


def services_before(services, changes):
    """Takes back all changes of a base. This has no effect for those that are not made yet."""
    for change in reversed(changes):
        services = services - {change.get("to")} | {change.get("from")}
    return services - {None}


# Taking back a wave that is not linked

def take_back(run):
    args, steps, state, wave = run.args, run.steps, run.state, run.wave(run.open_wave())
    undo = plan_command("undo", args.plan, steps)
    finish = this_command(args, "--wave", steps[wave[0]]["wave"] + 1) if wave else ""
    linked = (f"the link of the interrupted wave was sent. Finish the wave: `{finish}`. "
              f"Then plan the way back: `{undo}`")
    if run.is_linked():
        refuse(linked)
    chains = [chain for chain in by_base(steps, wave) if is_begun(steps, state, chain)]
    if chains and not args.dry_run:
        mapping = ask_proxies(run)
        foreign = foreign_bases(run, mapping)[0] & {steps[chain[0]]["base"] for chain in chains}
        note_foreign(foreign)
        chains = [chain for chain in chains if steps[chain[0]]["base"] not in foreign]
    todo = [step for chain in chains for step in steps_back([steps[index] for index in chain])]
    back = Run(args, dict(run.plan, steps=todo), bytearray(len(todo)))
    if args.dry_run:
        if not todo:
            say("no wave was interrupted before its link: nothing to take back", sys.stdout)
        return show_requests(back, range(len(todo)))
    # A link that was answered with an error may have had an effect.
    if any(step["kind"] == "remove" and is_used(mapping, step) for step in todo):
        refuse(linked)
    stop_on_signals(back)
    carry_out(back, range(len(todo)))
    if back.stop.is_set():
        return stopped(back, "--back")
    kept = {step["base"] for step, done in zip(todo, back.state) if done < SKIPPED}
    for index in wave:
        if steps[index]["base"] not in kept:
            run.record(index, NEW)
    if kept:
        say(f"{some(kept)} not taken back, since most of their old services are down. To plan "
            f"what is left: `{plan_command('rest', args.plan, steps)}`, then carry out new.json")
    elif DONE in state:
        say(f"To undo the waves that are done: `{undo}`, then carry out undo.json")
    say(f"{count(len(chains) - len(kept), 'base')} taken back, to the services that meta0 names",
        sys.stdout)
    return 1 if kept else 0


def is_begun(steps, state, chain):
    """Whether a base is changed. One that rejected its new peers still has the old ones."""
    return any(steps[index]["kind"] in ("copy", "set peers") and state[index] != NEW
               and (steps[index]["kind"], state[index]) != ("set peers", FAILED)
               for index in chain)


def steps_back(steps):
    """The steps that give a base its old peers and remove the new copy."""
    first = {step["kind"]: step for step in reversed(steps)}
    copy, peers, leave, status = map(first.get, ("copy", "set peers", "leave", "status"))
    new = [parsed(copy["body"]).get("to")] if copy else []
    back = []
    if peers and leave and status and steps.index(peers) < steps.index(leave):
        old = ",".join(name for name in service_of(leave).split(",") if name not in new)
        back = [has_base(peers, old),  # most of them have to be up, or there would be no master
                dict(peers, body=changed(None, {"system": {"sys.peers": old}})),
                dict(leave, down=new), dict(status, down=new, back=0)]
    if copy:
        query = f"{copy['query']}&service_id={quote(str(new[0]), safe=':')}"
        route = copy["route"].rpartition("/")[0] + "/remove"
        back.insert(3, dict(copy, kind="remove", route=route, query=query, body=None,
                            alternatives=[], expect=[200], optional=True))
    return back


# The start and the end of a run

def ask_proxies(run):
    """Checks that each proxy serves the namespace. Returns the mapping that the first one has."""
    try:
        return [meta0_list(run, proxy) for proxy in run.args.proxy][0]
    except Trouble as trouble:
        return refuse(f"{trouble}. Nothing was sent. Check --proxy and the namespace of the plan")


def stop_on_signals(run):
    """Lets requests finish after the first signal."""
    def stop(number, _):
        if run.signal:
            os._exit(128 + number)
        run.signal = number
        run.stop.set()
        os.write(2, b"\nRequests under way are finishing. Ctrl-C again stops at once.\n")

    signal.signal(signal.SIGINT, stop)
    signal.signal(signal.SIGTERM, stop)


def show_requests(run, indices):
    """Prints what a run would send, wave by wave."""
    for wave, group in itertools.groupby(indices, lambda index: run.steps[index]["wave"]):
        todo = [run.steps[index] for index in group]
        say(f"{count(len(todo), 'step')} in wave {wave + 1:,}", sys.stdout)
        for step, proxy in ((step, proxy) for step in todo for proxy in proxies(run, step)):
            query = f"?{step['query']}" if step["query"] else ""
            body = f" {step['body']}" if step["body"] else ""
            say(f"{step['method']} http://{proxy}{step['route']}{query}{body}", sys.stdout)
    return 0


def show_old_replicas(run, indices):
    services = collections.Counter(service_of(run.steps[index]) for index in indices
                                   if run.state[index] == SKIPPED)
    if services:
        say(f"{count(sum(services.values()), 'old replica')} left on services that did not remove "
            "them. The same command removes them when these services are up:")
    for service, number in sorted(services.items()):
        say(f"{number:8,}  {service}")


def stopped(run, *options):
    """Says why a run stopped, and what to do. Returns the exit status."""
    for reason in run.troubles:
        say(f"stopped: {reason}")
    if run.is_slow:
        run.args.timeout = min(2 * run.args.timeout, 9999)
    say(f"To continue: `{this_command(run.args, *options)}`")
    if not run.args.back and not run.is_linked():
        say(f"To go back: `{this_command(run.args, '--back')}`")
    return 128 + run.signal if run.signal else 1


def run_command(args):
    plan, digest = read_plan(args.plan)
    state, path, journal = bytearray(len(plan["steps"])), args.plan + ".journal", None
    if not args.dry_run:
        journal = open_journal(path, digest, state)
    elif os.path.exists(path):
        read_journal(path, digest, state)
    run = Run(args, plan, state, journal)
    return take_back(run) if args.back else go_forward(run)


def main():
    try:
        return run_command(arguments())
    except KeyboardInterrupt:
        say("interrupted before a request was sent. The same command continues")
        return 130
    except OSError as error:  # those of requests are caught
        say(f"stopped: cannot write the journal: {error.strerror}. The same command continues")
        return 1


if __name__ == "__main__":
    sys.exit(main())
