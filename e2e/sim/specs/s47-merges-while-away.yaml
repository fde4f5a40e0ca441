name: one of five stores is cut off during merges, and returns after the logs have moved on
options: {stores: 5, replicas: 5, region-split-size: 2KiB, log-gc-threshold: 3, log-gc-count-limit: 5, log-gc-interval: 200ms, network-delay: 5ms, storm: 45s}
workloads:
  - {what: register, clients: 6, keys: 100, value-bytes: 200, pause: 30ms, any-replica: 0.3}
faults:
  - {what: merge, at: 5s, count: 6}
  - {what: cut, at: 5020ms, lasts: 4s, whom: [store-1]}
  - {what: merge, at: 12s, count: 6}
  - {what: cut, at: 12030ms, lasts: 4s, whom: [store-2]}
  - {what: merge, at: 19s, count: 6}
  - {what: cut, at: 19040ms, lasts: 4s, whom: [store-3]}
  - {what: merge, at: 26s, count: 6}
  - {what: cut, at: 26050ms, lasts: 4s, whom: [store-4]}
  - {what: merge, at: 33s, count: 6}
  - {what: cut, at: 33060ms, lasts: 4s, whom: [store-5]}
  - {what: merge, at: 40s, count: 6}
  - {what: cut, at: 40070ms, lasts: 4s, whom: [store-1]}
at-least: {merges: 3, "merge: is rolled back": 1, "merge: a target passes its merge by a snapshot": 1}
