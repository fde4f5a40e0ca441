#!/usr/bin/env python3
"""Checks the files that cannot read VERSION, such as charts and examples, against it.  --write updates them.

Also checks that the examples use the client versions that the tests do, and that all places name one TiDB version.
"""

import re
import sys
from pathlib import Path

from lint_common import ROOT, tracked_files

# What stands before a copy of the version.
COPY = re.compile(
    r"(^ *(?:version|appVersion): |^version = \"|\btikvdb-|\bVERSION(?:=|:-)|--version |\btikv-cpp[-_]"
    r"|\b(?:pd-server|tikv-server|tikv-ctl|tikv-operator):)(\d+\.\d+\.\d+)",
    re.MULTILINE,
)
PLACES = ("README.md", "Dockerfile", "charts/", "client/python/pyproject.toml", "deploy/", "docs/")
ABOUT_OLD_RELEASES = Path("docs/operate/upgrading.md")
# An example's build file, that of the tests, and the client's version in both.
CLIENTS = (
    ("examples/go/go.mod", "e2e/go.mod", r"tikv/client-go/v2 (\S+)"),
    ("examples/java/pom.xml", "e2e/interop/java/pom.xml", r"tikv-client-java</artifactId>\s*<version>(.+)<"),
    ("examples/python/requirements.txt", "e2e/interop/python/requirements.txt", r"tikv-client==(\S+)"),
    ("examples/rust/Cargo.toml", "e2e/interop/rust/Cargo.toml", r'tikv-client = "(.+)"'),
)
TIDB_VERSION = re.compile(r"\b(?:TiDB\s|tidb[:/]|TIDB_VERSION:-|tikv_tidb_version: )(v\d+\.\d+\.\d+)")
# These must name TiDB's default version, and the first decides it.  Other files in PLACES may name it.
TIDB_DEFAULTS = (
    "operator/api/cluster.h",
    "charts/tikv-operator/files/crds/tikvclusters.yaml",
    "deploy/ansible/roles/tikv/defaults/main.yml",
    "deploy/compose.yaml",
    "docs/develop/sql.md",
)


def client_findings() -> list[str]:
    return [
        f"{example}: use the client version of {tested}"
        for example, tested, pattern in CLIENTS
        if len({re.findall(pattern, (ROOT / name).read_text())[0] for name in (example, tested)}) > 1
    ]


def tidb_findings(paths: list[Path]) -> list[str]:
    named = {name: TIDB_VERSION.findall((ROOT / name).read_text()) for name in (*TIDB_DEFAULTS, *map(str, paths))}
    if missing := [name for name in TIDB_DEFAULTS if not named[name]]:
        return [f"{name}: names no TiDB version" for name in missing]
    default = named[TIDB_DEFAULTS[0]][0]
    return [
        f"{name}: TiDB {version}, but {TIDB_DEFAULTS[0]} says {default}"
        for name, versions in named.items()
        for version in sorted(set(versions) - {default})
    ]


def main() -> int:
    version = (ROOT / "VERSION").read_text().strip()
    paths = [
        path
        for path in tracked_files()
        if str(path).startswith(PLACES) and path != ABOUT_OLD_RELEASES and path.suffix != ".png"
    ]
    findings = client_findings() + tidb_findings(paths)
    if f"\n## {version}\n" not in (ROOT / "CHANGELOG.md").read_text():
        findings.append(f"CHANGELOG.md has no section for {version}")
    for path in paths:
        text = (ROOT / path).read_text()
        stale = [copy[0].strip() for copy in COPY.finditer(text) if copy[2] != version]
        if stale and "--write" in sys.argv:
            (ROOT / path).write_text(COPY.sub(rf"\g<1>{version}", text))
        else:
            findings += [f"{path}: '{copy}', but VERSION says {version}; run {sys.argv[0]} --write" for copy in stale]
    for finding in findings:
        print(finding)
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
