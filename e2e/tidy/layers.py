"""Which folder of C++ may include which."""

import os

# Each part lists all its folders, one layer to a line and the lowest first.  A folder may include those of lower
# layers, but not the others of its own.  Folders joined by "+" count as one.  Every program may include all of
# "shared" and nothing of another program; e2e may include anything, and an example only the INSTALLED headers.
LAYERS = {
    "shared": """
        lib/base
        proto
        lib/env lib/tls protocol
        lib/env/posix lib/config lib/engine lib/log lib/metrics lib/raft lib/sim
        lib/encryption lib/engine/mem lib/http lib/raft/scripts
        lib/engine/rocks lib/objstore lib/raftlog lib/rpc
        lib/access lib/diagnostics lib/engine/conformance lib/pdchannel lib/rpc/client lib/rpc/sim
    """,
    "server": """
        server/codec server/pdclient server/coprocessor/types/tables
        server/port server/coprocessor/types
        server/admission server/tenants server/load server/raftstore server/coprocessor/codec server/coprocessor/expr
        server/raftstore/apply server/raftstore/router server/raftstore/snapshot server/storage/scheduler
        server/raftstore/peer server/raftstore/transport server/storage/mvcc server/coprocessor/exec
        server/raftstore/pipeline server/storage/locks server/storage/raw
        server/raftstore/shard server/storage/txn server/coprocessor/analyze
        server/raftstore/store server/storage/gc
        server/coprocessor server/importer server/resolved_ts
        server/backup server/cdc
        server/service
        server/config server/disk server/process
        server/metrics
        server/control
        server/node
    """,
    "pd": """
        pd/core pd/port
        pd/meta pd/recovery pd/schedule
        pd/meta/mvcc
        pd/meta/replica
        pd/meta/store
        pd/cluster
        pd/tso
        pd/gc pd/resource
        pd/service/etcd pd/service/grpc pd/service/http
        pd/service/tso pd/service/guard pd/dashboard
        pd/node
    """,
    "client": """
        client
        client/driver
        client/txn
        client/watch client/admin
        backup/port client/c client/rows
        backup/repository
        backup/cluster
        backup/settings
        backup/snapshot backup/restore
        backup/log backup/migration
        backup/standby
        client/ctl
        client/ctl/backup client/ctl/data
        client/ctl/main
    """,
    "operator": """
        operator/api
        operator/kube operator/pdapi
        operator/spec
        operator/reconcile
        operator/node
        operator/kubectl
    """,
    "examples": "examples/cpp",
}
INSTALLED = ("client/raw_client.h", "client/txn_client.h")
# Trees that only these others may include, whatever the layers allow.  The rest use the raftstore through server/port.
USERS = {
    "server/raftstore/": ("server/control/", "server/node/"),
    "server/coprocessor/": ("server/service/", "server/config/", "server/node/"),
    "server/storage/": tuple(
        f"server/{name}/"
        for name in ("backup", "cdc", "config", "control", "coprocessor", "importer", "metrics", "node", "resolved_ts", "service")
    ),
}
PLACE = {
    folder: (part, rank, unit)
    for part, text in LAYERS.items()
    for rank, line in enumerate(text.splitlines())
    for unit in line.split()
    for folder in unit.split("+")
}


def is_fixture(path: str) -> bool:
    """A `testing` folder has no layer: it may include any folder of its part, and only tests include it."""
    return os.path.dirname(path).endswith("/testing")


def part_of(path: str) -> str:
    top = path.split("/")[0]
    return {"lib": "shared", "proto": "shared", "protocol": "shared", "backup": "client"}.get(top, top)


def is_known(path: str) -> bool:
    return part_of(path) == "e2e" or is_fixture(path) or os.path.dirname(path) in PLACE


def objection(path: str, header: str) -> str | None:
    """Why the file must not include the header, if so."""
    mine, its = part_of(path), part_of(header)
    if mine == "e2e" or its not in (*LAYERS, "e2e"):
        return None
    if mine == "examples":
        return None if header in INSTALLED else f"examples must not include {header}, which is not installed"
    if its not in (mine, "shared"):
        return f"{path.split('/')[0]} must not include {its}"
    folder, other = os.path.dirname(path), os.path.dirname(header)
    for tree, users in USERS.items():
        if header.startswith(tree) and not path.startswith((tree, *users)):
            return f"{folder} must not include {tree}"
    if is_fixture(header) and not is_fixture(path) and not path.endswith("_test.cc"):
        return f"{folder} must not include {other}, which is for tests"
    if mine != its or folder not in PLACE or other not in PLACE:
        return None
    (_, rank, unit), (_, other_rank, other_unit) = PLACE[folder], PLACE[other]
    if unit != other_unit and other_rank >= rank:
        return f"{folder} must not include {other}, which is above or beside it"
    return None
