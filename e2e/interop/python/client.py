"""The Python client, unmodified, against a cluster; ../clients_test.go runs it.

client.py raw|raw-prefix|raw-too-large|raw-calls|txn-calls PD_ADDRESS v1
client.py transactions PD_ADDRESS v1 optimistic|pessimistic PREFIX
"""

import os
import sys
import traceback
from collections.abc import Callable
from functools import partial

from tikv_client import RawClient, Transaction, TransactionClient

KEY_COUNT = 64
ROUNDS = 4

Pairs = list[tuple[bytes, bytes]]


def expect(what: str, got: object, want: object) -> None:
    if got != want:
        raise AssertionError(f"{what}: got {got!r}, want {want!r}")


def raw_prefix(client: RawClient) -> None:
    pairs = [(b"python/%03d" % n, b"value %d" % n) for n in range(300)]
    keys = [key for key, _ in pairs]
    client.batch_put(dict(pairs))
    expect("batch get", sorted(client.batch_get(keys)), pairs)
    expect("scan", client.scan(keys[100], keys[200], 1000), pairs[100:200])
    client.delete(keys[0])
    expect("deleted key", client.get(keys[0]), None)
    client.delete_range(keys[2], keys[299])
    expect("after range delete", client.scan(b"python/", b"python0", 1000), [pairs[1], pairs[299]])


def raw(client: RawClient) -> None:
    raw_prefix(client)
    keys = [b"y1", b"y2", b"z1", b"\xff\xff"]
    client.batch_put(dict.fromkeys(keys, b"python"))
    client.delete_range(keys[1])
    expect("after range delete without an end", client.batch_get(keys), [(b"y1", b"python")])


def raw_too_large(client: RawClient) -> None:
    keys = [b"large/%02d" % n for n in range(45)]
    for key in keys:
        client.put(key, bytes(1_000_000))
    for read in (partial(client.scan, b"large/", b"large0", 100), partial(client.batch_get, keys)):
        answer = outcome(lambda read=read: len(read()))
        expect(f"the store's refusal in {answer!r}", "ask for fewer pairs" in answer, True)
    expect("smaller scan", [key for key, _ in client.scan(b"large/", b"large0", 2)], keys[:2])


def outcome(action: Callable[[], int]) -> str:
    try:
        return f"ok {action()}"
    except Exception as error:  # noqa: BLE001
        return f"error {error!r}"


def call(client: RawClient | Transaction, verb: bytes, key: bytes, end: bytes = b"") -> int:
    if verb == b"get":
        return int(client.get(key) is not None)
    if verb == b"batch-get":
        return len(client.batch_get([key]))
    if verb == b"scan":
        return len(client.scan(key, end, 10_000))
    expect("verb", verb, b"put")
    client.put(key, b"python")
    return 1


def call_in_transaction(client: TransactionClient, *words: bytes) -> int:
    txn = client.begin()
    try:
        count = call(txn, *words)
    except Exception:
        txn.rollback()  # The client panics when an open transaction is dropped.
        raise
    txn.commit()
    return count


def answer_calls(handler: Callable[..., int]) -> None:
    """The dialogue that ../refusals_test.go describes."""
    for line in sys.stdin.buffer:
        print(outcome(partial(handler, *line.split())), flush=True)


def request_split() -> None:
    """Waits for the previous split and asks for the next, which then races with the caller."""
    sys.stdin.readline()
    print("split", flush=True)


class Workload:
    """The workload that ../workload_test.go describes. No failed call is repeated."""

    def __init__(self, client: TransactionClient, mode: str, prefix: bytes) -> None:
        self.client = client
        self.pessimistic = {"optimistic": False, "pessimistic": True}[mode]
        self.prefix = prefix
        self.keys = [b"%s%03d" % (prefix, n) for n in range(KEY_COUNT)]

    def contents(self, number: int) -> Pairs:
        """What the keys hold after that round; round 0 is the empty start."""
        pairs = []
        for n, key in enumerate(self.keys):
            if number > 0 and (n + number) % 7 != 0:
                unit = b"%s@%d;" % (key, number)
                pairs.append((key, unit if n % 4 == 0 else unit * (1000 // len(unit))))
        return pairs

    def round(self, number: int) -> None:
        before = self.client.current_timestamp()
        rival = self.client.begin()

        request_split()
        txn = self.client.begin(pessimistic=self.pessimistic)
        read = txn.batch_get_for_update if self.pessimistic else txn.batch_get
        expect(f"read in round {number}", sorted(read(self.keys)), self.contents(number - 1))
        values = dict(self.contents(number))
        for key in self.keys:
            if key in values:
                txn.put(key, values[key])
            else:
                txn.delete(key)
        request_split()
        txn.commit()

        request_split()
        self.lose_conflict(rival)
        self.check(self.client.current_timestamp(), number)
        self.check(before, number - 1)

    def lose_conflict(self, rival: Transaction) -> None:
        """`rival` began before the latest commit, so it must not overwrite that."""
        for key in self.keys:
            rival.put(key, b"too late")
        try:
            rival.commit()
        except Exception as error:  # The client raises no more specific type.
            if "conflict: Some" not in str(error):
                raise
            rival.rollback()
        else:
            raise AssertionError("a conflicting transaction was committed")

    def check(self, timestamp: int, number: int) -> None:
        """Checks that every kind of read at `timestamp` sees the outcome of that round."""
        want = self.contents(number)
        # A snapshot caches what it has read, so each read gets a new one.
        batch, scan, point = (self.client.snapshot(timestamp, False) for _ in range(3))
        expect(f"batch get of round {number}", sorted(batch.batch_get(self.keys)), want)
        expect(f"scan of round {number}", scan.scan(self.prefix, self.prefix + b"~", 1000), want)
        for key, value in want[::9]:
            expect(f"get of round {number}", point.get(key), value)


def main(test: str, pd: str, api: str, *args: str) -> None:
    expect("API version", api, "v1")
    if test == "transactions":
        mode, prefix = args
        workload = Workload(TransactionClient.connect([pd]), mode, prefix.encode())
        for number in range(1, ROUNDS + 1):
            workload.round(number)
    elif test == "txn-calls":
        answer_calls(partial(call_in_transaction, TransactionClient.connect([pd])))
    elif test == "raw-calls":
        answer_calls(partial(call, RawClient.connect([pd])))
    else:
        tests = {"raw": raw, "raw-prefix": raw_prefix, "raw-too-large": raw_too_large}
        tests[test](RawClient.connect([pd]))


if __name__ == "__main__":
    # os._exit, because the client's threads can abort the interpreter's normal shutdown.
    try:
        main(*sys.argv[1:])
    except Exception:  # noqa: BLE001
        traceback.print_exc()
        os._exit(1)
    os._exit(0)
