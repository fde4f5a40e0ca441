# S69, S70: transactions deadlock across regions, while the detector moves and leaders lose the locks in
# their memory.
name: deadlocks are detected and lost locks are noticed
options: {stores: 3, storm: 6s, region-split-size: 2KiB}
workloads:
  - {what: lock-storm, clients: 6, keys: 8, pause: 20ms, pessimistic: 1}
faults:
  - {what: transfer-leader, at: 4s, count: 4, stream: 1}
  - {what: kill, at: 6s, lasts: 500ms, whom: [leader], stream: 2}
at-least: {deadlocks: 10, pessimistic commits: 20}
