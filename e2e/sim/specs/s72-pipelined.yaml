# S72: flushes of one key arrive out of order, readers push the transaction, and its client dies.
name: pipelined transactions survive late flushes
options: {stores: 3, storm: 5s, lock-ttl: 100ms, region-split-size: 4KiB}
workloads:
  - {what: list-append, clients: 3, keys: 6, ops-per-key: 40, value-bytes: 300, pause: 40ms, pessimistic: 0, pipelined: 0.8, mishaps: 0.1}
faults:
  - {what: late-requests, at: 2s, lasts: 6s, rate: 0.15, amount: 50ms, stream: 1}
  - {what: transfer-leader, at: 5s, count: 4, stream: 2}
at-least: {pipelined commits: 30, flushes: 100, clients died: 2}
