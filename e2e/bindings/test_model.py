"""Hypothesis drives the clients, and dictionaries say what they must answer."""

import contextlib
from dataclasses import dataclass, field

import pytest
import tikvdb
from hypothesis import settings
from hypothesis import strategies as st
from hypothesis.stateful import Bundle, RuleBasedStateMachine, consumes, rule, run_state_machine_as_test

SETTINGS = settings(max_examples=100, deadline=None, database=None)
bounds = st.lists(st.sampled_from(b"\0a\xff"), max_size=2).map(bytes)
keys = st.lists(st.sampled_from(b"\0a\xff"), min_size=1, max_size=2).map(bytes)
values = st.binary(max_size=3) | st.just(b"long" * 100)
scans = st.fixed_dictionaries(
    {},
    optional={
        "start": bounds,
        "end": bounds,
        "prefix": bounds,
        "limit": st.integers(0, 50),
        "reverse": st.booleans(),
        "keys_only": st.booleans(),
    },
)
MANY = {b"a%02d" % i: b"" for i in range(40)}  # More than a first page.


def scanned(data, start=b"", end=b"", prefix=b"", limit=None, reverse=False, keys_only=False):
    found = [
        key for key in sorted(data, reverse=reverse) if start <= key < (end or key + b"x") and key.startswith(prefix)
    ]
    return [(key, b"" if keys_only else data[key]) for key in found[:limit]]


def check_reads(reader, data, some, scan):
    assert [reader.get(key) for key in some] == [data.get(key) for key in some]
    assert list(reader.get_many(some).items()) == sorted({(key, data[key]) for key in some if key in data})
    assert list(reader.scan(**scan)) == scanned(data, **scan)


@dataclass
class Open:
    txn: tikvdb.Transaction
    view: dict
    began: int  # How many commits it has seen.
    written: set = field(default_factory=set)


class Transactions(RuleBasedStateMachine):
    txns = Bundle("txns")

    def __init__(self, db):
        super().__init__()
        self.db = db
        db.run(lambda txn: [txn.delete(key) for key, _ in txn.scan()])
        self.commits = [(db.snapshot().timestamp, {}, set())]  # With the data after each, and its keys.

    @rule(target=txns)
    def begin(self):
        return Open(self.db.transaction(), dict(self.commits[-1][1]), len(self.commits))

    @rule(t=txns, rows=st.dictionaries(keys, values, min_size=1) | st.just(MANY))
    def put(self, t, rows):
        for key, value in rows.items():
            t.txn.put(key, value)
        t.view.update(rows)
        t.written.update(rows)

    @rule(t=txns, key=keys)
    def delete(self, t, key):
        t.txn.delete(key)
        t.view.pop(key, None)
        t.written.add(key)

    @rule(t=txns, some=st.lists(keys), scan=scans)
    def read(self, t, some, scan):
        check_reads(t.txn, t.view, some, scan)

    @rule(which=st.integers(0), some=st.lists(keys), scan=scans)
    def read_the_past(self, which, some, scan):
        timestamp, data, _ = self.commits[which % len(self.commits)]
        check_reads(self.db.snapshot(timestamp), data, some, scan)

    @rule(t=consumes(txns))
    def commit(self, t):
        loses = any(t.written & written for _, _, written in self.commits[t.began :])
        with pytest.raises(tikvdb.WriteConflictError) if loses else contextlib.nullcontext():
            assert bool(t.txn.commit()) == bool(t.written)
        if t.written and not loses:
            data = {key: value for key, value in self.commits[-1][1].items() if key not in t.written}
            data.update((key, t.view[key]) for key in t.written & t.view.keys())
            self.commits.append((t.txn.commit_timestamp, data, t.written))

    @rule(t=consumes(txns))
    def rollback(self, t):
        t.txn.rollback()


class RawKeys(RuleBasedStateMachine):
    def __init__(self, raw):
        super().__init__()
        self.raw, self.data = raw, {}
        raw.delete_range(b"", b"")

    @rule(rows=st.lists(st.tuples(keys, values)) | st.just(MANY))
    def put(self, rows):
        self.raw.put_many(rows)
        self.data.update(rows)

    @rule(some=st.lists(keys, max_size=2))
    def delete(self, some):
        self.raw.delete_many(some)
        self.data = {key: value for key, value in self.data.items() if key not in some}

    @rule(start=bounds, end=bounds, prefix=bounds)
    def delete_range(self, start, end, prefix):
        self.raw.delete_range(start, end, prefix=prefix)
        for key, _ in scanned(self.data, start, end, prefix):
            del self.data[key]

    @rule(key=keys, expected=st.none() | values, value=values)
    def swap(self, key, expected, value):
        previous = self.data.get(key)
        assert self.raw.compare_and_swap(key, expected, value) == (previous == expected, previous)
        if previous == expected:
            self.data[key] = value

    @rule(some=st.lists(keys), scan=scans)
    def read(self, some, scan):
        check_reads(self.raw, self.data, some, scan)


def test_transactions(db):
    run_state_machine_as_test(lambda: Transactions(db), settings=SETTINGS)


def test_raw_keys(raw):
    run_state_machine_as_test(lambda: RawKeys(raw), settings=SETTINGS)
