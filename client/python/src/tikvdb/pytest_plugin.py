"""Fixtures, which pytest finds once the package is installed. Clusters start when a test first asks."""

from collections.abc import Iterator

import pytest

import tikvdb
from tikvdb.testing import Cluster


@pytest.fixture(scope="session")
def tikv_cluster() -> Iterator[Cluster]:
    """A cluster for transactions, whose address is `tikv_cluster.pd`."""
    with Cluster() as cluster:
        yield cluster


@pytest.fixture
def tikv_client(tikv_cluster: Cluster) -> Iterator[tikvdb.Client]:
    """A client of that cluster, after all its keys were deleted."""
    with tikvdb.connect(tikv_cluster.pd) as client:
        start = b""
        while start := _delete_some(client, start):
            pass
        yield client


@tikvdb.transactional
def _delete_some(txn: tikvdb.Transaction, start: bytes) -> bytes:
    key = b""
    for key, _ in txn.scan(start, limit=10_000, keys_only=True):
        txn.delete(key)
    return key


@pytest.fixture(scope="session")
def tikv_raw_cluster() -> Iterator[Cluster]:
    """A cluster for raw keys, with TTLs."""
    with Cluster(store_config="storage.enable-ttl = true") as cluster:
        yield cluster


@pytest.fixture
def tikv_raw_client(tikv_raw_cluster: Cluster) -> Iterator[tikvdb.RawClient]:
    """A client of that cluster, after all its keys were deleted."""
    with tikvdb.connect_raw(tikv_raw_cluster.pd) as client:
        client.delete_range(b"", b"")
        yield client
