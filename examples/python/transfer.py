"""Moves 10 from alice to bob in one transaction, and prints their balances."""

import os
import random
import sys
import time

from tikv_client import Transaction, TransactionClient  # type: ignore[import-not-found]

MAX_ATTEMPTS = 20


def add(txn: Transaction, account: bytes, amount: int) -> int:
    """Adds `amount` to an account, and returns the new balance. A new account holds 100."""
    balance = int(txn.get(account) or b"100") + amount
    txn.put(account, b"%d" % balance)
    return balance


def is_conflict(error: Exception) -> bool:
    """Whether another transaction has written one of the keys, or still holds its lock."""
    # The client raises only plain exceptions, so their text must tell. Reads and commits word a lock differently.
    return any(text in str(error) for text in ("conflict: Some", "ResolveLockError", "Failed to resolve lock"))


def transfer(client: TransactionClient) -> tuple[int, int]:
    for _ in range(MAX_ATTEMPTS):
        txn = client.begin()
        try:
            balances = add(txn, b"alice", -10), add(txn, b"bob", 10)
            txn.commit()
            return balances
        except Exception as error:
            if not is_conflict(error):
                raise
        txn.rollback()
        print("conflict, retrying", file=sys.stderr)
        time.sleep(random.uniform(0, 0.1))
    raise RuntimeError("too many conflicts")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit("usage: transfer.py PD_ADDRESS")
    alice, bob = transfer(TransactionClient.connect([sys.argv[1]]))
    print(f"alice={alice} bob={bob}", flush=True)
    os._exit(0)  # The client's threads can abort Python's normal shutdown.
