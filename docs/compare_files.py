#!/usr/bin/env python3
"""Lists the rows that some copy of a database has, and its master lacks.

Each FOLDER has a folder for each service, named by its address, with copies of
its files at any depth. The last FOLDER has the present files of the masters.

The output is a shell script. Its comments are the rows, and its commands link
the containers that still exist. This program changes nothing.

Exit status: 0 if no master lacks a row, 1 if rows are listed, and 2 if a file
was not compared, or there was nothing to compare.
"""

import argparse
import json
import shlex
import sqlite3
import sys
from collections import defaultdict
from collections.abc import Iterator
from contextlib import closing
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from urllib.parse import quote, urlencode
from urllib.request import urlopen

OK = 200
NO_FILE = 431

# Whole files differ in these keys of the table `admin`.
BOOKKEEPING = ("version:", "sys.peers", "sys.meta0.")


class Uncompared(Exception):
    """The reason why a database can't be compared."""


@dataclass(frozen=True)
class Copy:
    service: str
    path: Path
    is_present: bool


@dataclass
class Row:
    table: str
    cells: dict[str, Any]
    services: set[str] = field(default_factory=set)

    def comment(self) -> str:
        cells = json.dumps(self.cells, default=readable)
        return f"#   {self.table} {cells} on {json.dumps(sorted(self.services))}"


@dataclass(frozen=True)
class Proxy:
    url: str
    namespace: str

    def statuses(self, action: str, **query: object) -> dict[str, int]:
        """The status with which each service answers."""
        route = f"{self.url}/v3.0/{quote(self.namespace)}/admin/{action}"
        try:
            with urlopen(f"{route}?{urlencode(query)}", b"", timeout=70) as answer:
                peers = json.load(answer)
            return {name: peer["status"]["status"] for name, peer in peers.items()}
        except (OSError, ValueError, KeyError, TypeError, AttributeError) as error:
            raise Uncompared(f"admin/{action} failed: {error}") from error


def readable(value: bytes) -> str:
    text = value.decode(errors="replace")
    is_text = text.isascii() and text.isprintable()
    return text if is_text else value.hex().upper()


def find_copies(folders: list[Path]) -> dict[str, list[Copy]]:
    """The copies of each database, by the name of its file."""
    copies = defaultdict(list)
    for folder in folders:
        for path in sorted(folder.glob("*/**/*.meta[12]")):
            service = path.relative_to(folder).parts[0]
            copies[path.name].append(Copy(service, path, folder == folders[-1]))
    return copies


def find_master(proxy: Proxy, name: str, copies: list[Copy]) -> Copy:
    """The present copy of the master. Fails unless each peer has a copy."""
    cid, *sequence, kind = name.split(".")
    query = {"seq": sequence[0]} if sequence else {}
    peers = proxy.statuses("status", type=kind, cid=cid.ljust(64, "0"), **query)
    present = {copy.service: copy for copy in copies if copy.is_present}
    if absent := sorted(peers.keys() - present.keys()):
        raise Uncompared(f"copy its file from {', '.join(absent)} too")
    masters = [peer for peer, status in peers.items() if status == OK]
    if len(masters) != 1:
        raise Uncompared("it has no master. Start all its services")
    if len(copies) == 1:
        raise Uncompared("it has only one copy")
    return present[masters[0]]


def uri(copy: Copy) -> str:
    return copy.path.resolve().as_uri() + "?immutable=1"


def open_intact(copy: Copy) -> sqlite3.Connection:
    database = sqlite3.connect(uri(copy), uri=True)
    database.text_factory = lambda data: data.decode(errors="surrogateescape")
    try:
        (result,) = database.execute("PRAGMA integrity_check(1)").fetchone()
    except sqlite3.Error as error:
        result = str(error)
    if result != "ok":
        database.close()
        raise Uncompared(f"copy {copy.path} again, or it is damaged: {result}")
    return database


def tables(database: sqlite3.Connection, schema: str) -> list[str]:
    query = f"SELECT name FROM {schema}.sqlite_master WHERE type = 'table'"
    return sorted(name for (name,) in database.execute(query))


def rows_beyond(copy: Copy, master: Copy) -> Iterator[Row]:
    """The rows of one copy that the master lacks."""
    with closing(open_intact(copy)) as database:
        database.execute("ATTACH ? AS master", [uri(master)])
        for table in tables(database, "main"):
            name = '"' + table.replace('"', '""') + '"'
            query = f"SELECT * FROM main.{name}"
            if table in tables(database, "master"):
                query += f" EXCEPT SELECT * FROM master.{name}"
            cursor = database.execute(query)
            columns = [column[0] for column in cursor.description]
            for values in cursor:
                if table != "admin" or not str(values[0]).startswith(BOOKKEEPING):
                    yield Row(table, dict(zip(columns, values)))


def lacking_rows(copies: list[Copy], master: Copy) -> list[Row]:
    open_intact(master).close()
    rows: dict[str, Row] = {}
    for copy in copies:
        for row in rows_beyond(copy, master) if copy != master else ():
            key = repr((row.table, row.cells))
            rows.setdefault(key, row).services.add(copy.service)
    return list(rows.values())


