#!/usr/bin/env python3
"""What patch.py makes of a source, and the mistakes that it reports."""

import tempfile
import unittest
from pathlib import Path

import patch

HEAD = "file: a.cc\nmutant: m\n"


def patched(source, mutants):
    text = patch.patch(Path("/a.cc"), source, patch.parse(Path("x.mutants"), HEAD + mutants))
    body = text.split('#line 1 "/a.cc"\n')[1]
    for noise in ("::tikv::sim::", "mutant_a_cc_", "::site_", "[&] { return (", "); }"):
        body = body.replace(noise, "")
    return body


class PatchTest(unittest.TestCase):
    def test_layout_and_comments_do_not_matter_and_lines_stay(self):
        source = "// a > b\nif (a >  // Why.\n    b) Go();\n"
        self.assertEqual(
            patched(source, "right: a>b\nwrong: a >=\n  b\n"),
            "// a > b\nif (Mutate(0, a >  // Why.\n    b, a >= b)) Go();\n",
        )

    def test_context_picks_one_place(self):
        self.assertEqual(patched("F(x); G(x);", "in: G(x)\nright: x\nwrong: 0\n"), "F(x); G(Mutate(0, x, 0));")

    def test_condition(self):
        self.assertEqual(
            patched("Go(); Sync();", "right: Sync()\nwhen: dirty\nwrong: Skip()\n"),
            "Go(); MutateWhen(0, (dirty), Sync(), Skip());",
        )

    def test_a_dropped_statement_needs_no_value(self):
        edits = patch.parse(Path("x.mutants"), HEAD + "right: x = 1\nwrong: void()\n")
        self.assertIn("return (void)(x = 1);", patch.patch(Path("/a.cc"), "Go(); x = 1;", edits))

    def test_equal_and_nested_expressions(self):
        self.assertEqual(
            patched("F(a && b);", "right: b\nwrong: x\nright: a && b\nwrong: y\nright: a && b\nwrong: z\n"),
            "F(Mutate(1, Mutate(2, a && Mutate(0, b, x), z), y));",
        )

    def test_mistakes(self):
        for source, mutants, message in (
            ("F(ab);", "right: a\nwrong: 0\n", r'x.mutants:4: mutant "m": .* occurs 0 times'),
            ("F(a, a);", "right: a\nwrong: 0\n", "occurs 2 times"),
            ("F(a);", "in: F(a)\nright: b\nwrong: 0\n", "once in `in`"),
            ("F(a + b * c);", "right: a + b\nwrong: 0\n", "only part of an expression"),
            ("F(a || b && c);", "right: a || b\nwrong: 0\n", "only part of an expression"),
            ("F(a);", "right: a\n", "has no `wrong`"),
            ("F(a);", "right: a\nmutant: n\nwrong: 0\n", "has no `wrong`"),
            ("F(a);", "wrong: a\n", "needs `file`, `mutant` and `right`"),
            ("F(a);", "rihgt: a\n", "x.mutants:3: expected"),
        ):
            with self.subTest(source=source, mutants=mutants), self.assertRaisesRegex(patch.MutantError, message):
                patched(source, mutants)

    def test_only_changed_copies_are_written(self):
        with tempfile.TemporaryDirectory() as folder:
            root, output = Path(folder), Path(folder) / "out"
            (root / patch.FOLDER).mkdir(parents=True)
            (root / "a.cc").write_text("F(a);")
            (root / "b.cc").write_text("F(a);")
            patch.main(root, output, ["a.cc", "b.cc"])
            untouched = (output / "b.cc").stat().st_mtime_ns
            (root / patch.FOLDER / "x.mutants").write_text(HEAD + "right: a\nwrong: 0\n")
            patch.main(root, output, ["a.cc", "b.cc"])
            self.assertIn('TIKV_PROBE_SITE("m", kMutant)', (output / "a.cc").read_text())
            self.assertEqual((output / "b.cc").stat().st_mtime_ns, untouched)


if __name__ == "__main__":
    unittest.main()
