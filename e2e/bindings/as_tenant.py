"""as_tenant.py PD CA CERT KEY KEYSPACE: writes, reads and watches, and prints "ok" or an error's type for each API."""

import sys

import tikvdb

pd, ca, cert, key, keyspace = sys.argv[1:]
options = {"ca": ca, "cert": cert or None, "key": key or None, "keyspace": keyspace, "connect_timeout": 3}
value = bytes(range(256)) * 8192


def transactions():
    with tikvdb.connect(pd, **options) as db, db.watch() as watch:
        db.run(lambda txn: txn.put("k", value))
        assert next(event for event in watch if event.rows).rows[0].value == value
        assert dict(db.snapshot().scan()) == {b"k": value}


def raw_keys():
    with tikvdb.connect_raw(pd, **options) as raw:
        raw.put("k", value)
        assert dict(raw.scan()) == {b"k": value}


for api in (transactions, raw_keys):
    try:
        api()
        print("ok")
    except tikvdb.Error as error:
        print(type(error).__name__)
        print(error, file=sys.stderr)
