import asyncio
import contextlib
import inspect
import os
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
import tikvdb
from tikvdb import aio


@pytest.fixture
def run(tikv_cluster, db):
    async def connected(scenario):
        async with aio.connect(tikv_cluster.pd) as client:
            return await scenario(client)

    return lambda scenario: asyncio.run(connected(scenario))


@aio.transactional
async def move(txn, source, target):
    balances = await asyncio.gather(txn.get(source), txn.get(target))
    txn.put(source, str(int(balances[0] or 0) - 1))
    txn.put(target, str(int(balances[1] or 0) + 1))


@pytest.mark.parametrize("name", aio.__all__)
def test_the_api_is_the_same(name):
    def shape(thing):
        if inspect.isfunction(thing):
            return [(p.name, p.kind, p.default) for p in inspect.signature(thing).parameters.values()]
        return {key: shape(member) for key, member in inspect.getmembers(thing, inspect.isfunction) if key[0] != "_"}

    assert shape(getattr(aio, name)) == shape(getattr(tikvdb, name))


def test_tasks_count_exactly(run):
    async def scenario(db):
        await asyncio.gather(*(move(db, "a", "b") for _ in range(50)))
        return [pair async for pair in (await db.snapshot()).scan()]

    assert run(scenario) == [(b"a", b"-50"), (b"b", b"50")]


def test_cancelling_a_task_releases_its_locks(run):
    async def scenario(db):
        holder, waiter = [await db.transaction(pessimistic=True, lock_timeout=600) for _ in range(2)]
        await holder.lock(["a"])
        await waiter.lock(["b"])
        with pytest.raises(asyncio.TimeoutError):
            await asyncio.wait_for(waiter.get_for_update("a"), 0.05)
        await db.run(lambda txn: txn.lock(["b"]), pessimistic=True, timeout=15)
        with pytest.raises(tikvdb.CancelledError):
            await waiter.commit()
        await holder.rollback()

    run(scenario)


@pytest.mark.parametrize("end", ["commit", "rollback"])
def test_cancelling_rolls_back_even_if_the_call_has_just_ended(run, tikv_client, end):
    async def scenario(db):
        txn = await db.transaction(pessimistic=True)
        await txn.lock(["a"])
        task = asyncio.ensure_future(txn.get_for_update("b"))
        await asyncio.sleep(0)
        with pytest.raises(tikvdb.LockWaitTimeoutError):  # Blocks the loop until the task has its lock.
            while True:
                with tikv_client.transaction(pessimistic=True, lock_timeout=0.1) as other:
                    other.lock(["b"])
        task.cancel()
        await asyncio.wait([task])
        await db.run(lambda other: other.lock(["a", "b"]), pessimistic=True, timeout=15)
        with pytest.raises(tikvdb.CancelledError) if end == "commit" else contextlib.nullcontext():
            await getattr(txn, end)()

    run(scenario)


def test_a_cancelled_watch_loses_nothing(run):
    async def scenario(db):
        seen = []
        async with db.watch(prefix="b") as watch:
            for _ in range(3):
                await move(db, "a", "b")
            deadline = time.monotonic() + 60
            while len(seen) < 3 and time.monotonic() < deadline:
                task = asyncio.ensure_future(anext(watch))
                await asyncio.sleep(0)
                if not task.cancel():
                    seen += [row.value for row in task.result().rows]
        return seen + [event async for event in watch]

    assert run(scenario) == [b"1", b"2", b"3"]


def test_a_client_outlives_its_loops(tikv_raw_cluster, raw):
    client = asyncio.run(aio.connect_raw(tikv_raw_cluster.pd))
    asyncio.run(client.put("k", "v"))
    descriptors = len(os.listdir("/proc/self/fd"))
    assert [asyncio.run(client.get("k")) for _ in range(20)] == [b"v"] * 20
    assert len(os.listdir("/proc/self/fd")) <= descriptors + 1


def test_a_conflict_in_a_task_group_is_retried(run, db):
    holder = db.transaction(pessimistic=True)
    holder.lock(["k"])
    attempts = []

    async def body(txn):
        attempts.append(txn)
        if len(attempts) == 2:
            holder.rollback()
        async with asyncio.TaskGroup() as group:
            group.create_task(txn.get_for_update("k"))

    run(lambda client: client.run(body, pessimistic=True, lock_timeout=0.05))
    assert len(attempts) >= 2


def test_a_waiting_watch_refuses_another_event_loop(run):
    async def scenario(db):
        async with db.watch(prefix="w") as watch:
            while await watch.poll(0) is not None:
                pass
            with ThreadPoolExecutor() as pool, pytest.raises(tikvdb.InvalidStateError):
                pool.submit(asyncio.run, watch.poll(0)).result()

    run(scenario)


def test_writing_ahead_of_a_scan_is_refused(run):
    async def scenario(db):
        async with db.transaction() as txn:
            txn.put("k", "v")
            async for key, value in txn.scan():
                txn.put(key + b"x", value)

    with pytest.raises(tikvdb.InvalidStateError, match="yet to reach"):
        run(scenario)


def test_a_cancelled_scan_loses_nothing(run, tikv_cluster, paused):
    async def scenario(db):
        await move(db, "a", "b")
        scan = (await db.snapshot()).scan()
        with paused(tikv_cluster), pytest.raises(asyncio.TimeoutError):
            await asyncio.wait_for(anext(scan), 0.1)
        return [key async for key, _ in scan]

    assert run(scenario) == [b"a", b"b"]
