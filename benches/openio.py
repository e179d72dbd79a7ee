"""Compares the rebalance of `meta0` with that of `openio directory`, on the same mapping.

    cargo build --release --features cli && python3 benches/openio.py target/release/meta0

It needs the Python package `oio` of OpenIO SDS, which fails with Python 3.11 or later, and no
namespace. A cluster grows by racks of 6 hosts with 2 services each. It has 65,536 bases with 3
replicas on different hosts.
"""

import json
import logging
import os
import random
import subprocess
import sys
import tempfile
import time
from collections import Counter
from pathlib import Path
from types import SimpleNamespace
from typing import Any

from oio.directory.meta0 import Meta0PrefixMapping

Mapping = dict[str, list[str]]

# The number of racks before and after.
GROWTHS = [(3, 4), (4, 5), (4, 7)]


def services(racks: int) -> list[dict[str, Any]]:
    """The list of the conscience. The second number of an address is the rack."""
    return [
        {
            "addr": f"10.{rack}.0.{host}:600{disk}",
            "score": 90,
            "tags": {"tag.loc": f"site.rack{rack}.host{host}.disk{disk}"},
        }
        for rack in range(racks)
        for host in range(1, 7)
        for disk in range(2)
    ]


def run(program: str, racks: int, arguments: str) -> None:
    options = f"--services {racks}.json --min-dist 2 --quiet"
    subprocess.run([program, *f"{arguments} {options}".split()], check=True)


def rebalance_by_meta0(program: str, racks: int) -> tuple[Mapping, float]:
    """The new mapping, and the seconds of the whole program."""
    start = time.perf_counter()
    run(program, racks, "rebalance --mapping old.json --output new.json")
    seconds = time.perf_counter() - start
    return json.loads(Path("new.json").read_text()), seconds


def rebalance_by_openio(racks: int) -> tuple[Mapping, float]:
    """The new mapping, and the seconds of the planning alone."""
    random.seed(0)
    mapping = Meta0PrefixMapping(
        SimpleNamespace(conf={}),
        conscience_client=SimpleNamespace(all_services=lambda _: services(racks)),
        min_dist=2,
        logger=logging.getLogger("openio"),
    )
    mapping.load_json(Path("old.json").read_text())
    start = time.perf_counter()
    mapping.rebalance()
    seconds = time.perf_counter() - start
    return json.loads(mapping.to_json()), seconds


def row(name: str, old: Mapping, new: Mapping, seconds: float) -> str:
    moves = sum(len(set(new[base]) - set(old[base])) for base in old)
    loads = Counter(service for peers in new.values() for service in peers).values()
    racks = [{service.split(".")[1] for service in peers} for peers in new.values()]
    crowded = sum(len(used) < 3 for used in racks)
    return f"| {name} | {moves} | {min(loads)}..{max(loads)} | {crowded} | {seconds:.2f} |"


def compare(program: str) -> None:
    print("| racks | planner | moves | loads | bases with two replicas in a rack | seconds |")
    print("|---|---|--:|--:|--:|--:|")
    for before, after in GROWTHS:
        for racks in before, after:
            Path(f"{racks}.json").write_text(json.dumps(services(racks)))
        run(program, before, "bootstrap --output old.json")
        old = json.loads(Path("old.json").read_text())
        growth = f"{before} → {after}"
        print(row(f"{growth} | meta0", old, *rebalance_by_meta0(program, after)))
        print(row(f"{growth} | openio", old, *rebalance_by_openio(after)), flush=True)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    path = os.path.abspath(sys.argv[1])
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        compare(path)
