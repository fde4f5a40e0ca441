"""How many methods each C++ class declares.  It reads clang-formatted text, and parses nothing."""

import re
from collections.abc import Iterator

MAX_METHODS = 40
# Classes above the limit, and their counts, which may only fall.
LARGE_CLASSES = {
    "lib/raft/raft.h:Raft": 107,  # One protocol.
    "lib/raft/raw_node.h:RawNode": 48,
    "lib/rpc/stream_connection.h:StreamConnection": 44,
    "lib/sim/file_system.h:SimFileSystem": 42,
    "pd/meta/store/replicated_store.h:ReplicatedStore": 48,
    "server/coprocessor/types/decimal.h:Decimal": 43,
    "server/raftstore/shard/shard.h:Shard": 50,
}

CLASS = re.compile(r"^(?:class|struct) ([\w:]+)[^;]*$")
# A member's first line, up to its parameters.  Fields have "=", "{" or a template's "<" before any parenthesis.
METHOD = re.compile(r"^  (?!using |friend |static_assert|//|:)(?:[^ ={(][^={(]*?[ &*])?(?!ABSL_)(~?\w+|operator\S+?)\(")


def count_methods(lines: list[str]) -> Iterator[tuple[int, str, int]]:
    """(line, class, methods) of each top-level class.  Overloads count once, constructors and destructors not at all."""
    name, start, methods = "", 0, set[str]()
    for number, line in enumerate(lines, 1):
        if match := CLASS.match(line):
            name, start, methods = match.group(1), number, set()
        elif name and line.startswith("};"):
            own = name.split("::")[-1]
            yield start, name, len(methods - {own, f"~{own}", "operator="})
            name = ""
        elif name and (match := METHOD.match(line)) and line[: match.start(1)].count("<") <= line[: match.start(1)].count(">"):
            methods.add(match.group(1))


def check_class_sizes(path: str, lines: list[str]) -> Iterator[tuple[int, str]]:
    if path.endswith("_test.cc") or path.startswith("e2e/") or "/testing/" in path:
        return
    for number, name, methods in count_methods(lines):
        limit = LARGE_CLASSES.get(f"{path}:{name}", MAX_METHODS)
        if methods > limit:
            yield number, f"{name} has {methods} methods; split it by state (limit {limit})"
