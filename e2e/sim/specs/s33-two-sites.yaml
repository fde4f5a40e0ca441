# S33: the DR site dies, and later is cut off from the other stores only. Two stores miss the return to sync.
name: dr-auto-sync falls back and catches up
options: {stores: 6, two-sites: true, storm: 60s, client-timeout: 3s, log-gc-threshold: 5, log-gc-count-limit: 20}
workloads:
  - {what: register, clients: 4, keys: 30, pause: 100ms}
faults:
  - {what: split, at: 2s, count: 4, stream: 1}
  - {what: power-cut, at: 10s, lasts: 8s, whom: [store-3, store-6], stream: 2}
  - {what: cut, at: 17s, lasts: 16s, whom: [store-2, store-4], others: [pd-1], stream: 3}
  - {what: cut, at: 35s, lasts: 8s, whom: [store-3, store-6], others: [store-1, store-2, store-4, store-5], stream: 4}
  - {what: kill, at: 41s, lasts: 1s, whom: [pd-leader], stream: 5}
  - {what: move-replica, at: 50s, count: 8, stream: 6}
  - {what: transfer-leader, at: 53s, count: 4, stream: 7}
  - {what: move-replica, at: 56s, count: 8, stream: 8}
at-least:
  answered: 300
  checks in sync: 50
  "dr: falls back to async": 2
  "dr: a store that does not hear from PD waits for both sites again": 1
  "store: a follower sends a snapshot within its zone": 1
