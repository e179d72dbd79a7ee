"""Compares the bootstrap and the rebalance of `meta0` with those of `openio directory`.

    cargo build --release --features cli && python3 benches/openio.py target/release/meta0

It needs the Python package `oio` of OpenIO SDS, which fails with Python 3.11 or later, and no
namespace. A cluster grows by racks of 6 hosts with 2 services each, which take turns among its
sites. It has 65,536 bases with 3 replicas. `meta0` has its default rules, and `openio` a minimum
distance of 2.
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
Services = list[dict[str, Any]]

# The number of sites, and of racks before and after.
GROWTHS = [(1, 3, 4), (1, 4, 5), (1, 4, 7), (2, 6, 8)]


def services(sites: int, racks: int) -> Services:
    """The list of the conscience. An address is 10.RACK.SITE.HOST."""
    return [
        {
            "addr": f"10.{rack}.{rack % sites}.{host}:600{disk}",
            "score": 90,
            "tags": {"tag.loc": f"site{rack % sites}.rack{rack}.host{host}.disk{disk}"},
        }
        for rack in range(racks)
        for host in range(1, 7)
        for disk in range(2)
    ]


def run(program: str, cluster: Services, arguments: str) -> None:
    Path("services.json").write_text(json.dumps(cluster))
    options = "--services services.json --quiet"
    subprocess.run([program, *f"{arguments} {options}".split()], check=True)


def rebalance_by_meta0(program: str, cluster: Services) -> tuple[Mapping, float]:
    """The new mapping, and the seconds of the whole program."""
    start = time.perf_counter()
    run(program, cluster, "rebalance --mapping old.json --output new.json")
    seconds = time.perf_counter() - start
    return json.loads(Path("new.json").read_text()), seconds


def planner_of_openio(cluster: Services) -> Any:
    random.seed(0)
    return Meta0PrefixMapping(
        SimpleNamespace(conf={}),
        conscience_client=SimpleNamespace(all_services=lambda _: cluster),
        min_dist=2,
        logger=logging.getLogger("openio"),
    )


def rebalance_by_openio(cluster: Services) -> tuple[Mapping, float]:
    """The new mapping, and the seconds of the planning alone."""
    mapping = planner_of_openio(cluster)
    mapping.load_json(Path("old.json").read_text())
    start = time.perf_counter()
    mapping.rebalance()
    seconds = time.perf_counter() - start
    return json.loads(mapping.to_json()), seconds


def sites_of(peers: list[str]) -> Counter[str]:
    return Counter(service.split(".")[2] for service in peers)


def row(name: str, old: Mapping, new: Mapping, seconds: float) -> str:
    moves = sum(len(set(new[base]) - set(old[base])) for base in old)
    # Each replica that a site gains has to come from another site.
    crossing = sum((sites_of(new[base]) - sites_of(old[base])).total() for base in old)
    loads = Counter(service for peers in new.values() for service in peers).values()
    racks = [{service.split(".")[1] for service in peers} for peers in new.values()]
    crowded = sum(len(used) < 3 for used in racks)
    figures = f"{moves} | {crossing} | {min(loads)}..{max(loads)} | {crowded} | {seconds:.2f}"
    return f"| {name} | {figures} |"


def compare_bootstraps(program: str) -> None:
    cluster = services(1, 4)
    run(program, cluster, "bootstrap --output old.json")
    openio = planner_of_openio(cluster)
    # These are the defaults of `openio directory bootstrap`.
    openio.bootstrap(level="volume", degradation=1)

    print("| bootstrap of 4 racks | bases with two replicas on one host |\n|---|--:|")
    for name, text in [("meta0", Path("old.json").read_text()), ("openio", openio.to_json())]:
        hosts = [{peer.split(":")[0] for peer in peers} for peers in json.loads(text).values()]
        print(f"| {name} | {sum(len(used) < 3 for used in hosts)} |")
    print()


def compare_rebalances(program: str) -> None:
    print(
        "| sites | racks | planner | moves | between sites | loads "
        "| bases with two replicas in a rack | seconds |"
    )
    print("|--:|---|---|--:|--:|--:|--:|--:|")
    for sites, before, after in GROWTHS:
        run(program, services(sites, before), "bootstrap --output old.json")
        old = json.loads(Path("old.json").read_text())
        grown = services(sites, after)
        growth = f"{sites} | {before} → {after}"
        print(row(f"{growth} | meta0", old, *rebalance_by_meta0(program, grown)))
        print(row(f"{growth} | openio", old, *rebalance_by_openio(grown)), flush=True)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    path = os.path.abspath(sys.argv[1])
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        compare_bootstraps(path)
        compare_rebalances(path)
