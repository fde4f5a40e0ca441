#!/usr/bin/env python3
"""Runs a preset's ctest entries, except those that have passed on this machine with the same inputs.

Usage: run_tests.py PRESET LABELS [CTEST_ARGUMENT...], where LABELS is a regular expression.  RERUN=1 runs all.

The inputs of an entry are its definition, the installed packages and toolchains, and:
  - for a program of the build (a unit test, the simulator): that program, and the files it could read, which are
    all that are not source code;
  - for any other suite: all programs of the build, and all files but the C++ unit tests.
"""

import hashlib
import json
import os
import platform
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterable
from functools import cache
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

from lint_common import CACHE, ROOT, tracked_files

PASSED = CACHE / "passed-tests"
SOURCE_CODE = (".cc", ".h", ".go", ".py", ".rs", ".java")


@cache
def file_hash(path: Path) -> str:
    with (ROOT / path).open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


def files_hash(paths: Iterable[Path]) -> str:
    listing = "".join(f"{os.path.relpath(ROOT / path, ROOT)} {file_hash(path)}\n" for path in sorted(paths))
    return hashlib.sha256(listing.encode()).hexdigest()


def machine() -> str:
    """What tests take from outside the checkout."""
    tools = [["dpkg-query", "--show"], ["go", "version"], ["rustc", "--version"]]
    outputs = [subprocess.run(tool, capture_output=True, check=False).stdout for tool in tools if shutil.which(tool[0])]
    return repr([platform.uname(), os.geteuid(), outputs])


def keys_of(tests: list[dict[str, Any]], build: Path) -> dict[str, str]:
    files = [path for path in tracked_files() if path.name != "clang-tidy-passed.txt"]
    data = files_hash(path for path in files if path.suffix not in SOURCE_CODE)
    tree = files_hash(path for path in files if not path.name.endswith("_test.cc"))
    programs = files_hash(path for path in (build / "bin").glob("*") if path.is_file())
    environment = machine()
    keys = {}
    for test in tests:
        command = test.get("command", [""])  # An entry whose program is missing has none, and fails.
        program = Path(command[0])
        inputs = [file_hash(program), data] if program.parent in (build / "bin", build / "test") else [programs, tree]
        definition = json.dumps([test["name"], command, test.get("properties")]).replace(str(ROOT), "")
        keys[test["name"]] = hashlib.sha256(repr([definition, inputs, environment]).encode()).hexdigest()
    return keys


def main(preset: str, labels: str, *arguments: str) -> int:
    ctest = ["ctest", "--preset", preset, "-L", labels]
    tests = json.loads(subprocess.check_output([*ctest, "--show-only=json-v1"], cwd=ROOT))["tests"]
    keys = keys_of(tests, ROOT / "build" / preset)
    skipped = [] if os.environ.get("RERUN") else [name for name, key in keys.items() if (PASSED / key).exists()]
    if skipped:
        print(f"Skipping {len(skipped)} of {len(keys)} entries that passed before with the same inputs (RERUN=1 runs all).")
        sys.stdout.flush()
        if len(skipped) == len(keys):
            return 0
        ctest += ["-E", f"^({'|'.join(skipped)})$"]
    with tempfile.NamedTemporaryFile(suffix=".xml") as report:
        status = subprocess.call([*ctest, "--no-tests=error", "--output-junit", report.name, *arguments], cwd=ROOT)
        results = Path(report.name).read_bytes()
    PASSED.mkdir(parents=True, exist_ok=True)
    for case in ElementTree.fromstring(results).iter("testcase") if results else []:
        record = PASSED / keys[case.attrib["name"]]
        if case.attrib["status"] == "run":
            record.touch()
        else:
            record.unlink(missing_ok=True)
    return status


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
