# A careless client reads by its own clock, commits too early, borrows start timestamps, abandons locks and writes raw
# keys.  The other clients notice nothing, the watch keeps moving, and PD cleans up.
name: a careless client spoils only its own results
options: {stores: 4, storm: 30s, careless: true, watch: true, patrol-interval: 200ms, region-split-size: 8KiB}
workloads:
  - {what: bank, clients: 4, keys: 10, pause: 60ms, pessimistic: 0.5, async-commits: 0.3, one-phase: 0.3, mishaps: 0.05}
  - {what: list-append, clients: 4, keys: 10, pause: 60ms, pipelined: 0.1, stale-reads: 0.3}
faults:
  - {what: split, at: 4s, count: 2, stream: 1}
  - {what: transfer-leader, at: 8s, count: 4, stream: 2}
  - {what: kill, at: 14s, lasts: 2s, whom: [leader], stream: 3}
  - {what: kill, at: 22s, lasts: 2s, whom: [pd-leader], stream: 4}
at-least:
  commits: 100
  watched rows: 200
  borrowed start timestamps: 3
  early commits refused: 1
  outcomes claimed by start alone: 1
  "patrol: pushes a live transaction": 10
  "patrol: removes the locks of a transaction": 5
  "txn: a command asks PD about another client's timestamp": 10
