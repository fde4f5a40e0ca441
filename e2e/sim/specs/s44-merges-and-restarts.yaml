name: power fails and leaders change at each step of merges
options: {stores: 3, shards: 2, apply-workers: 2, region-split-size: 2KiB, storm: 32s, rehearsals: true}
workloads:
  - {what: register, clients: 4, keys: 100, value-bytes: 200, pause: 30ms, any-replica: 0.3}
  - {what: scan, clients: 2, pause: 50ms}
faults:
  - {what: merge, at: 5s, count: 4}
  - {what: power-cut, at: 5004ms, lasts: 300ms, whom: [store-1, store-2, store-3]}
  - {what: merge, at: 9s, count: 4}
  - {what: power-cut, at: 9007ms, lasts: 300ms, whom: [leader]}
  - {what: merge, at: 13s, count: 4}
  - {what: power-cut, at: 13010ms, lasts: 300ms, whom: [store-1, store-2, store-3]}
  - {what: merge, at: 17s, count: 4}
  - {what: power-cut, at: 17013ms, lasts: 300ms, whom: [leader]}
  - {what: merge, at: 21s, count: 4}
  - {what: power-cut, at: 21016ms, lasts: 300ms, whom: [store-1, store-2, store-3]}
  - {what: merge, at: 25s, count: 4}
  - {what: power-cut, at: 25019ms, lasts: 300ms, whom: [leader]}
  - {what: merge, at: 29s, count: 4}
  - {what: power-cut, at: 29022ms, lasts: 300ms, whom: [store-1, store-2, store-3]}
at-least: {merges: 3, "merge: a store starts in the middle of one": 3}
