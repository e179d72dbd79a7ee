#!/usr/bin/env python3
"""verify.py SERVICES MAPPING PLAN: verifies a plan of meta0 from its inputs alone: see README.md"""
import functools as tools, itertools, json, math, pathlib, re, sys
from collections import ChainMap, Counter
from fractions import Fraction
LEVELS, VOID = ("root", "site", "rack", "host", "volume", "service"), (None, "", "n/a")
ALWAYS = {"format", "command", "digits", "digest", "digest_after", "moves", "removals", "waves",
          "lower_bound", "minimal", "certificate"}
GOAL = {"replicas", "min_dist", "level", "degradation", "at_most", "tolerance", "drained", "held"}
RULES = "weight", "spread", "max_load", "at_most_in", "counts_held", "capped_shares", "bare_caps", "floors"
RULES += "prices", "closed", "closed_at", "opened", "short"
MAYBE = {"rebalance": {"held_bases", "max_moves", "max_moves_per_base", *RULES},
         "decommission": {"leaving", "bases", "strategy", "domain_bands", *RULES}, "diff": set(),
         "undo": set(), "part": set()}
def require(holds, message, error=SystemExit):  # ValueError where a file is bad, not the plan.
    if not holds: raise error(message)
def read(file):  # The JSON, in no object of which a key stands twice; a float stays a text.
    once = lambda pairs: dict(pairs) if len(dict(pairs)) == len(pairs) else {}["a key given twice"]
    text = pathlib.Path(file).read_text("utf-8-sig")
    return json.loads(text, object_pairs_hook=once, parse_float=str, parse_constant=str)
def read_services(listed):  # Paths by address; those with a score, put-locked, up; weights; ids.
    paths, free, locked, alive, weights, ids = {}, set(), set(), set(), {}, {}
    for entry in listed:
        given = {**(entry.get("tags") or {}), **(entry.get("scores") or {}), **entry}
        first = lambda *keys: next((v for v in map(given.get, keys) if v not in VOID), None)
        if first("type", "Type") not in (None, "meta1"): continue
        name, score = first("addr", "Addr", "address", "Id"), first("score", "Score", "score.put")
        ident, up = first("tag.service_id", "Service Id", "id"), first("tag.up", "Up", "up")
        tokens = first("tag.loc", "Location", "location").split(".")
        require(type(name) is str and name not in paths and ident not in ids and len(tokens) < 5
                and all(tokens), f"service {name!r} is listed twice or misplaced", ValueError)
        paths[name], ids[ident or (name,)] = (*[""] * (4 - len(tokens)), *tokens, name), name
        weights[name] = int(first("weight") or 1)
        if first("score.put") == 0 < (first("score.get") or 0): score = given["put_locked"] = 1
        if up in (None, True): alive.add(name)
        if (score or 0) > 0: (locked if first("put_locked") else free).add(name)
    ids = {i: n for i, n in ids.items() if i not in paths}
    return paths, free | locked, locked, alive, weights, ids
def read_mapping(listed, plan, ids):  # The names of each base, service ids as addresses.
    bases, renamed = {}, plan.get("renamed", {})
    for key, row in listed.items():
        base, row = int(key, 16) >> 16 - 4 * plan["digits"], sorted(row + [])
        require(re.fullmatch("[0-9A-Fa-f]{4}", key) and all(row) and len({*row}) == len(row) and
                bases.setdefault(base, row) == row, f"{key}: no row of its base", ValueError)
    used = {name for row in bases.values() for name in row if name in ids}
    require(renamed.items() <= ids.items() and (renamed.keys() >= used or "level" not in plan),
            f"renamed has not just {used}, the service ids that the mapping has")
    return [[renamed.get(n, n) for n in bases.get(b, ())] for b in range(16 ** plan["digits"])]
def mix(z):  # The finalizer of SplitMix64.
    for s, m in (30, 0xBF58476D1CE4E5B9), (27, 0x94D049BB133111EB): z = (z ^ z >> s) * m % 2**64
    return z ^ z >> 31
