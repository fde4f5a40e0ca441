"""chaos_client.py PD: runs the transactions that e2e/process/chaos sends as JSON lines, on threads or on asyncio.

Each is written once, as a coroutine. On a thread its awaits never suspend, because the calls block.
"""

import asyncio
import base64
import inspect
import json
import sys
from collections.abc import AsyncIterator
from concurrent.futures import ThreadPoolExecutor

import tikvdb
import tikvdb.aio

EXPECTED = (tikvdb.RetryableError, tikvdb.DeadlineExceededError)


async def value_of(result):
    if isinstance(result, AsyncIterator):
        return [item async for item in result]
    return await result if inspect.isawaitable(result) else result


def run_blocking(coroutine):
    try:
        coroutine.send(None)
    except StopIteration as stop:
        return stop.value
    raise AssertionError("it was suspended")


async def read(txn, how, key):
    if how == "scan":
        return dict(await value_of(txn.scan(prefix=key))).get(key)
    if how == "get_many":
        return (await value_of(txn.get_many([key, b"absent"]))).get(key)
    return await value_of(getattr(txn, how)(key))


async def lists(db, request, reply):
    txn = await value_of(db.transaction(**request["Options"]))
    reply["StartTS"] = txn.start_timestamp
    for step in request["Steps"]:
        value = await read(txn, step["Read"], step["Key"].encode()) or b""
        reply["Values"].append(base64.b64encode(value).decode())
        if step["Append"]:
            txn.put(step["Key"], value + base64.b64decode(step["Append"]))
    await value_of(txn.commit())


async def bank(db, request, reply):
    async def transfer(txn):
        for step in request["Steps"]:
            balance = int(await read(txn, step["Read"], step["Key"].encode()) or 0)
            txn.put(step["Key"], str(balance + step["Amount"]))

    body = transfer if request["Asyncio"] else lambda txn: run_blocking(transfer(txn))
    await value_of(db.run(body, **request["Options"]))
    snapshot = await value_of(db.snapshot(timeout=5))
    reply["Total"] = sum(int(balance) for _, balance in await value_of(snapshot.scan(prefix="bank/", timeout=5)))


async def serve(db, request):
    reply = {"ID": request["ID"], "Outcome": "failed", "Values": []}
    try:
        await (bank if request["Bank"] else lists)(db, request, reply)
        reply["Outcome"] = "committed"
    except tikvdb.UndeterminedError:
        reply["Outcome"] = "unknown"
    except EXPECTED:
        pass
    except tikvdb.Error as error:
        reply["Error"] = repr(error)
    except Exception as error:  # noqa: BLE001 - The test fails on any of them.
        reply["Bug"] = repr(error)
    return reply


async def main(pd):
    blocking, db = tikvdb.connect(pd), await tikvdb.aio.connect(pd)
    loop, threads, running = asyncio.get_running_loop(), ThreadPoolExecutor(16), set()
    print("{}", flush=True)
    while line := await asyncio.to_thread(sys.stdin.readline):
        request = json.loads(line)
        if request["Asyncio"]:
            task = loop.create_task(serve(db, request))
        else:
            task = loop.run_in_executor(threads, run_blocking, serve(blocking, request))
        running.add(task)
        task.add_done_callback(running.discard)
        task.add_done_callback(lambda done: print(json.dumps(done.result()), flush=True))


asyncio.run(main(sys.argv[1]))
