# S68: snapshot isolation allows write skew. The second workload locks what it reads, and must have none.
name: write skew appears without locks and not with them
options: {stores: 3, warm-up: 1s, storm: 1s}
workloads:
  - {what: write-skew, clients: 3, pause: 50ms, bursts: true}
  - {what: write-skew, clients: 3, pause: 50ms, bursts: true, locking-reads: true}
at-least: {write skews: 10, write conflicts: 10}