def look_up(copies: list[Copy], query: str, cid: bytes) -> list[Any]:
    """The distinct results of a query about a container in some copies."""
    results: set[Any] = set()
    for copy in copies:
        with closing(sqlite3.connect(uri(copy), uri=True)) as database:
            results.update(database.execute(query, [cid]))
    return sorted(results)


def has_files(proxy: Proxy, copies: list[Copy], cid: bytes) -> bool | None:
    """Whether a container has a meta2 file. None if no copy names its services."""
    query = "SELECT url, seq FROM services WHERE cid = ? AND srvtype = 'meta2'"
    statuses: list[int] = []
    for services, sequence in look_up(copies, query, cid):
        about = {"type": "meta2", "cid": cid.hex().upper(), "seq": sequence}
        statuses += proxy.statuses("has", service_id=services, **about).values()
    if not statuses:
        return None
    if OK not in statuses and set(statuses) != {NO_FILE}:
        raise Uncompared(f"the meta2 services of {cid.hex().upper()} did not answer")
    return OK in statuses


def command(row: Row, name: str, master: Copy) -> list[str] | None:
    """The arguments of `openio reference` that add a row. None if it would replace one."""
    cells = row.cells
    if row.table == "users":
        return ["create", "--", name]
    if row.table == "services":
        query = "SELECT srvtype, seq FROM services WHERE cid = ?"
        if (cells["srvtype"], cells["seq"]) in look_up([master], query, cells["cid"]):
            return None
        options = [f"--seq={cells['seq']}", f"--args={cells['args'] or ''}"]
        return ["force", *options, "--", name, cells["url"], cells["srvtype"]]
    query = "SELECT name FROM properties WHERE cid = ?"
    if row.table != "properties" or (cells["name"],) in look_up([master], query, cells["cid"]):
        return None
    return ["set", f"--property={cells['name']}={cells['value']}", "--", name]


def container_lines(
    proxy: Proxy, copies: list[Copy], master: Copy, rows: list[Row]
) -> Iterator[str]:
    """The rows of one container in a base, and the commands that add them."""
    cid = rows[0].cells["cid"]
    names = look_up(copies, "SELECT account, user FROM users WHERE cid = ?", cid)
    exists = has_files(proxy, copies, cid) if names else False
    state = {
        True: "exists",
        False: "is deleted",
        None: "has no meta2 service. Enable its commands only if a client needs it",
    }
    yield f"# {json.dumps(names[0] if names else cid.hex().upper())} {state[exists]}"
    # A link or a property needs its container.
    for row in sorted(rows, key=lambda row: row.table != "users"):
        yield row.comment()
        if exists is False:
            continue
        account, name = names[0]
        arguments = command(row, name, master)
        if arguments is None:
            yield "#   the master has another value, which may be the later one"
            continue
        line = shlex.join(["openio", f"--oio-account={account}", "reference", *arguments])
        # A name can have a line break.
        yield line if exists else "#" + line.replace("\n", "\n#")


def compare(proxy: Proxy, name: str, copies: list[Copy]) -> list[str]:
    """The lines about one database. There are none if its master lacks nothing."""
    master = find_master(proxy, name, copies)
    lines = []
    by_container = defaultdict(list)
    for row in lacking_rows(copies, master):
        if name.endswith(".meta1") and "cid" in row.cells:
            by_container[row.cells["cid"]].append(row)
        else:
            lines.append(row.comment())
    for rows in by_container.values():
        lines += container_lines(proxy, copies, master, rows)
    heading = f"# {json.dumps(name)}: the master {json.dumps(master.service)} lacks"
    return [heading, *lines] if lines else []


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("folders", metavar="FOLDER", nargs="+", type=Path)
    parser.add_argument("--namespace", required=True)
    parser.add_argument("--proxy", required=True, help="HOST:PORT or a URL")
    args = parser.parse_args()
    url = args.proxy if "://" in args.proxy else f"http://{args.proxy}"
    proxy = Proxy(url.rstrip("/"), args.namespace)
    for folder in args.folders:
        if not find_copies([folder]):
            print(f"error: {folder} has no file SERVICE/*.meta1 or *.meta2", file=sys.stderr)
            return 2

    databases = find_copies(args.folders)
    lacking = failed = 0
    for name, copies in sorted(databases.items()):
        try:
            lines = compare(proxy, name, copies)
        except (Uncompared, sqlite3.Error) as error:
            print(f"error: {name} was not compared: {error}", file=sys.stderr)
            failed += 1
            continue
        lacking += bool(lines)
        for line in lines:
            print(line)
    summary = f"{len(databases) - failed} of {len(databases)} databases compared"
    print(f"{summary}; the master lacks rows in {lacking}", file=sys.stderr)
    return 2 if failed else min(lacking, 1)


if __name__ == "__main__":
    sys.exit(main())
