# The order to split an empty region kept PD from repairing its raw boundary, so no client could write to it.
seed: 68127240
options:
  stores: 4
  tick: 20ms
  election-ticks: 6
  region-split-size: 4KiB
  split-check-interval: 50ms
  region-heartbeat-interval: 100ms
  slow-snapshot-rate: 6KiB
  max-lock-wait: 50ms
  client-timeout: 1s
  batch-keys: 1
  watch: true
  careless: true
  preemptions: 0.11
  warm-up: 500ms
  storm: 12s
workloads:
  - {what: list-append, clients: 3, keys: 30, value-bytes: 300, pause: 40ms, pessimistic: 0.0}
faults:
  - {what: split, at: 611ms, count: 4, stream: 108}
at-least:
  commits: 3
