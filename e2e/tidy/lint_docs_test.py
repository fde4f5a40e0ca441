#!/usr/bin/env python3
"""The link check finds missing files and headings, and nothing else."""

import tempfile
import unittest
from pathlib import Path

from lint_docs import broken_links

OTHER = "# Title\n\n## From the `.deb`\n\n## Keys\n\n## Keys\n\n```sh\n# comment\n```\n"


def check(text: str) -> list[tuple[int, str]]:
    with tempfile.TemporaryDirectory() as folder:
        (Path(folder) / "other.md").write_text(OTHER)
        page = Path(folder) / "page.md"
        page.write_text(text)
        return list(broken_links(page))


class BrokenLinksTest(unittest.TestCase):
    def test_accepts_files_headings_and_urls(self) -> None:
        text = "# Top\n[a](other.md) [b](other.md#from-the-deb) [c](other.md#keys-1) [d](#top) [e](https://example.com)"
        self.assertEqual(check(text), [])

    def test_ignores_code(self) -> None:
        self.assertEqual(check("`f[0](x)`\n```cpp\nRun([](int x) {});\n[](y)\n```\n"), [])

    def test_reports_missing_files_with_their_line(self) -> None:
        text = '```\ncode\n```\n[`a`](gone.md)\n<img src="gone.png">'
        self.assertEqual(check(text), [(4, "gone.md"), (5, "gone.png")])

    def test_reports_missing_headings(self) -> None:
        self.assertEqual(check("[a](other.md#comment) [b](#top)"), [(1, "other.md#comment"), (1, "#top")])


if __name__ == "__main__":
    unittest.main()
