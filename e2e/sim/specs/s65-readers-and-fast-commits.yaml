# S65, S66: stores pick commit timestamps while readers overtake the writes, on old leaders and new ones.
name: async and one-phase commits stay above reads
options: {stores: 3, storm: 5s, region-split-size: 4KiB, sync-time: 2ms, task-time: 200us, preemptions: 0.2, cache-misses: 0.2}
workloads:
  - {what: long-fork, clients: 4, pause: 60ms, bursts: true, async-commits: 0.5, one-phase: 0.5}
  - {what: mixed, clients: 4, keys: 10, pause: 60ms, bursts: true, async-commits: 0.5, one-phase: 0.5}
faults:
  - {what: engine-stall, at: 3s, lasts: 5s, whom: [store-1], rate: 0.05, amount: 100ms, stream: 1}
  - {what: transfer-leader, at: 4s, count: 4, stream: 2}
  - {what: transfer-leader, at: 5s, count: 4, stream: 3}
  - {what: transfer-leader, at: 6s, count: 4, stream: 4}
at-least: {async commits: 50, one-phase commits: 50, forward scans: 10, reverse scans: 10, duplicate inserts: 1}
