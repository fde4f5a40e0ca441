# A sleeping replica lost the only notice of its removal, and kept its keys.
seed: 9405952
options:
  stores: 7
  pd-members: 1
  replicas: 1
  schedulers: true
  merge-keys: 0
  rule-changes: 0
  two-sites: false
  tick: 95ms
  heartbeat-ticks: 1
  election-ticks: 11
  lease-share: 0.76
  region-split-size: 11KiB
  split-check-interval: 3s189ms
  log-gc-threshold: 7
  log-gc-count-limit: 117
  log-gc-interval: 381ms
  region-heartbeat-interval: 7s444ms
  store-heartbeat-interval: 4s262ms
  max-store-down: 30s
  entry-batch-size: 83B
  apply-batch-size: 781B
  shards: 2
  apply-workers: 2
  hibernate: true
  max-sleep: 1h
  max-uncommitted-size: 64MiB
  raft-log-segment-size: 526KiB
  raft-log-size-limit: 2GiB
  raft-log-cache-size: 13027B
  slow-snapshot-rate: 0KiB
  pd-keep-entries: 742
  tso-save-interval: 2s937ms
  lock-ttl: 1s
  max-lock-wait: 1s
  lock-wait-bound: 0s
  client-timeout: 10s
  batch-keys: 1024
  async-commit-window: 2s
  resolved-ts-interval: 400ms
  memory-locks: false
  gc-lifetime: 0s
  gc-interval: 10s
  policy: uniform
  network-delay: 27us
  network-jitter: 2ms95us
  network-tail: 0.0
  sync-time: 3ms562us
  clock-drift: 5e-05
  clock-offset: 10ms
  task-time: 17us
  preemptions: 0.04
  cache-misses: 0.04
  background-delay: 3s659ms
  buggify: false
  rehearsals: false
  warm-up: 7s180ms
  storm: 29s794ms
  beyond-tolerance: false
  disaster: none
workloads:
  - {what: register, clients: 1, keys: 66, ops-per-key: 84, value-bytes: 21, pause: 56ms, max-ops: 254, puts: 0.38, deletes: 0.09, swaps: 0.08}
  - {what: set, clients: 6, keys: 1, ops-per-key: 138, value-bytes: 1017, max-ops: 697, puts: 0.52, deletes: 0.0, swaps: 0.0}
  - {what: counter, clients: 5, keys: 25, ops-per-key: 65, value-bytes: 27, pause: 135ms, max-ops: 1, puts: 0.54, deletes: 0.08, swaps: 0.12}
  - {what: scan, keys: 1, ops-per-key: 255, value-bytes: 10, max-ops: 2122, puts: 0.49, deletes: 0.07, swaps: 0.0}
faults:
  - {what: bridge, at: 7s759ms, lasts: 4s141ms, whom: [store-7, store-5, pd-1, store-1, store-6, store-4, store-3, store-2], stream: 8000}
  - {what: drop, at: 12s642ms, lasts: 18s, rate: 0.28, stream: 1001}
  - {what: drop, at: 14s255ms, lasts: 4s209ms, rate: 0.22, stream: 1000}
  - {what: clock-ahead, at: 22s487ms, lasts: 8s, whom: [store-6], amount: 2s701ms, stream: 19000}
  - {what: move-replica, at: 22s919ms, stream: 24000}
  - {what: resign-pd, at: 22s932ms, stream: 21002}
  - {what: resign-pd, at: 24s528ms, stream: 21003}
