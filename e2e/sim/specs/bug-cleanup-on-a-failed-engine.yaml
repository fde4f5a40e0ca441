# A full disk failed the engine while a store deleted its last replica.  The store stayed up, and retried for ever.
seed: 710201833
options:
  stores: 4
  pd-members: 5
  replicas: 3
  schedulers: true
  merge-keys: 0
  rule-changes: 0
  two-sites: false
  tick: 11ms
  heartbeat-ticks: 1
  election-ticks: 9
  lease-share: 0.79
  mixed-timing: true
  catch-up-budget: 7KiB
  check-interval: 0s
  region-split-size: 52KiB
  split-check-interval: 1s203ms
  log-gc-threshold: 7
  log-gc-count-limit: 12
  log-gc-interval: 207ms
  region-heartbeat-interval: 555ms
  store-heartbeat-interval: 1s531ms
  max-store-down: 30s
  entry-batch-size: 235B
  apply-batch-size: 4214B
  shards: 2
  apply-workers: 2
  hibernate: true
  max-sleep: 1h
  max-uncommitted-size: 64MiB
  raft-log-segment-size: 71KiB
  raft-log-size-limit: 213KiB
  raft-log-cache-size: 322B
  slow-snapshot-rate: 0KiB
  pd-keep-entries: 30
  tso-save-interval: 1s261ms
  lock-ttl: 1s126ms
  max-lock-wait: 167ms
  lock-wait-bound: 0s
  client-timeout: 5s23ms
  batch-keys: 1
  async-commit-window: 1s734ms
  resolved-ts-interval: 189ms
  watch: false
  imports: false
  careless: true
  access-control: false
  patrol-interval: 140ms
  memory-locks: true
  gc-lifetime: 8s865ms
  gc-interval: 674ms
  policy: uniform
  network-delay: 39us
  network-jitter: 2ms200us
  network-tail: 0.0
  sync-time: 2ms200us
  clock-drift: 0.0005
  clock-offset: 10ms
  task-time: 0s
  preemptions: 0.13
  cache-misses: 0.08
  background-delay: 0s
  buggify: false
  rehearsals: true
  warm-up: 3s396ms
  storm: 11s400ms
  beyond-tolerance: false
  disaster: none
workloads:
  - {what: list-append, clients: 2, keys: 69, ops-per-key: 10, value-bytes: 8, pause: 65ms, bursts: true, max-ops: 1, pessimistic: 0.94, async-commits: 0.13, one-phase: 0.21, pipelined: 0.15, mishaps: 0.07}
  - {what: lock-storm, clients: 3, keys: 6, ops-per-key: 110, value-bytes: 332, pause: 211ms, bursts: true, max-ops: 46, pessimistic: 0.9, async-commits: 0.42, one-phase: 0.0, pipelined: 0.26, past-reads: 0.41, mishaps: 0.12}
  - {what: mixed, clients: 9, keys: 25, ops-per-key: 146, value-bytes: 269, pause: 456ms, bursts: true, max-ops: 225, pessimistic: 0.4, async-commits: 0.43, one-phase: 0.14, pipelined: 0.29, past-reads: 0.24, mishaps: 0.2}
faults:
  - {what: sync-error, at: 3s410ms, lasts: 461ms, whom: [pd-5], stream: 14000}
  - {what: disk-full, at: 3s582ms, lasts: 990ms, whom: [pd-5], amount-bytes: 171KiB, stream: 12000}
  - {what: move-replica, at: 3s629ms, count: 8, stream: 800074}
  - {what: disk-full, at: 3s647ms, lasts: 468ms, whom: [store-3], amount-bytes: 113KiB, stream: 12003}
  - {what: disk-full, at: 4s786ms, lasts: 990ms, whom: [store-2], amount-bytes: 51KiB, stream: 12005}
  - {what: move-replica, at: 4s870ms, count: 8, stream: 800081}
  - {what: transfer-leader, at: 4s925ms, count: 4, stream: 700012}
  - {what: move-replica, at: 6s223ms, stream: 24000}
  - {what: clock-ahead, at: 6s319ms, lasts: 990ms, whom: [pd-leader], amount: 5h31m56s381ms, stream: 19011}
  - {what: merge, at: 6s420ms, count: 4, stream: 31007}
  - {what: transfer-leader, at: 6s533ms, count: 4, stream: 22002}
  - {what: move-replica, at: 6s547ms, count: 8, stream: 800077}
  - {what: move-replica, at: 6s765ms, count: 8, stream: 800080}
  - {what: move-replica, at: 7s348ms, count: 8, stream: 800078}
  - {what: merge, at: 7s662ms, stream: 31000}
  - {what: clock-ahead, at: 7s945ms, lasts: 990ms, whom: [store-1, store-4], amount: 1h58m9s110ms, stream: 19010}
  - {what: merge, at: 8s5ms, count: 3, stream: 31003}
  - {what: clock-ahead, at: 8s211ms, lasts: 990ms, whom: [leader], amount: 7m34s576ms, stream: 19008}
  - {what: transfer-leader, at: 8s327ms, count: 3, stream: 22000}
  - {what: transfer-leader, at: 8s401ms, count: 4, stream: 700005}
  - {what: pause, at: 8s699ms, lasts: 990ms, whom: [pd-1, pd-2, pd-3, pd-4, pd-5], stream: 11000}
  - {what: merge, at: 8s795ms, count: 2, stream: 31005}
  - {what: clock-ahead, at: 9s201ms, lasts: 990ms, whom: [store-1, store-2, store-3, store-4], amount: 22s314ms, stream: 19000}
  - {what: cut, at: 9s586ms, lasts: 990ms, whom: [store-1, store-2, store-3, store-4], stream: 4000}
  - {what: clock-ahead, at: 9s614ms, lasts: 990ms, whom: [store-4], amount: 41s152ms, stream: 19002}
  - {what: drop, at: 9s647ms, lasts: 990ms, rate: 0.27, stream: 1000}
  - {what: clock-ahead, at: 9s961ms, lasts: 990ms, whom: [store-4], amount: 328ms, stream: 19005}
  - {what: cut, at: 10s31ms, lasts: 495ms, whom: [leader], others: [store-1, store-2, store-3], stream: 800067}
  - {what: clock-drift, at: 10s240ms, lasts: 990ms, whom: [store-1], rate: -0.0005, stream: 18001}
  - {what: move-replica, at: 10s790ms, count: 8, stream: 800075}
  - {what: ring, at: 11s323ms, lasts: 990ms, whom: [store-4, pd-5, store-3, store-1, pd-2, pd-3, store-2, pd-1, pd-4], stream: 7000}
  - {what: cut, at: 12s284ms, lasts: 496ms, whom: [store-1, store-2, store-3], others: [store-1, store-2, store-3, store-4, pd-1, pd-2, pd-3, pd-4, pd-5], stream: 4002}
  - {what: disk-full, at: 12s766ms, lasts: 990ms, whom: [store-1], amount-bytes: 7KiB, stream: 12004}
at-least:
  commits: 3
