#!/usr/bin/env python3
"""Carries out a plan of meta0 on a running namespace. It starts `meta0 plan run`.

The same command continues after a stop.
Exit status: 0 done, 1 stopped on the way, 2 not started, 130 interrupted.
"""

import argparse
import os
import shutil
import sys

# The program that printed this script. If it is gone, the one in PATH is used.
PROGRAM = "meta0"


def command() -> "list[str]":
    """The arguments of `meta0` for those of this script."""
    parser = argparse.ArgumentParser(prog="carry-out.py", description=__doc__)
    add = parser.add_argument
    add("plan", help="plan file")
    add("--proxy", action="append", required=True, metavar="URL", help="each proxy")
    add("--namespace", metavar="NS", help="namespace, if the plan file doesn't name it")
    add("--jobs", metavar="N", help="maximum number of requests at the same time")
    add("--timeout", metavar="SECONDS", help="maximum time of a request")
    add("--dry-run", action="store_true", help="print the requests, change nothing")
    part = parser.add_mutually_exclusive_group()
    part.add_argument("--wave", metavar="N", help="carry out only wave N, from 1")
    part.add_argument("--back", action="store_true", help="take back half-done changes")
    args = parser.parse_args()

    words = ["plan", "run", "--yes", "--allow-changed"]
    words += [f"--proxy={proxy}" for proxy in args.proxy]
    for name in ("namespace", "jobs", "timeout", "wave"):
        if getattr(args, name) is not None:
            words.append(f"--{name}={getattr(args, name)}")
    if args.dry_run:
        words.append("--dry-run")
    if args.back:
        words += ["--back", "--settle"]
    return [*words, "--", args.plan]


def main() -> int:
    """Becomes `meta0`, so that it gets the signals and sets the exit status."""
    words = command()
    program = shutil.which(PROGRAM) or "meta0"
    try:
        os.execvp(program, [program, *words])
    except OSError as error:
        print(f"error: can't start {program}: {error.strerror}", file=sys.stderr)
        return 2


if __name__ == "__main__":
    sys.exit(main())
