import contextlib
import datetime
import gc
import itertools
import os
import pickle
import socket
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
import tikvdb
from tikvdb import EventKind


@tikvdb.transactional
def add(txn, key, amount=1):
    total = int(txn.get(key) or 0) + amount
    txn.put(key, str(total))
    return total


def test_with_commits_or_rolls_back(db):
    with db.transaction() as txn:
        txn.put("é", bytearray(b"\0\xff"))
    with pytest.raises(KeyError), db.transaction() as failed:
        failed.delete("é")
        raise KeyError
    assert db.snapshot().get(memoryview("é".encode())) == b"\0\xff"
    assert db.snapshot(txn.commit_timestamp - 1).get("é") is None
    assert db.snapshot(datetime.datetime.now() - datetime.timedelta(hours=1)).get("é") is None
    assert db.snapshot(staleness=3600).get("é") is None
    with pytest.raises(tikvdb.InvalidStateError):
        failed.put("late", "")


def test_threads_count_exactly(db):
    with ThreadPoolExecutor(8) as pool:
        assert sorted(pool.map(lambda _: add(db, "n"), range(200))) == list(range(1, 201))
    assert db.run(lambda txn: add(txn, "n") + add(txn, "n")) == 201 + 202


@pytest.mark.parametrize("read", [lambda t: t.get("b"), lambda t: t.get_many(["c"]), lambda t: list(t.scan())])
def test_check_reads_prevents_write_skew(db, read):
    add(db, "b")
    plain, checked, reader = db.transaction(), db.transaction(check_reads=True), db.transaction(check_reads=True)
    for txn in (plain, checked, reader):
        read(txn)
    db.run(lambda txn: add(txn, "b") + add(txn, "c"))
    plain.put("x", "")
    checked.put("y", "")
    assert plain.commit() > 0
    assert reader.commit() == 0
    with pytest.raises(tikvdb.WriteConflictError):
        checked.commit()


def test_errors_have_types(db):
    add(db, "k")
    with pytest.raises(tikvdb.KeyExistsError) as caught:
        db.run(lambda txn: txn.insert("k", ""))
    assert type(pickle.loads(pickle.dumps(caught.value))) is tikvdb.KeyExistsError
    with pytest.raises(tikvdb.TooLargeError):
        db.run(lambda txn: txn.put("k", bytes(9 << 20)))
    with db.transaction(pessimistic=True) as holder:
        holder.lock(["k"])
        with pytest.raises(tikvdb.LockWaitTimeoutError):
            db.transaction(pessimistic=True, lock_timeout=0).get_for_update("k")
        with pytest.raises(TimeoutError):
            db.run(lambda txn: txn.lock(["k"]), pessimistic=True, lock_timeout=0, timeout=0.2)
    snapshot = db.snapshot()
    db.close()
    for call in (db.transaction, lambda: snapshot.get("k")):
        with pytest.raises(tikvdb.ClosedError):
            call()


def test_connecting_fails_clearly(tikv_cluster, tmp_path):
    with socket.socket() as unused, pytest.raises(ConnectionError, match="refused"):
        unused.bind(("127.0.0.1", 0))
        tikvdb.connect(f"127.0.0.1:{unused.getsockname()[1]}", connect_timeout=1)
    with pytest.raises(ValueError, match="missing.pem"):
        tikvdb.connect(tikv_cluster.pd, ca=tmp_path / "missing.pem")
    with pytest.raises(ValueError, match="host:port"):
        tikvdb.connect("localhost")
    with pytest.raises(ValueError, match="needs TLS"):
        tikvdb.connect("https://" + tikv_cluster.pd)


@pytest.mark.parametrize(
    ("error", "mistake"),
    [
        (TypeError, lambda db: db.transaction().put("k", 1)),
        (TypeError, lambda db: db.snapshot().get_many("key")),
        (TypeError, lambda db: db.transaction(pesimistic=True)),
        (TypeError, lambda db: db.run(lambda txn: (txn.delete(key) for key in "ab"))),
        (TypeError, lambda db: add("n", 1)),
        (TypeError, pickle.dumps),
        (ValueError, lambda db: db.transaction().put("", "v")),
        (ValueError, lambda db: db.transaction(timeout=float("nan"))),
        (ValueError, lambda db: db.transaction(lock_timeout=1)),
        (ValueError, lambda db: db.transaction(pessimistic=True, check_reads=True)),
        (ValueError, lambda db: db.run(tikvdb.transactional(check_reads=True)(lambda txn: None))),
        (ValueError, lambda db: db.snapshot(1_798_000_000)),
        (ValueError, lambda db: db.snapshot().scan(limit=-1)),
    ],
)
def test_mistakes_are_refused(db, error, mistake):
    with pytest.raises(error):
        mistake(db)


