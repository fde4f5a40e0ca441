# S74: PD collects garbage a second behind the writers. Reads of the past and the transactions of a paused
# client fall below the safe point, and get an error or the right answer.
name: garbage collection under readers
options: {stores: 3, storm: 10s, gc-lifetime: 1s, gc-interval: 500ms, region-split-size: 4KiB}
workloads:
  - {what: bank, clients: 3, keys: 10, value-bytes: 300, pause: 80ms, past-reads: 0.7, mishaps: 0.05}
  - {what: mixed, clients: 3, keys: 20, value-bytes: 300, pause: 80ms, past-reads: 0.7, mishaps: 0.05}
faults:
  - {what: late-requests, at: 3s, lasts: 10s, rate: 0.05, amount: 4s, stream: 1}
  - {what: pause, at: 4s, lasts: 4s, whom: [client-1], stream: 2}
  - {what: transfer-leader, at: 7s, count: 4, stream: 3}
  - {what: kill, at: 10s, lasts: 500ms, whom: [leader], stream: 4}
at-least: {versions collected: 100, past reads: 20, too old: 3}
