"""The package among signals, forks and other libraries."""

import signal
import socket
import subprocess
import sys
import textwrap
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import pytest


@pytest.fixture
def script(tikv_cluster, db):
    return lambda text: [sys.executable, "-uc", f"PD = {tikv_cluster.pd!r}\n{textwrap.dedent(text)}"]


def output_of(command):
    return subprocess.check_output(command, text=True, stderr=subprocess.STDOUT, timeout=300)


@pytest.mark.parametrize("call", ["db.transaction(pessimistic=True, lock_timeout=600).lock(['k'])", "list(db.watch())"])
def test_a_call_releases_the_gil_and_ctrl_c_ends_it(db, script, call):
    waiter = script(f"""
        import signal, threading, tikvdb
        signal.signal(signal.SIGINT, signal.default_int_handler)
        db = tikvdb.connect(PD)
        try:
            threading.Timer(0.3, print, ["another thread runs"]).start()
            {call}
        except KeyboardInterrupt:
            print(db.snapshot().get("k"))
    """)
    with db.transaction(pessimistic=True) as holder:
        holder.lock(["k"])
        with subprocess.Popen(waiter, stdout=subprocess.PIPE, text=True) as process:
            assert process.stdout.readline() == "another thread runs\n"
            process.send_signal(signal.SIGINT)
            assert process.communicate(timeout=60)[0] == "None\n"


def test_ctrl_c_rolls_back_even_if_the_call_ends_right_after_it(script):
    interrupted = script("""
        import os, signal, sys, threading, time, tikvdb
        signal.signal(signal.SIGINT, signal.default_int_handler)
        sys.setswitchinterval(60)  # The other thread then runs only while this one waits.
        db = tikvdb.connect(PD)
        holder, waiter = [db.transaction(pessimistic=True, lock_timeout=60) for _ in range(2)]
        holder.lock(["k"])

        def interrupt_and_release():
            while sys._current_frames()[threading.main_thread().ident].f_code.co_name != "get_for_update":
                time.sleep(0.001)
            os.kill(os.getpid(), signal.SIGINT)
            holder.rollback()

        threading.Thread(target=interrupt_and_release).start()
        try:
            waiter.get_for_update("k")
        except KeyboardInterrupt:
            try:
                waiter.commit()
            except tikvdb.CancelledError:
                print("rolled back")
    """)
    assert subprocess.check_output(interrupted, text=True, timeout=120) == "rolled back\n"


def test_a_child_connects_on_its_own(script):
    forks = script("""
        import os, warnings, tikvdb
        warnings.simplefilter("ignore")
        db = tikvdb.connect(PD)
        txn, watch = db.transaction(), db.watch()
        if os.fork() == 0:
            for call in (db.snapshot, txn.commit, watch.__next__):
                try:
                    call()
                except tikvdb.ForkedError:
                    print("refused")
            tikvdb.connect(PD).run(lambda txn: txn.put("k", "child"))
        else:
            print(os.wait()[1], db.snapshot().get("k"))
    """)
    assert output_of(forks) == "refused\n" * 3 + "0 b'child'\n"


def test_a_program_exits_quietly_with_calls_under_way(script):
    busy = script("""
        import threading, tikvdb
        db = tikvdb.connect(PD)
        def read():
            while True:
                db.snapshot().get("k")
        for work in (read, read, lambda: list(db.watch())):
            threading.Thread(target=work, daemon=True).start()
        db.transaction().put("dropped", "")
    """)
    assert {output_of(busy) for _ in range(20)} == {""}


@pytest.mark.parametrize("imports", ["grpc, ssl, tikvdb", "tikvdb, ssl, grpc"])
def test_beside_grpcio(script, imports):
    both = script(f"""
        import {imports}
        db, members = tikvdb.connect(PD), grpc.insecure_channel(PD).unary_unary("/pdpb.PD/GetMembers")
        print(all(PD.encode() in members(b"") and db.snapshot().get("k") is None for _ in range(100)))
    """)
    assert output_of(both) == "True\n"


@pytest.mark.parametrize("flags", [[], ["--preload", "--threads=4"]])
def test_under_gunicorn(tikv_cluster, db, tmp_path, flags):
    (tmp_path / "app.py").write_text(
        textwrap.dedent(f"""
            import functools, tikvdb
            early = tikvdb.connect({tikv_cluster.pd!r})
            db = functools.cache(lambda: tikvdb.connect({tikv_cluster.pd!r}))

            @tikvdb.transactional
            def count(txn):
                txn.put("n", str(int(txn.get("n") or 0) + 1))
                return txn.get("n")

            def application(environ, start_response):
                start_response("200 OK", [])
                return [count(db())]
        """)
    )
    with socket.create_server(("127.0.0.1", 0)) as listener:
        url, fd = f"http://127.0.0.1:{listener.getsockname()[1]}", listener.fileno()
        command = [sys.executable, "-m", "gunicorn", f"--bind=fd://{fd}", "--workers=3", *flags, "app"]
        with subprocess.Popen(command, cwd=tmp_path, pass_fds=[fd]) as server, ThreadPoolExecutor(6) as pool:
            try:
                counts = sorted(pool.map(lambda _: int(urllib.request.urlopen(url, timeout=60).read()), range(100)))
            finally:
                server.terminate()
    assert (counts, server.returncode) == (list(range(1, 101)), 0)


def test_a_killed_test_run_leaves_no_servers(script, tmp_path):
    killed = script(f"""
        import os, tempfile, tikvdb.testing
        tempfile.tempdir = {str(tmp_path)!r}
        cluster = tikvdb.testing.Cluster()
        os.kill(os.getpid(), 9)
    """)
    assert subprocess.call(killed) == -9
    deadline = time.monotonic() + 60
    while subprocess.call(["pgrep", "-f", f"data-dir={tmp_path}"]) == 0:
        assert time.monotonic() < deadline
        time.sleep(0.1)


def test_memory_is_flat_over_a_million_calls(script):
    load = script("""
        import asyncio, contextlib, resource, tikvdb, tikvdb.aio

        async def work(db, rounds):
            for _ in range(rounds):  # Of ten calls.
                txn = await db.transaction(timeout=3600)
                for _ in range(5):
                    await txn.get("k")
                txn.put("k", "v" * 100)
                await txn.get_many(["k", "l"])
                assert [pair async for pair in txn.scan(prefix="k")]
                with contextlib.suppress(ValueError):
                    await txn.get("")
                await txn.rollback()

        async def main():
            async with tikvdb.aio.connect(PD) as db:
                for rounds in (100, 1000):
                    await asyncio.gather(*(work(db, rounds) for _ in range(100)))
                    print(int(open("/proc/self/statm").read().split()[1]) * resource.getpagesize())

        asyncio.run(main())
    """)
    early, late = map(int, output_of(load).split())
    assert late < early + (2 << 20)
