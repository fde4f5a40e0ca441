#!/usr/bin/env python3
"""Holds the tree to the rules of the design that a machine can check.

Usage: tidy.py [ROOT].  Prints one line per finding, "path:line: what and what to do", and exits
with 1 when there is any.  Rules: include directions, libraries behind their adapters, banned
calls, file and class sizes, comments on public types, sources listed in a CMakeLists.txt, marks
where the simulator finds them, mutants that still apply, no unfinished work, no machine
paths.
"""

import os
import re
import subprocess
import sys
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parents[1] / "sim/mutants"))
import class_size
import layers
import patch

MARKS = "e2e/sim/marks/CMakeLists.txt"
SOURCE = (".cc", ".h")
MAX_LINES, MAX_TEST_LINES = 600, 900

# Headers that only these folders may see: everything else goes through the adapter's own header.
ADAPTERS = {
    r"grpc(pp)?/": ("lib/rpc",),
    r"nghttp2/": ("lib/rpc", "lib/http"),
    r"(boost/(beast|asio)|cpprest)": ("lib/http",),
    r"curl/": ("lib/objstore",),
    r"lzma\.h": ("server/storage/raw", "backup/repository"),
    r"mysql(d_error)?\.h": ("operator/node",),
    r"rocksdb/": ("lib/engine/rocks", "lib/engine/mem"),
    r"prometheus/": ("lib/metrics",),
    r"spdlog/": ("lib/log",),
    r"toml\+\+|toml\.hpp": ("lib/config",),
}

# What only the adapters to the machine may do: a seed could not replay a core that did it.  Files
# and folders, by how their paths begin.  The simulator is held to it as the product is.
EDGES = ("lib/env/posix/", "lib/engine/conformance/", "lib/engine/rocks/nonblocking_reads.cc",
         "lib/http/c", "lib/http/deadline.h", "lib/http/server.cc",
         "lib/log/logger.cc", "lib/log/output.cc", "lib/metrics/process.cc", "lib/rpc/channel_state.h", "lib/rpc/grpc_channel.cc",
         "lib/rpc/client/pool.cc", "lib/rpc/client_unary.cc", "client/c/", "client/txn/txn_client.cc",
         "lib/rpc/listener.cc", "lib/rpc/loop.", "lib/rpc/mailbox.cc", "lib/rpc/resolver.cc",
         "lib/rpc/server.cc", "lib/rpc/stream_c", "lib/rpc/transport.cc", "lib/tls/peer.cc", "lib/tls/source.cc",
         "client/ctl/", "server/process/cpu_profiler.cc", "pd/node/join.cc", "lib/raft/scripts/", "e2e/",
         "e2e/sim/main.cc", "e2e/sim/runner/child.cc")
NO_EDGES = ("e2e/sim/",)  # But for what is named more exactly above.
POINTER = r"<\s*(const\s+)?([\w:]+(<[^<>]*>)?(\s+const)?\s*\*|std::(shared|unique)_ptr<)"
BANNED = [
    (r"absl::Mutex\b", "use lib/base/mutex.h, which ThreadSanitizer can see"),
    (r"RETURN_IF_ERROR\(.*\bstatus_\b", "the macro's own variable hides status_"),
    (r"std::(this_thread::)?sleep_|\busleep\(|\bnanosleep\(", "wait for the event, not for time"),
    (r"std::(jthread|thread|async)\b(?!::id)|\bpthread_create\(", "take an Executor (lib/env)"),
    (r"clock::now|\b(gettimeofday|clock_gettime|localtime(_r)?)\("
     r"|(?<![\w.>])time\((nullptr|NULL|0|&\w+)\)", "take a Clock (lib/env)"),
    (r"std::random_device|\bs?rand\(\)|std::mt19937|\bgetrandom\(|std::shuffle\b",
     "take a Random (lib/env)"),
    (r"(?<![\w.>:])(::)?(open|openat|fopen|pread|pwrite|fsync|fdatasync|ftruncate|socket|accept4|"
     r"epoll_wait|recv|sendmsg)\((?!\))", "take a FileSystem or a Channel"),
    (r"(?<!\w)std::(of|if|f)stream\b|std::filesystem\b", "take a FileSystem (lib/env)"),
    (r"\b(secure_)?getenv\(|\b(setenv|putenv|setlocale)\(|std::locale\b",
     "settings come by constructor, text does not depend on the place"),
    (r"std::hash" + POINTER, "addresses differ from run to run: hash a name or a number"),
]
# Containers whose order is by chance: abseil's hash containers, and all that are keyed by address.
CHANCE = re.compile(r"\b(absl::(flat|node)_hash_(map|set)<|(std|absl)::\w*(map|set)" + POINTER + ")"
                    r".*>&?\s+(?P<name>\w+)\s*([;={(]|$)")