def test_large_values_and_long_scans(db, raw):
    rows = {b"%05d" % i: bytes(5 << 20 if i > 5990 else 1000) for i in range(6000)}
    db.run(lambda txn: [txn.put(*row) for row in rows.items()])
    raw.put_many(rows, timeout=60)
    for reader in (db.snapshot(), raw):
        assert dict(reader.scan()) == rows
        assert [key for key, _ in reader.scan(reverse=True, keys_only=True, limit=2000)] == list(rows)[:-2001:-1]


def test_raw_expiry_and_deletion(raw):
    raw.put("a", "1", ttl=3600)
    raw.put_many([("b", str(i)) for i in range(100_000)])
    assert (raw.ttl("a") > 0, raw.ttl("b"), raw.ttl("c"), raw.get("b")) == (True, 0, None, b"99999")
    with pytest.raises(ValueError, match="prefix"):
        raw.delete_range(prefix="")


def test_a_paused_store_meets_the_timeout(db, raw, tikv_cluster, tikv_raw_cluster, paused):
    add(db, "k")
    with paused(tikv_cluster):
        with pytest.raises(tikvdb.DeadlineExceededError, match="deadline"):
            db.run(lambda txn: txn.put("k", "never"), two_phase_commit=True, timeout=0.5)
        with pytest.raises(tikvdb.UndeterminedError):
            db.run(lambda txn: txn.put("other", "maybe"), timeout=2)
    assert add(db, "k") == 2
    with paused(tikv_raw_cluster):
        with pytest.raises(tikvdb.DeadlineExceededError, match="100 ms"):
            raw.get("k", timeout=0.1)
        with pytest.raises(tikvdb.UndeterminedError):
            raw.compare_and_swap("k", "x", "y", timeout=0.1)


def test_a_watch_resumes_and_ends(db):
    add(db, "w/1")
    with db.watch(prefix="w/", snapshot=True) as watch:
        assert [row.key for row in next(watch).rows] == [b"w/1"]
        position = next(watch).position
    db.run(lambda txn: txn.delete("w/1"))
    watch = db.watch(prefix="w/", after=position, old_values=True)
    assert next(event for event in watch if event.rows).rows[0][:3] == (b"w/1", None, b"1")
    threading.Timer(0.1, watch.close).start()
    assert all(event.kind is EventKind.PROGRESS for event in watch)


def test_a_raw_watch(raw):
    with raw.watch(prefix="w/") as watch:
        assert next(watch).kind is EventKind.LIVE
        assert watch.poll(0.01) is None
        raw.put("w/1", "v")
        assert next(watch).rows[0].value == b"v"


@pytest.mark.parametrize("method", ["lock", "get_many_for_update"])
def test_every_read_of_a_locked_key_sees_its_newest_value(db, method):
    db.run(lambda txn: [txn.put(key, "old") for key in ("changed", "deleted", "unlocked")])
    with db.transaction(pessimistic=True) as txn:
        with db.transaction() as rival:
            rival.delete("deleted")
            for key in ("added", "changed", "unlocked"):
                rival.put(key, "new")
        getattr(txn, method)(["added", "changed", "deleted"])
        expected = {b"added": b"new", b"changed": b"new", b"unlocked": b"old"}
        assert txn.get("changed") == b"new"
        assert txn.get_many([*expected, "deleted"]) == dict(txn.scan()) == expected
        assert list(txn.scan(reverse=True, limit=2)) == [(b"unlocked", b"old"), (b"changed", b"new")]
        txn.put("changed", "own")
        assert txn.get("changed") == dict(txn.scan())[b"changed"] == b"own"


@pytest.mark.parametrize("count", [1, 31, 32, 33, 500])
@pytest.mark.parametrize("reverse", [False, True])
def test_writing_during_a_scan_has_one_rule_at_all_sizes(db, count, reverse):
    ahead, behind = (b"k/a", b"k/z") if reverse else (b"k/z", b"k/a")
    txn = db.transaction()
    for i in range(count):
        txn.put(b"k/m%03d" % i, "v")
    for key, _ in txn.scan(prefix="k/", reverse=reverse):
        txn.delete(key)
        txn.put(behind + key, "moved")
        txn.put("other", "v")
    assert [value for _, value in txn.scan(prefix="k/")] == [b"moved"] * count
    scan, finished = txn.scan(prefix="k/", reverse=reverse), txn.scan(prefix="k/", reverse=reverse, limit=1)
    assert next(scan) == next(finished)
    txn.put(ahead, "v")
    assert list(finished) == []
    with pytest.raises(tikvdb.InvalidStateError, match="yet to reach"):
        next(scan)


