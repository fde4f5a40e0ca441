name: PD merges what was split, under pessimistic locks and commits whose timestamp the store picks
options: {stores: 4, shards: 2, merge-keys: 100000, region-split-size: 64MiB, region-heartbeat-interval: 1s, storm: 25s}
workloads:
  - {what: list-append, clients: 4, keys: 20, pause: 60ms, async-commits: 0.4, one-phase: 0.4}
  - {what: bank, clients: 3, keys: 20, pause: 60ms, pessimistic: 1}
faults:
  - {what: split, at: 3s, count: 4}
  - {what: move-replica, at: 3300ms, count: 2}
  - {what: split, at: 7s, count: 4}
  - {what: transfer-leader, at: 7300ms, count: 2}
  - {what: split, at: 11s, count: 4}
  - {what: move-replica, at: 11300ms, count: 2}
  - {what: split, at: 15s, count: 4}
  - {what: transfer-leader, at: 15300ms, count: 2}
  - {what: split, at: 19s, count: 4}
  - {what: move-replica, at: 19300ms, count: 2}
  - {what: split, at: 23s, count: 4}
  - {what: transfer-leader, at: 23300ms, count: 2}
at-least: {merges: 4, commits: 200}
