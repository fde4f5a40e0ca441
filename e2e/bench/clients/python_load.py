"""The transactions of ../clients.go from one thread, since tikv-client serves no second one.

python_load.py tikvdb|tikv_client PD get|commit|scan ROWS SECONDS
"""

import importlib
import json
import os
import random
import sys
import time
from collections.abc import Callable

SCAN_ROWS = 256
VALUE = b"v" * 100


def operations_of(package: str, pd: str) -> dict[str, Callable[[bytes], object]]:
    module = importlib.import_module(package)
    if package == "tikvdb":
        begin, no_end = module.connect(pd).transaction, b""
    else:
        begin, no_end = module.TransactionClient.connect([pd]).begin, None

    def get(key: bytes) -> None:
        txn = begin()
        assert txn.get(key)
        txn.commit()

    def commit(key: bytes) -> None:
        txn = begin()
        txn.put(key, VALUE)
        txn.commit()

    def scan(key: bytes) -> None:
        txn = begin()
        assert len(list(txn.scan(key, no_end, limit=SCAN_ROWS))) == SCAN_ROWS
        txn.commit()

    return {"get": get, "commit": commit, "scan": scan}


def main(package: str, pd: str, name: str, rows: str, seconds: str) -> None:
    operation = operations_of(package, pd)[name]
    keys = [b"table0/%012d" % row for row in range(int(rows) - SCAN_ROWS)]
    random.shuffle(keys)
    operation(keys[-1])
    count, cpu, end = 0, time.process_time(), time.monotonic() + float(seconds)
    while time.monotonic() < end:
        operation(keys[count % len(keys)])
        count += 1
    print(json.dumps({"loop_cpu_us_per_op": (time.process_time() - cpu) * 1e6 / count}), flush=True)
    os._exit(0)  # tikv-client's threads can abort Python's normal shutdown.


if __name__ == "__main__":
    main(*sys.argv[1:])