WALKED = re.compile(r"\bfor \(.*:\s*\*?(?:\w+(?:\.|->))*(\w+)\)|\b(\w+)(?:\.|->)begin\(\)")
THROW = re.compile(r"(?<![\w\"])throw\s+[\w:]")
STD_FORMAT = re.compile(r"\bstd::(v?format(_to(_n)?|ted_size)?|print(ln)?|vprint_\w+)\(")
MAY_MUTATE = ("e2e/", "lib/base/probe.h", "lib/sim/probes")
UNFINISHED = re.compile(r"\b(TODO|FIXME|XXX|HACK)\b")
MACHINE_PATH = re.compile(r"/(work|root|farm)/[a-z]")
PUBLIC_TYPE = re.compile(r"^(class|struct|enum class)\s+(?:\[\[\w+\]\]\s+)?(\w+)(?!::)\b[^;]*$")
COMMENT = re.compile(r"//.*$")


def read(root, path):
    with open(os.path.join(root, path), encoding="utf-8") as f:
        return f.read()


def tracked(root):
    out = subprocess.run(["git", "-C", root, "ls-files", "-co", "--exclude-standard"],
                         capture_output=True, text=True, check=True).stdout
    return [p for p in out.splitlines() if os.path.isfile(os.path.join(root, p))]


def check_includes(path, lines):
    if not layers.is_known(path):
        yield 1, "its folder has no layer: add it to e2e/tidy/layers.py"
    for number, line in enumerate(lines, 1):
        m = re.match(r'#include [<"]([^>"]+)[>"]', line)
        if not m:
            continue
        target = m.group(1)
        for pattern, homes in ADAPTERS.items():
            if re.match(pattern, target) and not path.startswith(homes):
                yield number, f"{target} may only be included in {' or '.join(homes)}"
        if why := layers.objection(path, target):
            yield number, why


def is_edge(path):
    def match(prefixes):
        return max((len(p) for p in prefixes if path.startswith(p)), default=0)
    return match(EDGES) > match(NO_EDGES)


def check_walks(root, files):
    """Loops over CHANCE containers, which a folder's own sources and headers declare."""
    names = {}
    sources = {p: read(root, p).splitlines() for p in files
               if p.endswith(SOURCE) and not p.endswith("_test.cc") and not is_edge(p)}
    for path, lines in sources.items():
        for line in lines:
            if m := CHANCE.search(COMMENT.sub("", line)):
                names.setdefault(os.path.dirname(path), set()).add(m.group("name"))
    for path, lines in sources.items():
        for number, line in enumerate(lines, 1):
            for pair in WALKED.findall(COMMENT.sub("", line)):
                if (pair[0] or pair[1]) in names.get(os.path.dirname(path), ()):
                    yield path, number, ("its order differs from run to run: walk a std container "
                                         "that is keyed by a name or a number")


