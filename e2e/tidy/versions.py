#!/usr/bin/env python3
"""Checks the files that cannot read VERSION, such as charts and examples, against it.  --write updates them.

Also checks that the examples use the client versions that the tests do.
"""

import re
import sys
from pathlib import Path

from lint_common import ROOT, tracked_files

# What stands before a copy of the version.
COPY = re.compile(
    r"(^ *(?:version|appVersion): |\bVERSION(?:=|:-)|--version |\btikv-cpp[-_]"
    r"|\b(?:pd-server|tikv-server|tikv-ctl|tikv-operator):)(\d+\.\d+\.\d+)",
    re.MULTILINE,
)
PLACES = ("README.md", "Dockerfile", "charts/", "deploy/", "docs/")
ABOUT_OLD_RELEASES = Path("docs/operate/upgrading.md")
# An example's build file, that of the tests, and the client's version in both.
CLIENTS = (
    ("examples/go/go.mod", "e2e/go.mod", r"tikv/client-go/v2 (\S+)"),
    ("examples/java/pom.xml", "e2e/interop/java/pom.xml", r"tikv-client-java</artifactId>\s*<version>(.+)<"),
    ("examples/python/requirements.txt", "e2e/interop/python/requirements.txt", r"tikv-client==(\S+)"),
    ("examples/rust/Cargo.toml", "e2e/interop/rust/Cargo.toml", r'tikv-client = "(.+)"'),
)


def client_findings() -> list[str]:
    return [
        f"{example}: use the client version of {tested}"
        for example, tested, pattern in CLIENTS
        if len({re.findall(pattern, (ROOT / name).read_text())[0] for name in (example, tested)}) > 1
    ]


def main() -> int:
    version = (ROOT / "VERSION").read_text().strip()
    findings = client_findings()
    if f"\n## {version}\n" not in (ROOT / "CHANGELOG.md").read_text():
        findings.append(f"CHANGELOG.md has no section for {version}")
    for path in tracked_files():
        if not str(path).startswith(PLACES) or path == ABOUT_OLD_RELEASES or path.suffix == ".png":
            continue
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
