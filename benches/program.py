"""Times whole runs of the program, and a copy of their mapping with `cp`.

    cargo build --release --features cli && python3 benches/program.py target/release/meta0

A cluster grows from 1,000 to 1,100 services, and has 65,536 bases. The commands take turns, so their
ratios hold even if the speed of the machine changes.
"""

import json
import os
import statistics
import subprocess
import sys
import tempfile
import time

ROUNDS = 60
CASES = [
    "rebalance --output new.json",
    "rebalance --output new.json --plan plan.json",
    "rebalance --output new.json --max-moves 9000",
    "rebalance --output new.json --drain site0",
    "rebalance --output new.json --drain site0 --max-moves 30000",
    "rebalance --output new.json --drain site0 --max-moves-per-base 1",
    "rebalance --html page.html",
    "lose --any 3 --harm dead",
    "lose --any 4",
]


def service(index):
    """Three sites, racks of 8 hosts, 4 volumes on each host."""
    host, volume = divmod(index, 4)
    location = f"site{host % 3}.rack{host // 24}.host{host}.disk{volume}"
    return {"addr": f"10.{host % 3}.{host // 250}.{host % 250 + 1}:{6001 + volume}", "score": 90,
            "tags": {"tag.up": True, "tag.loc": location, "tag.vol": f"/srv/meta1-{volume}"}}


def seconds(command):
    start = time.perf_counter()
    status = subprocess.call(command, stdout=subprocess.DEVNULL)
    if status not in (0, 1):
        sys.exit(f"{' '.join(command)} failed")
    return time.perf_counter() - start


def measure(program):
    for count in 1000, 1100:
        with open(f"{count}.json", "w") as file:
            json.dump([service(index) for index in range(count)], file)
    seconds([program] + "bootstrap --services 1000.json --output old.json".split())
    print("| `meta0 …` | ms | times `cp` |\n|---|--:|--:|")
    for case in CASES:
        command = [program] + f"{case} --services 1100.json --mapping old.json".split()
        pairs = [(seconds(command), seconds(["cp", "old.json", "copy.json"])) for _ in range(ROUNDS)]
        own = statistics.median(own for own, _ in pairs)
        ratio = statistics.median(own / copy for own, copy in pairs)
        print(f"| `{case}` | {own * 1000:.0f} | {ratio:.1f} |", flush=True)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    path = os.path.abspath(sys.argv[1])
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        measure(path)
