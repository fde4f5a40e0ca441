#!/usr/bin/env python3
"""Runs clang-tidy on the C++ files that differ from `change-base`; on all with --all, or if .clang-tidy differs.

The changed files of one CMake target are checked as one translation unit, because parsing their headers takes
most of the time.  The user's cache remembers the files that passed, by everything that clang-tidy read for them.
"""

import hashlib
import json
import os
import re
import shlex
import subprocess
import sys
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor, as_completed
from functools import cache
from pathlib import Path

from lint_common import CACHE, ROOT, git_paths, tracked_files

CLANG_TIDY = "clang-tidy-22"
PASSED = CACHE / "clang-tidy"
BUILD = ROOT / "build/debug"  # This preset has a command for each source.
# The analyzer's default budget per function, 225,000 nodes, is spent on the macros of every test.
EXTRA_FLAGS = ["-Wthread-safety", "-Xclang", "-analyzer-config", "-Xclang", "max-nodes=30000"]


def changed_files() -> list[Path]:
    base = subprocess.check_output([ROOT / "e2e/tidy/change-base"], text=True).strip()
    files = git_paths("diff", "--name-only", base) + git_paths("ls-files", "--others", "--exclude-standard")
    if "--all" in sys.argv or Path(".clang-tidy") in files:
        files = tracked_files()
    return sorted(path for path in files if path.suffix in (".cc", ".h"))


@cache
def scan(path: Path) -> tuple[str, list[Path]]:
    """A file's digest, and the files of this tree that it includes.  A .proto stands for its generated header."""
    text = (ROOT / path).read_text()
    names = [name.replace(".pb.h", ".proto") for name in re.findall(r'^(?:#include|import[a-z ]*) "(.+)"', text, re.MULTILINE)]
    return hashlib.sha256(text.encode()).hexdigest(), [Path(name) for name in names if (ROOT / name).is_file()]


def record_of(path: Path, tool_version: str) -> Path:
    """The file that exists if clang-tidy has passed this source with these headers and settings."""
    inputs = [path, Path(".clang-tidy"), Path("e2e/tidy/lint_cpp.py"), Path("cmake/Toolchain.cmake")]
    for file in inputs:  # grows
        inputs += [included for included in scan(file)[1] if included not in inputs]
    return PASSED / hashlib.sha256(repr([tool_version, [(file, scan(file)[0]) for file in inputs]]).encode()).hexdigest()


def compile_commands() -> dict[Path, tuple[str, list[str]]]:
    """For each source, its target and the flags that matter to a parser."""
    subprocess.run(["cmake", "--preset", "debug"], cwd=ROOT, stdout=subprocess.DEVNULL, check=True)
    subprocess.run(["cmake", "--build", BUILD, "--target", "proto_headers"], stdout=subprocess.DEVNULL, check=True)
    libgcc = Path(subprocess.check_output(["g++", "-print-libgcc-file-name"], text=True).strip())
    commands = {}
    for entry in json.loads((BUILD / "compile_commands.json").read_text()):
        target = re.search(r"CMakeFiles/([^/]+)\.dir/[^ ]*\.o ", entry["command"])
        if target is None:
            continue
        words = shlex.split(entry["command"].replace("-isystem ", "-isystem"))
        flags = [word for word in words if word.startswith(("-D", "-U", "-I", "-isystem", "-std="))]
        flags.append(f"--gcc-install-dir={libgcc.parent}")  # The standard library of the build.
        # In place of gcc's precompiled header, which clang cannot read.
        header = "proto/pch_proto.h" if "pch_proto" in entry["command"] else "lib/base/pch_std.h"
        if "cmake_pch" in entry["command"]:
            flags += ["-include", header]
        commands[Path(os.path.relpath(entry["file"], ROOT))] = (target[1], flags)
    return commands


def source_for(path: Path, sources: list[Path]) -> Path:
    """The source whose flags a file is parsed with: itself, or the nearest that is no test."""
    if path in sources:
        return path
    folders = [path.parent, *path.parent.parents]
    nearest = next(near for folder in folders if (near := [s for s in sources if s.is_relative_to(folder)]))
    return min(nearest, key=lambda s: (s.stem != path.stem, s.stem.endswith("_test"), len(s.parts), s))


def check(target: str, flags: list[str], files: list[Path]) -> bool:
    # Clang's analyzer follows included sources only from a file with such a name.
    unit = ROOT / "build/tidy" / f"UnifiedSource-{target}.cc"
    unit.parent.mkdir(exist_ok=True)
    unit.write_text("".join(f'#include "{ROOT / file}"\n' for file in files))
    own_files = "|".join(f"/{re.escape(str(file))}$" for file in files)
    command = [CLANG_TIDY, "--quiet", f"--header-filter={own_files}", str(unit), "--", *EXTRA_FLAGS, *flags]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    print(f"  {target}: {len(files)} files\n{done.stdout}", end="", flush=True)
    return done.returncode == 0


def main() -> int:
    tool_version = subprocess.check_output([CLANG_TIDY, "--version"], text=True)
    records = {path: record_of(path, tool_version) for path in changed_files()}
    changed = [path for path, record in records.items() if not record.exists()]
    print(f"  {len(records)} changed files, {len(changed)} of them not yet checked", flush=True)
    PASSED.mkdir(parents=True, exist_ok=True)
    if not changed:
        return 0
    commands = compile_commands()
    groups: dict[str, list[Path]] = defaultdict(list)
    flags_of = {}
    for path in changed:
        target, flags_of_source = commands[source_for(path, list(commands))]
        groups[target].append(path)
        flags_of[target] = flags_of_source
    open_files = set(changed)
    with ThreadPoolExecutor(int(os.environ.get("JOBS") or os.cpu_count() or 1)) as pool:
        checks = {pool.submit(check, target, flags_of[target], files): files for target, files in groups.items()}
        for done in as_completed(checks):
            if done.result():
                open_files -= set(checks[done])
                for path in checks[done]:
                    records[path].touch()
    return 1 if open_files else 0


if __name__ == "__main__":
    sys.exit(main())
