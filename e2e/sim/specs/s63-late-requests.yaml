# S63, S64, S73: prewrites, commits and rollbacks lose their replies and arrive after their retries, while
# leaders change and clients die, stall or give up as client-go does.
name: late requests tear no transaction
options: {stores: 3, storm: 8s, lock-ttl: 100ms, batch-keys: 1, region-split-size: 8KiB, preemptions: 0.1, cache-misses: 0.1}
workloads:
  - {what: list-append, clients: 4, keys: 8, ops-per-key: 60, value-bytes: 300, pause: 60ms, mishaps: 0.15}
  - {what: bank, clients: 3, keys: 8, value-bytes: 300, pause: 60ms, mishaps: 0.15}
faults:
  - {what: late-requests, at: 3s, lasts: 8s, rate: 0.1, amount: 500ms, stream: 1}
  - {what: transfer-leader, at: 4s, count: 4, stream: 2}
  - {what: kill, at: 6s, lasts: 1s, whom: [leader], before-sync: 3, stream: 3}
  - {what: cut, at: 9s, lasts: 2s, whom: [leader], others: [store-1, store-2, store-3], stream: 4}
at-least: {two-phase commits: 20, async commits: 10, one-phase commits: 10, clients died: 5, undetermined: 1, rolled back by others: 1}
