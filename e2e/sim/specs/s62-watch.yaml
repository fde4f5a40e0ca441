# A watcher gets every committed row once and in order, while leaders change, regions split, merge and move, a replica
# falls behind, clients die with their locks, keys are imported and garbage is collected.
name: a watch is complete and in order
options: {stores: 4, storm: 20s, watch: true, imports: true, gc-lifetime: 4s, gc-interval: 1s, region-split-size: 16KiB, log-gc-threshold: 5, log-gc-count-limit: 20}
workloads:
  - {what: bank, clients: 4, keys: 10, pause: 60ms, pessimistic: 0.5, async-commits: 0.3, one-phase: 0.3, mishaps: 0.02}
  - {what: mixed, clients: 4, keys: 20, value-bytes: 300, pause: 60ms, pipelined: 0.1}
faults:
  - {what: split, at: 4s, count: 2, stream: 1}
  - {what: transfer-leader, at: 5s, count: 4, stream: 2}
  - {what: cut, at: 7s, lasts: 3s, whom: [store-1], others: [store-2, store-3, store-4], stream: 3}
  - {what: move-replica, at: 11s, count: 4, stream: 4}
  - {what: merge, at: 16s, count: 2, stream: 6}
  - {what: kill, at: 18s, lasts: 2s, whom: [leader], stream: 7}
at-least: {commits: 100, watched rows: 200, watched imported keys: 10}
