#!/usr/bin/env python3
"""Writes copies of the product's sources with the mutants of *.mutants built in (see README.md).

Usage: patch.py ROOT OUTPUT SOURCE..., where each SOURCE is relative to ROOT.  A copy keeps the line numbers of its
source, and is written only if it has changed.
"""

import re
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

FOLDER = Path("e2e/sim/mutants")
TOKEN = re.compile(
    r"""(?P<comment>//[^\n]*|/\*.*?\*/)|"(?:\\.|[^"\\])*"|\d[\w']*|'(?:\\.|[^'\\])*'|\w+|&&|\|\||::|->|[-+|&=!<>]=|\S""",
    re.DOTALL,
)
# An expression is replaced only between these tokens, so that parentheses around it cannot change the meaning.
DELIMITERS = {"(", ")", "{", "}", ",", ";", "return", "else"}
PRECEDENCE = {"=": 0, "|=": 0, "&=": 0, "+=": 0, "?": 0, ":": 0, "||": 1, "&&": 2}


class MutantError(Exception):
    """A mistake in a .mutants file, or an anchor that no longer matches."""

    def __init__(self, path: Path, line: int, what: str) -> None:
        super().__init__(f"{path}:{line}: {what}")
        self.path, self.line, self.what = path, line, what


@dataclass(frozen=True)
class Edit:
    """One expression that a mutant replaces."""

    path: Path  # Where the edit is defined.
    line: int
    mutant: str
    file: str
    context: str
    right: str
    when: str
    wrong: str

    def error(self, what: str) -> MutantError:
        return MutantError(self.path, self.line, f'mutant "{self.mutant}": {what}')


def fields_of(path: Path, text: str) -> Iterator[tuple[int, str, str]]:
    """(line, key, value), with indented lines joined to the line before."""
    for found in re.finditer(r"^[^#\n].*(?:\n +\S.*)*", text, re.MULTILINE):
        line = text.count("\n", 0, found.start()) + 1
        key, _, value = re.sub(r"\n +", " ", found[0]).partition(":")
        if key not in ("mutant", "file", "in", "right", "when", "wrong") or not value.strip():
            raise MutantError(path, line, "expected mutant, file, in, right, when or wrong, a colon and a value")
        yield line, key, value.strip()


def parse(path: Path, text: str) -> list[Edit]:
    edits = []
    lasting: dict[str, str] = {}
    own: dict[str, str] = {}
    line = 0
    for line, key, value in fields_of(path, text):
        if key in own or (own and key in ("mutant", "file")):
            raise MutantError(path, line, "the edit before this line has no `wrong`")
        (lasting if key in ("mutant", "file") else own)[key] = value
        if key != "wrong":
            continue
        if len(lasting) < 2 or "right" not in own:
            raise MutantError(path, line, "`wrong` needs `file`, `mutant` and `right` before it")
        context, when = own.get("in", own["right"]), own.get("when", "")
        edits.append(Edit(path, line, lasting["mutant"], lasting["file"], context, own["right"], when, value))
        own = {}
    if own:
        raise MutantError(path, line, "the last edit has no `wrong`")
    return edits


def load(root: Path) -> list[Edit]:
    paths = sorted((root / FOLDER).glob("*.mutants"))
    return [edit for path in paths for edit in parse(path.relative_to(root), path.read_text(encoding="utf-8"))]


def tokenize(code: str) -> list[re.Match[str]]:
    return [token for token in TOKEN.finditer(code) if not token["comment"]]


def words_of(code: str) -> list[str]:
    return [token[0] for token in tokenize(code)]


def find_once(edit: Edit, code: str, words: list[str], where: str) -> int:
    wanted = words_of(code)
    places = [i for i, word in enumerate(words) if word == wanted[0] and words[i : i + len(wanted)] == wanted]
    if len(places) != 1:
        raise edit.error(f"`{code}` must occur once in {where}, but occurs {len(places)} times")
    return places[0]


def is_whole_operand(before: str, words: list[str], after: str) -> bool:
    depth, loosest = 0, max(PRECEDENCE.values())
    for word in words:
        depth += (word in ("(", "[", "{")) - (word in (")", "]", "}"))
        if depth == 0:
            loosest = min(loosest, PRECEDENCE.get(word, loosest))
    return all(word in DELIMITERS or PRECEDENCE.get(word, loosest + 1) <= loosest for word in (before, after))


def locate(edit: Edit, source: str) -> tuple[int, int]:
    """The offsets in `source` at which the edit's expression begins and ends."""
    tokens = tokenize(source)
    words = [token[0] for token in tokens]
    first = find_once(edit, edit.context, words, edit.file)
    first += find_once(edit, edit.right, words_of(edit.context), "`in`")
    end = first + len(words_of(edit.right))
    if not is_whole_operand(words[first - 1], words[first:end], words[end]):
        raise edit.error(f"`{edit.right}` is only part of an expression in {edit.file}; include its operators")
    return tokens[first].start(), tokens[end - 1].end()


def patch(path: Path, source: str, edits: list[Edit]) -> str:
    """`source`, which is at `path`, with the edits built in.  Their expressions may be equal or nested."""
    head = ['#include "e2e/sim/mutants/mutate.h"'] if edits else []
    insertions = []
    for number, edit in enumerate(edits):
        begin, end = locate(edit, source)
        scope = "mutant_" + re.sub(r"\W", "_", f"{edit.file}_{number}")
        head.append(f'namespace {scope} {{ TIKV_PROBE_SITE("{edit.mutant}", kMutant); }}')
        call = f"MutateWhen({scope}::site_, ({edit.when})" if edit.when else f"Mutate({scope}::site_"
        discard = "(void)" if edit.wrong == "void()" else ""
        # At one offset, the outer expression opens first and closes last.
        insertions.append((begin, -end, number, f"::tikv::sim::{call}, [&] {{ return {discard}("))
        insertions.append((end, -begin, -number, f"); }}, [&] {{ return ({edit.wrong}); }})"))
    for offset, _, _, text in sorted(insertions, reverse=True):
        source = source[:offset] + text + source[offset:]
    return "\n".join([*head, f'#line 1 "{path}"', source])


def main(root: Path, output: Path, files: list[str]) -> None:
    edits = load(root)
    for file in files:
        source = (root / file).read_text(encoding="utf-8")
        text = patch(root / file, source, [edit for edit in edits if edit.file == file])
        copy = output / file
        if not copy.exists() or copy.read_text(encoding="utf-8") != text:
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.write_text(text, encoding="utf-8")


if __name__ == "__main__":
    try:
        main(Path(sys.argv[1]), Path(sys.argv[2]), sys.argv[3:])
    except MutantError as error:
        sys.exit(str(error))
