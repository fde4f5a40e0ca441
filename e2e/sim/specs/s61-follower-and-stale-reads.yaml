# S58, S61: transactions read from any replica, and stale snapshots lie on both sides of the safe timestamp,
# while leaders change, regions split, merge and move, a follower lags and garbage is collected.
name: follower and stale reads see their snapshot
options: {stores: 4, storm: 20s, gc-lifetime: 4s, gc-interval: 1s, region-split-size: 16KiB, log-gc-threshold: 5, log-gc-count-limit: 20}
workloads:
  - {what: bank, clients: 4, keys: 10, pause: 60ms, any-replica: 0.8, stale-reads: 0.6, past-reads: 0.2, mishaps: 0.02}
  - {what: mixed, clients: 4, keys: 20, value-bytes: 300, pause: 60ms, any-replica: 0.8, stale-reads: 0.6, past-reads: 0.2, pipelined: 0.1}
faults:
  - {what: split, at: 4s, count: 2, stream: 1}
  - {what: transfer-leader, at: 5s, count: 4, stream: 2}
  - {what: cut, at: 7s, lasts: 3s, whom: [store-1], others: [store-2, store-3, store-4], stream: 3}
  - {what: move-replica, at: 11s, count: 4, stream: 4}
  - {what: slow-disk, at: 12s, lasts: 3s, whom: [store-2], amount: 300ms, stream: 5}
  - {what: merge, at: 16s, count: 2, stream: 6}
  - {what: kill, at: 18s, lasts: 2s, whom: [leader], stream: 7}
  - {what: transfer-leader, at: 21s, count: 4, stream: 8}
at-least: {commits: 100, follower reads: 200, stale reads: 50, stale reads not ready: 20, locks met on followers: 1, "client: a read falls back to the leader": 20}