def check_text(path, lines):
    is_test = path.endswith("_test.cc") or "/testing" in path
    limit = MAX_TEST_LINES if is_test else MAX_LINES
    if len(lines) > limit:
        yield len(lines), f"{len(lines)} lines; split it by idea (limit {limit})"
    for number, line in enumerate(lines, 1):
        if UNFINISHED.search(line):
            yield number, "unfinished work: finish it or leave it out"
        if MACHINE_PATH.search(line):
            yield number, "a path of some machine"
        code = COMMENT.sub("", line)
        if re.search(r"\bMUTANT\(|\bkMutant\b", code) and not path.startswith(MAY_MUTATE):
            yield number, "a deliberate bug: describe it in e2e/sim/mutants instead"
        if THROW.search(code):
            yield number, "errors are values: return absl::Status"
        if STD_FORMAT.search(code):
            yield number, "use fmt: the quick build has only C++20's std::format (lib/base/pch_skip_std_format.h)"
        if is_test or is_edge(path):
            continue
        for pattern, advice in BANNED:
            if re.search(pattern, code):
                yield number, f"banned call: {advice}"


def check_comments(path, lines):
    if not path.endswith(".h") or path.startswith("e2e/"):
        return
    for number, line in enumerate(lines, 1):
        m = PUBLIC_TYPE.match(line)
        if not m or line.rstrip().endswith(";"):
            continue
        before = number - 2
        while before >= 0 and lines[before].startswith("template"):
            before -= 1
        if before < 0 or not lines[before].lstrip().startswith(("//", "*/")):
            yield number, f"{m.group(2)} needs a comment: what it is for, who owns it, threads, errors"


def check_listed(root, files):
    listed = "\n".join(read(root, f) for f in files if f.endswith("CMakeLists.txt"))
    for path in files:
        if path.endswith(".cc") and os.path.basename(path) not in listed:
            yield path, 1, "not listed in any CMakeLists.txt"


def library_sources(root, files):
    """(library, path) for each source of a tikv_library."""
    for path in files:
        if path.endswith("CMakeLists.txt"):
            for name, rest in re.findall(r"tikv_library\(NAME (\w+)([^)]*)", read(root, path)):
                for source in re.findall(r"\S+\.cc", rest):
                    yield name, os.path.join(os.path.dirname(path), source)


def marked_sources(root, files):
    listed = re.findall(r"\w+", read(root, MARKS)) if MARKS in files else []
    return {path for name, path in library_sources(root, files) if name in listed}


def check_marked(root, files):
    """Marks in a library that the simulator does not compile would never be reached."""
    compiled = marked_sources(root, files)
    for path in files:
        if not path.endswith(".cc") or path.startswith(("lib/sim/", "e2e/")) or path in compiled:
            continue
        if '#include "lib/base/probe.h"' in read(root, path):
            yield path, 1, f"has marks: list its library in {MARKS}"


def check_mutants(root, files):
    """Each mutant still finds its expression, in a source that the simulator compiles."""
    compiled = marked_sources(root, files)
    try:
        edits = patch.load(Path(root))
    except patch.MutantError as error:
        yield error.path, error.line, error.what
        return
    for edit in edits:
        try:
            if edit.file not in compiled:
                raise edit.error(f"{edit.file} is in no library that {MARKS} lists")
            patch.locate(edit, read(root, edit.file))
        except patch.MutantError as error:
            yield error.path, error.line, error.what


def findings(root):
    files = tracked(root)
    for path in files:
        if os.path.getsize(os.path.join(root, path)) > 2 << 20:
            yield path, 1, "is larger than 2 MiB: build output does not belong in the repository"
        if not path.endswith(SOURCE):
            continue
        lines = read(root, path).splitlines()
        for rule in (check_includes, check_text, check_comments, class_size.check_class_sizes):
            for number, text in rule(path, lines):
                yield path, number, text
    yield from check_listed(root, files)
    yield from check_marked(root, files)
    yield from check_mutants(root, files)
    yield from check_walks(root, files)


def main():
    root = sys.argv[1] if len(sys.argv) > 1 else "."
    count = 0
    for path, number, text in findings(root):
        print(f"{path}:{number}: {text}")
        count += 1
    print(f"tidy: {count} findings")
    return 1 if count else 0


if __name__ == "__main__":
    sys.exit(main())