def digest(mapping, digits):  # Tells mappings apart; a name is hashed by FNV-1a, then mixed.
    def fnv(h, byte): return (h ^ byte) * 0x100000001B3 % 2**64
    of = {n: mix(tools.reduce(fnv, n.encode(), 0xCBF29CE484222325)) for n in set().union(*mapping)}
    sums = enumerate((sum(map(of.get, row)) % 2**64 for row in mapping), 1)
    total = sum(mix((s + place * 0x9E3779B97F4A7C15) % 2**64) for place, s in sums if s)
    return f"{(mix(digits + 1) + total) % 2**64:016x}"
def weigh(weights, plan):  # The plan's weights, which the services have if theirs are not all 1.
    own = {name: plan.get("weight", {}).get(name, 1) for name in weights}
    require(all(type(w) is int and 0 < w < 2**16 for w in own.values()), "a weight", ValueError)
    alike = "weight" not in plan and len({*weights.values()}) == 1
    require(alike or {*weights.values()} == {1} or own == weights, "the services weigh otherwise")
    return own
def rise(leaves, top, limits, start):  # All leaves rise by weight, each until something above it is full.
    amounts, left, weight = {}, dict(limits), Counter()  # A leaf with a start joins in at this level.
    above, ahead = {}, {leaf: Fraction(start[leaf], leaves[leaf]) for leaf in leaves}
    def count(leaf, rate, amount):
        for k in range(top, len(leaf) + 1): weight[leaf[:k]] += rate; left[leaf[:k]] -= amount
    for leaf in leaves: count(leaf, 0, start[leaf])
    while above or ahead:
        level = min([left[x] / rate for x, rate in weight.items() if rate] + [*ahead.values()])
        for leaf in [leaf for leaf in ahead if ahead[leaf] == level]:
            above[leaf] = [leaf[:k] for k in range(top, len(leaf) + 1)]
            count(leaf, leaves[leaf], -start[leaf]); del ahead[leaf]
        full = {x for x, rate in weight.items() if rate and left[x] == rate * level}
        for leaf in [leaf for leaf in above if not full.isdisjoint(above[leaf])]:
            amounts[leaf] = level * leaves[leaf]
            count(leaf, -leaves[leaf], amounts[leaf]); del above[leaf]
    return amounts
def below(amounts):  # The sums of the amounts of services, for each service, each domain and the root.
    sums = Counter()
    for path, amount in amounts.items(): sums.update({path[:k]: amount for k in range(6)})
    return sums
def rooms(paths, cap, most, bases, kept):  # What each can hold: a held service has just what it keeps.
    room, start = Counter(), below(kept)
    for x in sorted({path[:k] for path in paths for k in range(6)}, key=len, reverse=True):
        room[x] = (kept.get(x, min(bases, most.get(x[4], bases))) if x[4:] else
                   max(min(bases * cap(x), room[x]), start[x]))
        if x: room[x[:-1]] += room[x]
    return room
def narrow(room, least, caps, bases):  # The loads that exceed the caps of some depths least. True if none has to.
    depth, first = max(caps), (dict(room), Counter(least))
    @tools.lru_cache(None)
    def demand(x, step):  # What a domain takes if no replica has a higher price.
        inner = lambda step: sum(demand(y, step) for y in parts[x]) if len(x) < depth else 2**62 * (step >= 0)
        own = [min(bases * (caps[len(x)](x) + k), inner(step - k)) for k in range(step + 1) if len(x) in caps]
        return max(first[1][x], min(first[0][x], max(own, default=inner(step))))
    def divide(x):
        step = next(step for step in range(99) if sum(demand(y, step) for y in parts[x]) >= room[x])
        for y in parts[x]: least[y], room[y] = demand(y, step - 1), demand(y, step)
        return all([step == 0, *(divide(y) for y in parts[x] if len(y) < depth)])
    parts = {}
    for x in room: parts.setdefault(x[:-1], []).extend([x] if x else [])
    return divide(())
def lift(leaves, top, limits, start, least):  # The same as rise, but least loads are divided first.
    start = Counter(start)
    for x in sorted(least, key=len, reverse=True):
        inside = {leaf: weight for leaf, weight in leaves.items() if leaf[:len(x)] == x}
        if len(x) >= top and sum(start[leaf] for leaf in inside) < least[x] and inside:
            for leaf, amount in rise(inside, len(x), {**limits, x: Fraction(least[x])}, start).items(): start[leaf] = amount
    return rise(leaves, top, limits, start)
