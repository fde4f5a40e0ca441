# A replica was removed between a commit and the feed's read of its old value, which was then sent as empty.
seed: 68127520
options:
  stores: 6
  rule-changes: 2
  tick: 20ms
  election-ticks: 6
  region-split-size: 64KiB
  split-check-interval: 200ms
  region-heartbeat-interval: 1s
  lock-ttl: 200ms
  max-lock-wait: 50ms
  client-timeout: 3s
  batch-keys: 1
  watch: true
  imports: true
  memory-locks: false
  policy: priorities
  clock-offset: 0s
  preemptions: 0.05
  warm-up: 500ms
workloads:
  - {what: list-append, keys: 30, value-bytes: 8, pause: 50ms, pessimistic: 0.0}
faults:
  - {what: transfer-leader, at: 738ms, stream: 8}
  - {what: cut, at: 2s, lasts: 1s548ms, whom: [store-3], stream: 19}
  - {what: power-cut, at: 7s, lasts: 1s44ms, whom: [store-3], stream: 20}
  - {what: move-replica, at: 7s1ms, count: 2, stream: 18}
  - {what: transfer-leader, at: 7s525ms, stream: 10}
  - {what: split, at: 9s180ms, count: 2, stream: 1}
  - {what: move-replica, at: 9s373ms, count: 2, stream: 16}
  - {what: split, at: 9s997ms, count: 2, stream: 2}
  - {what: transfer-leader, at: 10s830ms, stream: 12}
  - {what: cut, at: 12s, lasts: 675ms, whom: [store-3], stream: 21}
  - {what: move-replica, at: 13s60ms, stream: 14}
  - {what: transfer-leader, at: 13s346ms, stream: 9}
at-least:
  rule changes: 1
