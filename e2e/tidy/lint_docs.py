#!/usr/bin/env python3
"""Checks the links of all Markdown files, then builds the manual with MkDocs in strict mode.

MkDocs is installed into the user's cache the first time.  With `serve`, shows the manual instead.
"""

import re
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import unquote

from lint_common import ROOT, python_tools, tracked_files

MKDOCS = ["mkdocs==1.6.1", "pymdown-extensions==14.1.1"]
FENCED_BLOCK = re.compile(r"^ *```.*?^ *```$", re.MULTILINE | re.DOTALL)
CODE_SPAN = re.compile(r"`[^`\n]*`")
HEADING = re.compile(r"^#+ (.+)$", re.MULTILINE)
LINK = re.compile(r'(?:\]\(|<img src=")([^\s)"]+)')


def prose(page: Path) -> str:
    """The page without its fenced blocks; line numbers stay."""
    return FENCED_BLOCK.sub(lambda block: "\n" * block[0].count("\n"), page.read_text())


def anchors(page: Path) -> Iterator[str]:
    """The anchors that Git hosts give to the page's headings."""
    seen: Counter[str] = Counter()
    for heading in HEADING.findall(prose(page)):
        anchor = re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")
        yield f"{anchor}-{seen[anchor]}" if seen[anchor] else anchor
        seen[anchor] += 1


def broken_links(page: Path) -> Iterator[tuple[int, str]]:
    """The line and target of each relative link that leads to no file, or to no heading in it."""
    for number, line in enumerate(prose(page).splitlines(), 1):
        for link in LINK.findall(CODE_SPAN.sub("", line)):
            if re.match(r"[a-z]+:", link):
                continue
            path, _, anchor = unquote(link).partition("#")
            target = page.parent / path if path else page
            if not target.exists() or (anchor and target.suffix == ".md" and anchor not in anchors(target)):
                yield number, link


def main() -> int:
    mkdocs = python_tools(MKDOCS) / "mkdocs"
    if sys.argv[1:] == ["serve"]:
        return subprocess.run([mkdocs, "serve"], cwd=ROOT, check=False).returncode
    pages = [path for path in tracked_files() if path.suffix == ".md"]
    findings = [f"{page}:{line}: broken link {link}" for page in pages for line, link in broken_links(ROOT / page)]
    for finding in findings:
        print(finding, flush=True)
    with tempfile.TemporaryDirectory() as site:
        # Not --quiet: it hides the warnings from strict mode too.
        command: list[str | Path] = [mkdocs, "build", "--strict", "--site-dir", site]
        build = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    if build.returncode != 0:
        print(build.stderr + build.stdout, end="")
    return 1 if findings or build.returncode != 0 else 0


if __name__ == "__main__":
    sys.exit(main())
