"""Runs docs/compare_files.py on files that differ, against a mock of a proxy."""

import hashlib
import json
import shlex
import sqlite3
import subprocess
import sys
import tempfile
import threading
import unittest
from contextlib import closing
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from urllib.parse import parse_qsl, urlsplit

SCRIPT = Path(__file__).parents[2] / "docs" / "compare_files.py"
PEERS = {"b:1": 200, "c:1": 303, "d:1": 303}

SCHEMA = """
CREATE TABLE admin (k, v);
CREATE TABLE users (cid, account, user);
CREATE TABLE services (cid, srvtype, seq, url, args);
CREATE TABLE properties (cid, name, value);
CREATE TABLE chunks (id);
"""


def cid(name):
    return hashlib.sha256(name.encode()).digest()


def container(name, services="live:1"):
    return [("users", cid(name), "acct", name), ("services", cid(name), "meta2", 1, services, "")]


class Proxy(BaseHTTPRequestHandler):
    def do_POST(self):
        url = urlsplit(self.path)
        statuses = PEERS
        if url.path == "/v3.0/NS/admin/has":
            service = dict(parse_qsl(url.query))["service_id"]
            statuses = {service: {"live:1": 200, "empty:1": 431, "down:1": 2}[service]}
        answer = {name: {"status": {"status": status}} for name, status in statuses.items()}
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(answer).encode())

    def log_message(self, *_):
        pass


class CompareFiles(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.server = self.enterContext(HTTPServer(("127.0.0.1", 0), Proxy))
        threading.Thread(target=self.server.serve_forever, args=[0.01]).start()
        self.addCleanup(self.server.shutdown)

    def write(self, rows, name="AB00.meta1", folder="copies", services=("a:1", *PEERS)):
        """Gives each service a file with one container, and with its own `rows`."""
        for service in services:
            path = self.root / folder / service / "AB" / name
            path.parent.mkdir(parents=True, exist_ok=True)
            own = [("admin", "sys.peers", service), *container("old"), *rows.get(service, [])]
            with closing(sqlite3.connect(path)) as database, database:
                database.executescript(SCHEMA)
                for table, *cells in own:
                    database.execute(f"INSERT INTO {table} VALUES ({','.join('?' * len(cells))})", cells)

    def compare(self, status, *folders):
        proxy = f"--proxy=127.0.0.1:{self.server.server_port}"
        command = [sys.executable, SCRIPT, "--namespace=NS", proxy, *(folders or ["copies"])]
        result = subprocess.run(command, cwd=self.root, capture_output=True, text=True, env={}, check=False)
        self.assertEqual(result.returncode, status, result.stderr)
        return result

    def words(self, *folders):
        """The words of all commands, as a shell reads them."""
        return shlex.split(self.compare(1, *folders).stdout, comments=True)

    def test_equal_files_list_nothing(self):
        self.write({})
        self.assertEqual(self.compare(0).stdout, "")

    def test_a_container_of_any_single_file_is_linked_again(self):
        self.write({"a:1": container("kept")})
        self.write({"d:1": container("slave"), "b:1": container("master")}, "CD00.meta1")
        openio = "openio --oio-account=acct reference"
        expected = [
            f"{openio} create -- {name} {openio} force --seq=1 --args= -- {name} live:1 meta2"
            for name in ["kept", "slave"]
        ]
        self.assertEqual(self.words(), " ".join(expected).split())

    def test_a_deleted_container_is_listed_without_a_command(self):
        self.write({"a:1": container("deleted", "empty:1")})
        self.assertIn("deleted", self.compare(1).stdout)
        self.assertEqual(self.words(), [])

    def test_a_reference_without_services_gets_only_a_disabled_command(self):
        self.write({"a:1": container("two\nlines")[:1]})
        self.assertIn("\n#openio ", self.compare(1).stdout)
        self.assertEqual(self.words(), [])

    def test_a_property_is_set_only_if_the_master_has_no_other_value(self):
        old = cid("old")
        rows = [("properties", old, "colour", "red"), ("properties", old, "size", "1")]
        self.write({"c:1": rows, "b:1": [("properties", old, "size", "2")]})
        self.assertEqual(self.words()[3:], ["set", "--property=colour=red", "--", "old"])

    def test_names_stay_text(self):
        name = "-x'; $(touch y)\n\"z"
        self.write({"a:1": container(name)})
        self.assertEqual([word for word in self.words() if "touch" in word], [name, name])

    def test_all_tables_of_a_container_are_listed(self):
        rows = [("chunks", "lost-chunk"), ("admin", "user.colour", b"red")]
        self.write({"a:1": rows}, "AB" * 32 + ".1.meta2")
        listed = self.compare(1).stdout
        self.assertTrue("lost-chunk" in listed and "user.colour" in listed, listed)

    def test_a_later_folder_has_the_present_master(self):
        self.write({"b:1": container("overwritten")})
        self.write({}, folder="later", services=PEERS)
        self.assertIn("overwritten", self.words("copies", "later"))

    def test_nothing_to_compare_is_an_error(self):
        self.compare(2)
        self.write({})
        self.compare(2, "copies/a:1/AB")

    def test_a_database_without_the_copy_of_a_peer_is_an_error(self):
        self.write({}, services=["a:1", "b:1", "d:1"])
        self.assertIn("c:1", self.compare(2).stderr)

    def test_a_torn_copy_is_an_error(self):
        self.write({})
        torn = self.root / "copies/a:1/AB/AB00.meta1"
        torn.write_bytes(torn.read_bytes()[:5000])
        self.assertIn("a:1", self.compare(2).stderr)

    def test_a_container_whose_services_are_down_is_an_error(self):
        self.write({"a:1": container("unknown", "down:1")})
        self.compare(2)


if __name__ == "__main__":
    unittest.main()
