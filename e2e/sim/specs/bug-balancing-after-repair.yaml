# After a store has left, PD still balances hundreds of leaders when all replicas are back.  Then it rests.
seed: 710201474
options:
  stores: 5
  pd-members: 3
  replicas: 3
  schedulers: true
  merge-keys: 0
  rule-changes: 0
  two-sites: false
  tick: 638ms
  heartbeat-ticks: 2
  election-ticks: 10
  lease-share: 0.86
  mixed-timing: true
  catch-up-budget: 26KiB
  check-interval: 0s
  region-split-size: 1KiB
  split-check-interval: 3s26ms
  log-gc-threshold: 114
  log-gc-count-limit: 116
  log-gc-interval: 591ms
  region-heartbeat-interval: 1s46ms
  store-heartbeat-interval: 1s441ms
  max-store-down: 30s
  entry-batch-size: 252684B
  apply-batch-size: 1204B
  shards: 1
  apply-workers: 1
  hibernate: false
  max-sleep: 17s172ms
  max-uncommitted-size: 64MiB
  raft-log-segment-size: 401KiB
  raft-log-size-limit: 2GiB
  raft-log-cache-size: 1904B
  slow-snapshot-rate: 0KiB
  pd-keep-entries: 5
  tso-save-interval: 2s910ms
  lock-ttl: 1s
  max-lock-wait: 1s
  lock-wait-bound: 0s
  client-timeout: 10s
  batch-keys: 1024
  async-commit-window: 2s
  resolved-ts-interval: 400ms
  watch: false
  imports: false
  careless: false
  access-control: false
  patrol-interval: 1s
  memory-locks: false
  gc-lifetime: 0s
  gc-interval: 10s
  policy: uniform
  network-delay: 173us
  network-jitter: 746us
  network-tail: 0.0
  sync-time: 396us
  clock-drift: 5e-05
  clock-offset: 0s
  task-time: 0s
  preemptions: 0.17
  cache-misses: 0.03
  background-delay: 0s
  buggify: false
  rehearsals: false
  warm-up: 28s520ms
  storm: 1m3s800ms
  beyond-tolerance: false
  disaster: none
workloads:
  - {what: register, clients: 3, keys: 1, ops-per-key: 63, value-bytes: 363, max-ops: 6509, puts: 0.0, deletes: 0.08, swaps: 0.23, any-replica: 0.49}
  - {what: scan, clients: 2, keys: 1, ops-per-key: 92, value-bytes: 303, pause: 10ms, max-ops: 6816, puts: 0.0, deletes: 0.07, swaps: 0.21}
  - {what: safe-points, clients: 1, keys: 1, pause: 200ms}
faults:
  - {what: remove-store, at: 1m5s, whom: [store-4], stream: 26000}
  - {what: drop, at: 1m10s, lasts: 10s, rate: 0.1, stream: 1001}