def fair_shares(paths, cap, most, unit, bases, absent, held, bare, later=None, further=0, prices=False, gaps=None):  # The units rise alike, then the services by weight.
    room, one, total = rooms(paths, cap, most, bases, {}), rooms(paths, cap, {}, 1, {}), bases * cap(())
    if gaps is not None: absent = 0  # In a repair, and with closed loads, the shares end where the room does.
    if not absent and further and gaps is None and room[()] < total <= bases * one[()]: absent = further
    outside = absent if room[()] < total else 0
    if absent and one[()] + math.ceil(Fraction(absent, bases)) >= cap(()):
        absent = max(absent, total - room[()])
    if gaps is not None: outside, absent = gaps, max(gaps, total - room[()])
    require(gaps is not None or room[()] >= max(total - absent, 1), f"the rules leave room for {room[()]} replicas")
    kept = {path: load for path, load in held.items() if len(path) == 5}  # Unknown names have no path.
    if held:
        present = sum(load for path, load in kept.items() if path in paths)
        rest = max(total - present - max(outside, sum(held.values()) - present), 0)
        paths = {**dict.fromkeys(kept, 1), **paths}
        room = rooms(paths, cap, most, bases, kept)
        room[()] = min(room[()], rest + sum(kept.values()))
    elif room[()] < total or gaps: room[()] = max(total - absent, 0)
    else: room[()] = total
    start, least = below(kept), below(kept)
    levels = [{depth: lambda x, own=own: own} for depth, own in sorted(bare.items())]
    for caps in [dict(ChainMap(*levels))] if prices else levels: narrow(room, least, caps, bases)
    closing = 0 if most.get(None) else None
    if held and later and (closing == 0 or rooms(later, cap, most, bases, {})[()] >= total):  # The services after the hold.
        plain = below(fair_shares(later, cap, most, unit, bases, 0, {}, bare, prices=prices, gaps=closing))
        for depth in 3, 2, 1:
            tried = Counter(room), Counter(least)
            if narrow(*tried, {depth: lambda x: max(1, -(-plain[x] // bases))}, bases): room, least = tried
    limits = {x: Fraction(amount) for x, amount in room.items()}
    least = {x: amount for x, amount in least.items() if amount > start[x]}
    limits.update(lift({path[:unit]: 1 for path in paths}, 0, limits, start, least))
    return lift(paths, unit, limits, start, {x: amount for x, amount in least.items() if len(x) > unit})
def lay(plan, before):  # The mapping after, what each base has after its changes, who came.
    now, changes, states = list(map(list, before)), [], {}
    index = {f"{base * 65536 // len(now):04X}": base for base in range(len(now))}
    for wave in plan["waves"] + []:
        require(len({change["base"] for change in wave}) == len(wave), "a wave has a base twice")
        for change in wave:
            base, old, new = index[change["base"]], change["from"], change["to"]
            require(old != new and (new not in now[base] or "level" not in plan) and old in
                    [None, *now[base]], f"base {change['base']} cannot change {old!r} for {new!r}")
            for name, edit in (old, now[base].remove), (new, now[base].append): name and edit(name)
            changes.append((base, old, new))
            states.setdefault(base, []).append({*now[base]})
    moves = Counter(base for base, _, new in changes if new is not None).values()
    require(sum(moves) == plan["moves"] == len(changes) - plan["removals"], "the counts are wrong")
    require(sum(moves) <= plan.get("max_moves", sum(moves)) and max(moves, default=0) <= plan.get(
            "max_moves_per_base", sum(moves)), "the plan exceeds its limits")
    return now, states, {new for *_, new in changes} - {None}
def prove(plan, paths, available, locked, alive, weights, before, after, states, come):
    size, replicas, whole = len(before), plan["replicas"], plan["command"] == "rebalance"
    drained, held, gone = ({*plan.get(k, plan["drained"])} for k in ("drained", "held", "leaving"))
    closed_at, priced = plan.get("closed_at", {}), plan.get("prices", False)
    closed = {*plan.get("closed", ()), *closed_at} & {*paths}
    available = (available | closed | {*plan.get("opened", ())} & {*paths}) & alive - drained
    locked = (locked | closed) & available - gone
    choice = available - held - locked - gone  # The services that may get something.
    givers = choice | (locked - held if whole else set())  # Those whose replicas may stay or move.
    short = {int(b, 16) * size >> 16: count for count, bases in enumerate(plan.get("short", ())) for b in bases}
    frozen = {int(b, 16) * size >> 16 for b in plan.get("bases", plan.get("held_bases", ()))}
    if "bases" in plan: frozen = {*range(size)} - frozen
    require((held | closed >= locked if whole else not held & gone) and
            (whole or "bases" in plan or gone <= drained) and
            sorted(plan["drained"] + plan["held"]) == sorted([*(drained - held), *held]) and
            held <= {*paths}.union(*before) and come <= choice and not frozen & {*states}, "a list")
    limited, hard = {*plan} & {"max_moves", "max_moves_per_base"}, whole and not (held | frozen | locked or priced or short)
    caps, level, t = [replicas] * 4 + [1, 1], plan["level"], Fraction(plan["tolerance"])
    by_weight = level == "cluster"  # No domains get equal loads.
    if by_weight: level = LEVELS[5 - plan["min_dist"]]
    unit, rules = LEVELS.index(level), [(depth, 1, 0) for depth in range(5 - plan["min_dist"], 5)]
    bare = {LEVELS.index(at): cap for at, cap in plan.get("bare_caps", {}).items()}
    costly = bare if priced else {}  # At these levels, at_most only says how far the result exceeds the bare cap.
    rules += [(LEVELS.index(at), cap, 2) for at, cap in plan["at_most"].items()
              if cap < replicas and LEVELS.index(at) not in costly]
    if plan["degradation"] + 0: rules += [(unit, (replicas - 1) // 2 // plan["degradation"], 1)]
    require(replicas > 0 and t >= 0 and str(t) == plan["tolerance"] and plan["min_dist"] in
            range(1, 5) and {level, *plan["at_most"]} <= {*LEVELS[1:5]}, "no such rule", ValueError)
    for depth, cap, _ in rules: caps[depth] = min(caps[depth], cap)
    weights = weigh(weights, plan)
    named, most_load = plan.get("at_most_in", {}), plan.get("max_load", {})
    require(all(type(n) is int and n > 0 for n in [*named.values(), *most_load.values()]), "a maximum", ValueError)
    require(all(type(n) is int and n >= 0 for n in closed_at.values()), "closed_at", ValueError)
    closed_at = {n: load for n, load in closed_at.items() if n in paths}
    most_load = {**most_load, **{n: min(load, most_load.get(n, load)) for n, load in closed_at.items()}, None: bool(closed_at)}
    def own_cap(x):  # That of a named domain, if it is a rule.
        cap = named.get(".".join(filter(None, x)) or "-", replicas) if 0 < len(x) < 5 else replicas
        return cap if cap < replicas else 2**16
    absent = sum(n in held if whole else n not in gone for row in before for n in {*row} - available - drained)
    for key in "counts_held", "capped_shares", "domain_bands", "floors", "prices": require(type(plan.get(key, True)) is bool, key, ValueError)
    had = Counter(n for row in before for n in {*row})
    over = {n for n in available - gone if had[n] > most_load.get(n, had[n]) and "bare_caps" in plan and not whole}
    stays = lambda n: n in held if whole else n not in gone and n not in drained
    further = sum(n not in available and not stays(n) for base in frozen for n in {*before[base]})
    further += sum(max(had[n] - most_load.get(n, had[n]), 0) for n in available if stays(n))
    keeps = {paths.get(n, (n,)): had[n] for n in held | locked - givers | over if plan.get("counts_held")}
    def full_cap(x): return min(caps[len(x)], own_cap(x))
    reached = {depth: plan["at_most"].get(LEVELS[depth], replicas) for depth in costly}
    require(all(type(cap) is int and 0 < cap < caps[depth] and cap <= reached.get(depth, cap) for depth, cap in bare.items())
            and (bare or "prices" not in plan) and not (priced and "floors" in plan), "bare_caps", ValueError)
    gaps = absent + sum(max(replicas - count, 0) for count in short.values()) if short else 0 if closed_at else None
    later = {paths[n]: weights[n] for n in paths if n in available or keeps.get(paths[n])}
    amounts = fair_shares({paths[n]: weights[n] for n in available}, full_cap, most_load,
                          0 if by_weight else unit, size, absent, keeps, bare, plan.get("capped_shares") and later, further, priced, gaps)
    spreads, shares = below(amounts), below({x: q for x, q in amounts.items() if x[4] in available})
    del shares[()]
    if named: rules += [(depth, -1, 2) for depth in (1, 2, 3, 4)]  # Own caps are written -1.
    if plan.get("spread"):  # The even caps, written 0, replace at_most above the volumes.
        rules = [r for r in rules if r[2] < 2 or r[0] == 4] + [(depth, 0, 2) for depth in (1, 2, 3)]
    def limit(x, cap):
        even = max(1, min(math.ceil(Fraction(spreads[x]) / size), full_cap(x)))
        return own_cap(x) if cap < 0 else cap or (even if even < replicas else 2**16)
    def top(x): return most_load.get(x[4], 2**62) if x[4:] else 2**62
    narrow_bare = bare if plan.get("floors") else {}
    require(bare or "floors" not in plan, "floors", ValueError)
    def margin(x, q): return 0 if len(x) in bare and not priced or len(x) < max(narrow_bare, default=0) else q * t
    bands = {x: (top(x) if (bare and not priced or x[4:] and x[4] in closed_at) and q == top(x) else min(math.floor(q - margin(x, q)), top(x)), min(math.ceil(q + margin(x, q)), top(x))) for x, q in shares.items()}
    chains = {n: [path[:k] for k in range(1, 6)] for n, path in paths.items()}
    def at(names): return Counter(x for n in names for x in chains.get(n, ()))
    full = {x: narrow_bare[len(x)] for x in at(paths) if len(x) in narrow_bare}
    tight = {x: cap for x, cap in full.items() if spreads[x] <= cap * size}
    floors = {x: cap for x, cap in full.items() if spreads[x] >= cap * size and x in at(available - held - locked - over)
              and any(len(y) == len(x) for y in full.keys() - tight.keys())}
    def needs(names):  # The replicas in each domain and the root, with those that the floors reserve.
        need = at(names); need[()] = sum(n in paths for n in names)
        for x in sorted(floors, key=len, reverse=True):
            need.update(dict.fromkeys([x[:k] for k in range(len(x) + 1)], max(floors[x] - need[x], 0)))
        return need
    for base, (*between, end) in states.items():
        most, up = at({*before[base]}), lambda names: len(alive & names)
        for now in [*between, end][:None if limited else -1]:
            require(all(f(now) >= min(f({*before[base]}), min(short.get(base, replicas), replicas) if limited else f(end)) for f in
                    (len, up)) and all(n <= max(limit(x, cap), most[x]) for depth, cap, _ in rules
                    for x, n in at(now).items() if len(x) == depth and cap < replicas), f"base {base} unsafe")
    def read_numbers(given, most):
        numbers = {"root": 0, **dict.fromkeys(LEVELS[1:], {}), **given}
        p = {x: numbers[LEVELS[len(x)]].pop(x[-1] if x[4:] else ".".join(x), 0) for x in at(paths)}
        p[()] = numbers.pop("root")
        require(not any(any(rest.values()) for rest in numbers.values()) and
                all(abs(number) <= most for number in p.values()), "no such certificate", ValueError)
        return p
    given = dict(plan["certificate"] or {})
    upper = read_numbers(given.pop("excess", {}), 2**24)
    p = {x: number + 2**60 * upper[x] * priced for x, number in read_numbers(given, 2**60).items()}
    prices = [2**80] * 6 if hard else [2**20 * plan.get("domain_bands", True)] * 5 + [2**40]
    def excess(names): return sum(sum(range(n - costly.get(len(x), n) + 1)) for x, n in at(names).items())
    def highest(depth): return max((n for row in after for x, n in at({*row}).items() if len(x) == depth), default=0)
    def tightest(of, depth): return min([*caps[:depth + 1], *(of(d) for d in costly if d <= depth)])
    require(limited or all(tightest(reached.get, d) >= tightest(lambda d: max(highest(d), costly[d]), d) for d in costly), "at_most")
    def price(x, load): return max(bands[x][0] - load, load - bands[x][1], 0) * prices[len(x)]
    def broken(names): return {kind for depth, cap, kind in rules for x, n in at(names).items()
                               if len(x) == depth and n > limit(x, cap)}
    def greed(order, stay, want, had, waived):  # The first (value, name)s that the caps allow.
        def cap(x): return min([1 if x[4:] else 2**16, tight.get(x, 2**16) if waived is None else 2**16] + [
            max(limit(x, cap), had[x] * (kind in (waived or ()))) for depth, cap, kind in rules if len(x) == depth])
        count, names, picked = needs if waived is None and floors else at, [*stay], []  # None: with the floors.
        for pair in order:
            if len(picked) >= want: break
            used = count([*names, pair[1]])
            if all(used[x] <= cap(x) for x in chains.get(pair[1], ())) and used[()] <= max(replicas, count(names)[()]):
                picked.append(pair); names.append(pair[1])
        return picked
    def cheapest(offers, stay, want, had, waived):  # The same with prices: each time, what adds the least.
        picked = []
        for _ in range(want):
            names = [*stay, *(n for _, n in picked)]
            priced = sorted((value + 2**60 * (excess([*names, n]) - excess(names)), n) for value, n in offers)
            picked += greed(priced, names, 1, had, waived)
        return picked
    def least_up(row, stay, replicas):  # As many as are up and wanted, and a quorum if there is one.
        up, down = len(alive & {*row}), len({*stay} - alive)
        return max(min(up, replicas), down + 1 if 2 * up > len({*row}) else 0)
    new = sorted((1 - p[paths[n]], n) for n in choice)
    @tools.lru_cache(None)
    def settle(stay, own, rest, want, replicas):  # README.md says what a base comes to, also without room.
        row, ends, mine = [*stay, *own, *rest], [], sorted((-p[paths[n]], n) for n in own)
        lacks = [min(len(row), replicas) - len(stay), least_up(row, stay, replicas) - len(alive & {*stay})]
        choose = cheapest if priced else greed
        strict = choose(sorted(mine + new), stay, want, at(row), None)
        if len(strict) == want: return want, sum(value for value, _ in strict), 0, None
        for waived in (kinds for n in range(4) for kinds in itertools.combinations(range(3), n)):
            picked = choose(sorted(mine + new), stay, want, at(row), waived)
            fits, cost = len(picked), sum(value for value, _ in picked)
            if not whole or want == fits and not waived and not full: return fits, cost, 0, ()
            count, names = max(*lacks, fits) - fits, [*stay, *(n for _, n in picked)]
            kept = {n for _, n in greed([(0, n) for n in rest], names, count, at(row), waived)}
            wrong = len({*waived} | broken(stay)) + count + (len(names) + count != replicas)
            if len(kept) == count and len(alive & kept) >= lacks[1] - fits:
                ends.append((wrong, len(ends), fits, cost, count, waived))
        return min(ends)[2:]
    bound, total, wrong, paid, fixed, loads = 0, 0, 0, 0, [], []
    for base, (row, now) in enumerate(zip(before, after)):
        row, now = sorted({*row}, key=lambda n: (n not in alive, n)), now if hard else [*{*now}]
        stay = [n for n in row if base in frozen or (n in held if whole else n not in gone)]
        own, wanted = [n for n in row if n in givers and n not in stay], replicas
        if base in short:  # Its dead peers don't count. They stay only if it doesn't change.
            living = [n for n in row if n in alive or n in stay]
            row, now = living, living if sorted(now) == sorted(row) else now
            wanted = min(max(short[base], len(alive & {*row})), replicas)
        rest, up = [n for n in row if n not in stay + own], least_up(row, stay, wanted)
        want = max(wanted - len(stay), up - len(alive & {*stay}), 0)
        want = 0 if base in frozen else want if whole or base in short else min(want, len(rest))
        most, value, count, waived = settle((*stay,), (*own,), (*rest,), want, wanted)
        placed = [(0, n) for n in now if n in givers and n not in stay]
        kept = [(0, n) for n in now if n not in givers and n not in stay]
        paid += excess([*stay, *(n for _, n in placed)]) - excess(stay)
        right = (len(greed(placed + kept, stay, most + count, at(row), waived)) == most + count and
                 (len(placed), len(kept)) == (most, count) and len(alive & {*now}) >= up * whole)
        require((right or limited) and {*stay} <= {*now}, "a bad base")
        bound, total, wrong = bound + value, total + most, wrong + (not right or most < want or base in short)
        fixed += [n for n in stay if n in available]
        loads += [n for _, n in placed]
    served, fixed, loads = at(givers), at(fixed), at(fixed + loads)
    had = at(n for row in before for n in {*row}) if limited else fixed
    has = at(n for row in after for n in {*row} & givers)  # A name that stands twice counts once.
    require(all(has[x] <= max(top(x), had[x]) for x in bands), "a load is above its maximum")
    for x, (low, high) in bands.items():
        slope, most = p[x] - p[x[:-1]], min(total, max(top(x) - fixed[x], 0)) if x in served else 0
        turns = {0, most, low - fixed[x], high - fixed[x]}
        bound += min(price(x, fixed[x] + m) + m * slope for m in turns if 0 <= m <= most)
    bound, costs = bound + total * p[()], [price(x, loads[x]) for x in bands if price(x, loads[x])]
    lower, moves, rest = plan["lower_bound"], plan["moves"], bound - sum(costs) - 2**60 * paid
    line = f"outcome: {wrong} of {size} bases break rules, {len(costs)} of {len(bands)} loads bands"
    require(limited or not (hard and costs), line)
    if "strategy" in plan and plan["certificate"] is lower is None: return line, "bound: none"
    proven = rest == lower == moves or limited and bounds(lower, moves, bound, size * replicas, hard)
    require(proven and "strategy" not in plan, f"the bound is {rest} of {moves} moves, not {lower}")
    return line, f"bound: every such plan has {lower} moves or more, this one {moves - lower} more"
def bounds(lower, moves, bound, most, hard):  # Whether a limited plan may claim `lower` moves.
    if lower is None or lower > most: return False
    if hard: return lower == max(bound, 0) or moves < lower <= bound
    unclaimed = (bound - lower) % 2**20  # The rest of the bound is a penalty.
    return bound >= lower and (unclaimed == 0 or moves < lower <= most - unclaimed)
def verify(services, mapping, plan):  # The three lines on a plan that is what it says.
    (*known, ids), plan = read_services(read(services)), read(plan)
    needed = ALWAYS | GOAL if plan["command"] in ("rebalance", "decommission") else ALWAYS
    require(needed <= {*plan} <= needed | MAYBE[plan["command"]] | {"renamed", "starting_empty", "steps", "namespace", "base_size"}
            and {*plan.get("starting_empty", ())} <= {it["base"] for wave in plan["waves"] for it in
            wave} and plan["format"] == "meta0-plan/1" and plan["digits"] in range(5)
            and 2 * plan.get("degradation", 0) < plan.get("replicas", 1),
            "the plan is malformed", ValueError)
    before = read_mapping(read(mapping), plan, ids)
    require(digest(before, plan["digits"]) == plan["digest"], "the plan is for another mapping")
    after, states, come = lay(plan, before)
    require(digest(after, plan["digits"]) == plan["digest_after"], "digest_after is another's")
    require(plan["minimal"] is (plan["lower_bound"] == plan["moves"]), "minimal is not true")
    line = f"plan: {plan['command']}, {plan['moves']} moves, {plan['removals']} removals"
    if needed > ALWAYS: return line, *prove(plan, *known, before, after, states, come)
    require(plan["certificate"] is plan["lower_bound"] is None, "there is nothing to prove")
    return line, "outcome: the mapping of the second digest", "bound: none, the plan has no goal"
if __name__ == "__main__":
    try: print(*verify(*sys.argv[1:]), sep="\n")
    except Exception as error: sys.exit(print("bad file:", repr(error), file=sys.stderr) or 2)