def test_closing_releases_locks_and_watches(db, tikv_cluster):
    add(db, "k")
    gc.collect()
    descriptors = len(os.listdir("/proc/self/fd"))
    with tikvdb.connect(tikv_cluster.pd) as other:
        txn, watch = other.transaction(pessimistic=True), other.watch()
        txn.lock(["k"])
    with db.transaction(pessimistic=True, lock_timeout=0) as rival:
        assert rival.get_for_update("k") == b"1"
    assert len(os.listdir("/proc/self/fd")) <= descriptors + 2  # Those of the client's event loop.
    for call in (txn.commit, lambda: next(watch)):
        with pytest.raises(tikvdb.ClosedError):
            call()


def test_closing_gives_up_on_a_paused_store(tikv_cluster, paused):
    client = tikvdb.connect(tikv_cluster.pd, request_timeout=86400)
    with paused(tikv_cluster), client, pytest.raises(tikvdb.DeadlineExceededError):
        client.run(lambda txn: txn.put("closing", "v"), two_phase_commit=True, timeout=0.5)


def test_a_snapshot_of_now_has_the_last_commit(db):
    for _ in range(20):
        assert add(db, "k") == int(db.snapshot(datetime.datetime.now()).get("k"))
    with pytest.raises(ValueError, match="ahead of the cluster's clock"):
        db.snapshot(datetime.datetime.now() + datetime.timedelta(hours=1))


@pytest.mark.parametrize("count", [5, 32, 200])
@pytest.mark.parametrize("reverse", [False, True])
def test_an_open_scan_sees_the_newest_value_of_a_key_that_is_locked_ahead(db, count, reverse):
    keys = sorted((b"%03d" % i for i in range(count + 1)), reverse=reverse)
    db.run(lambda txn: [txn.put(key, "old") for key in keys[:-1]])
    with db.transaction(pessimistic=True) as txn:
        db.run(lambda rival: [rival.put(key, "new") for key in keys])
        scan = txn.scan(reverse=reverse)
        assert next(scan) == (keys[0], b"old")
        txn.get_for_update(keys[1])
        assert next(scan) == (keys[1], b"new")
        txn.lock(iter(keys[-2:]))
        assert list(scan) == [(key, b"new" if key in keys[-2:] else b"old") for key in keys[2:]]


def test_a_locked_value_that_is_too_large_fails_the_transaction(db):
    txn = db.transaction(pessimistic=True, max_bytes=1000)
    db.run(lambda rival: rival.put("k", bytes(2000)))
    with pytest.raises(tikvdb.TooLargeError, match="locked keys"):
        txn.lock(["k"])
    with pytest.raises(tikvdb.InvalidStateError):
        txn.get("k")
    txn.rollback()


def test_an_exception_that_closes_the_client_leaves_no_lock(db, tikv_cluster):
    for _ in range(20):
        with pytest.raises(KeyError), tikvdb.connect(tikv_cluster.pd) as other:
            other.run(lambda txn: {}[txn.get_for_update("k")], pessimistic=True)
        with db.transaction(pessimistic=True, lock_timeout=0) as txn:
            txn.lock(["k"])


def test_a_scan_goes_on_after_an_error(db, tikv_cluster, paused):
    add(db, "k")
    scan = db.snapshot().scan(timeout=2)
    with paused(tikv_cluster), pytest.raises(tikvdb.DeadlineExceededError):
        next(scan)
    assert list(scan) == [(b"k", b"1")]


def test_threads_that_share_a_scan_get_every_pair_once(db):
    rows = {b"%05d" % i: b"v" for i in range(3000)}
    db.run(lambda txn: [txn.put(*row) for row in rows.items()])
    scan, found = db.snapshot().scan(), []

    def read():
        while True:
            with contextlib.suppress(tikvdb.InvalidStateError):
                return found.extend(scan)

    with ThreadPoolExecutor(2) as pool:
        for reader in [pool.submit(read) for _ in range(2)]:
            reader.result()
    assert sorted(found) == list(rows.items())


def test_an_interrupted_scan_never_ends_as_if_it_were_complete(db):
    """Raises at each line of Python in turn, as the handler of a signal might."""
    rows = [(b"%03d" % i, b"v") for i in range(100)]
    db.run(lambda txn: [txn.put(*row) for row in rows])
    snapshot = db.snapshot()
    for interrupted_line in itertools.count():
        scan, found, lines = snapshot.scan(), [], iter(range(interrupted_line))

        def trace(*_, lines=lines):
            if next(lines, None) is None:
                raise KeyboardInterrupt
            return trace

        try:
            sys.settrace(trace)
            found.extend(scan)
        except KeyboardInterrupt:
            with pytest.raises(tikvdb.InvalidStateError, match="interrupted"):
                next(scan)
        else:
            break
        finally:
            sys.settrace(None)
    assert found == rows and interrupted_line > 20
