#!/usr/bin/env python3
"""Regenerates the tables in this folder by asking a running TiDB about every code point.

Needs the `mysql` client.  The queries only read constants.  README.md describes the file format.
"""

import argparse
import pathlib
import struct
import subprocess
import zlib
from collections.abc import Callable, Iterator
from dataclasses import dataclass

PLANE = 0x10000
ALL_CODE_POINTS = 0x110000
FOUR_BYTE_CODES = 126 * 10 * 126 * 10
SAME, NEXT_NUMBER, NEXT_GB18030 = range(3)

# SQL for the character with code point n.
CHARACTER = """char(case when n < 128 then n
  when n < 2048 then 49280 | (n >> 6) << 8 | n & 63
  when n < 65536 then 14712960 | (n >> 12) << 16 | (n >> 6 & 63) << 8 | n & 63
  else 4034953344 | (n >> 18) << 24 | (n >> 12 & 63) << 16 | (n >> 6 & 63) << 8 | n & 63
  end using utf8mb4)"""
# SQL for the bytes that index n of a decoding table stands for.
CODE = """char(if(n < 65536, n, ((n - 65536) div 12600 + 129) << 24 | ((n - 65536) div 1260 % 10 + 48) << 16
  | ((n - 65536) div 10 % 126 + 129) << 8 | (n - 65536) % 10 + 48))"""
IS_CHARACTER = "n not between 55296 and 57343"


@dataclass
class Table:
    """SQL for the value at index n, in hex.  The last run also covers the indexes from `end` on."""

    sql: str
    end: int
    convert: Callable[[int, bytes], bytes]
    condition: str = IS_CHARACTER


@dataclass
class Run:
    """Consecutive indexes whose values follow from the first one."""

    first: int
    value: bytes
    step: int | None = None


def gb18030_ordinal(code: bytes) -> int | None:
    if len(code) != 4 or not all(0x81 <= b <= 0xFE for b in code[::2]) or not code[1::2].isdigit():
        return None
    return (((code[0] - 0x81) * 10 + code[1] - 0x30) * 126 + code[2] - 0x81) * 10 + code[3] - 0x30


def steps_between(a: bytes, b: bytes, distance: int) -> list[int]:
    """The kinds of step that lead from a to b in `distance` steps."""
    if a == b:
        return [SAME]
    if len(a) != len(b):
        return []
    first, last = gb18030_ordinal(a), gb18030_ordinal(b)
    steps = [NEXT_GB18030] if first is not None and last == first + distance else []
    if int.from_bytes(b, "big") - int.from_bytes(a, "big") == distance:
        steps.append(NEXT_NUMBER)
    return steps


def pack(values: Iterator[tuple[int, bytes]]) -> bytes:
    runs: list[Run] = []
    for index, value in values:
        run = runs[-1] if runs else None
        steps = steps_between(run.value, value, index - run.first) if run else []
        if run and steps and run.step is None:
            run.step = steps[0]
        elif not run or run.step not in steps:
            runs.append(Run(index, value))
    gaps = bytearray()
    for run, before in zip(runs, [Run(0, b""), *runs]):
        gap = run.first - before.first
        while gap >= 0x80:
            gaps.append(gap & 0x7F | 0x80)
            gap >>= 7
        gaps.append(gap)
    kinds = bytes(len(run.value) | (run.step or SAME) << 5 for run in runs)
    values_bytes = b"".join(run.value for run in runs)
    body = kinds + values_bytes + gaps
    return struct.pack("<III", len(runs), len(values_bytes), len(body)) + zlib.compress(body, 9)


def code_point(_: int, utf8: bytes) -> bytes:
    return ord(utf8.decode()).to_bytes(3, "big") if utf8 else b""


def weights(collation: str, end: int) -> Table:
    def weigh(text: str) -> str:
        return f"weight_string(cast({text} as char charset {collation.split('_')[0]}) collate {collation})"

    # A space on its own would be trimmed.
    letter, padded = weigh("'a'"), weigh("' a'")
    sql = f"if(n = 32, left({padded}, length({padded}) - length({letter})), {weigh(CHARACTER)})"
    # TiDB's table for utf8mb4_0900_ai_ci ends one entry short, so it fails on U+2CEA1.
    condition = IS_CHARACTER + (" and n <> 183969" if "0900" in collation else "")
    return Table(f"hex({sql})", end, lambda _, value: value, condition)


def letter_case(function: str, charset: str) -> Table:
    sql = f"hex(cast({function}(cast({CHARACTER} as char charset {charset})) as char charset utf8mb4))"
    return Table(sql, 2 * PLANE, code_point)


def encoding(charset: str, end: int) -> Table:
    sql = f"hex(convert({CHARACTER} using {charset}))"
    return Table(sql, end, lambda n, code: b"" if code == b"?" and n != ord("?") else code)


def decoding(charset: str, end: int) -> Table:
    sql = f"ifnull(hex(convert(convert({CODE} using {charset}) using utf8mb4)), '')"
    return Table(sql, end, code_point, "n not between 256 and 32767")


TABLES = {
    "general_ci": weights("utf8mb4_general_ci", PLANE + 2),
    "unicode_ci": weights("utf8mb4_unicode_ci", PLANE + 2),
    "uca0900_ai_ci": weights("utf8mb4_0900_ai_ci", ALL_CODE_POINTS),
    "gbk_chinese_ci": weights("gbk_chinese_ci", PLANE + 2),
    "gb18030_chinese_ci": weights("gb18030_chinese_ci", ALL_CODE_POINTS),
    "gbk_encode": encoding("gbk", PLANE + 2),
    "gbk_decode": decoding("gbk", PLANE),
    "gb18030_encode": encoding("gb18030", ALL_CODE_POINTS),
    "gb18030_decode": decoding("gb18030", PLANE + FOUR_BYTE_CODES),
    **{f"{name}_{function}": letter_case(function, charset)
       for name, charset in [("unicode", "utf8mb4"), ("gbk", "gbk"), ("gb18030", "gb18030")]
       for function in ["upper", "lower"]},
}


def ask(client: list[str], table: Table) -> Iterator[tuple[int, bytes]]:
    """The table's entries in order, fetched one plane at a time."""
    byte = "(" + " union all ".join(f"select {i} as i" for i in range(256)) + ")"
    for base in range(0, table.end, PLANE):
        query = (f"select n, {table.sql} from (select {base} + a.i * 256 + b.i as n from {byte} a, {byte} b) t"
                 f" where n < {table.end} and {table.condition}")
        reply = subprocess.run(client, input=query, stdout=subprocess.PIPE, text=True, check=True).stdout
        rows = sorted((int(n), value) for n, value in (line.split("\t") for line in reply.splitlines()))
        for n, value in rows:
            yield n, table.convert(n, bytes.fromhex(value))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("address", help="HOST:PORT of a TiDB")
    parser.add_argument("tables", nargs="*", help="all when none is given")
    parser.add_argument("--user", default="root")
    args = parser.parse_args()
    if unknown := set(args.tables) - TABLES.keys():
        parser.error(f"no such table: {', '.join(sorted(unknown))}")
    host, _, port = args.address.rpartition(":")
    client = ["mysql", "--protocol=tcp", "--batch", "--skip-column-names", "--default-character-set=utf8mb4",
              "-h", host, "-P", port, "-u", args.user]
    for name in args.tables or TABLES:
        packed = pack(ask(client, TABLES[name]))
        (pathlib.Path(__file__).parent / f"{name}.bin").write_bytes(packed)
        print(f"{name}: {len(packed)} bytes", flush=True)


if __name__ == "__main__":
    main()
