# Access control is enforced, and the careless client is a tenant.  It gets at no key outside its grant while regions
# split, merge and move, and while stores restart with and without PD.
name: a tenant stays within its grant through faults
options: {stores: 4, storm: 25s, careless: true, access-control: true, watch: true, patrol-interval: 200ms,
          region-split-size: 8KiB, merge-keys: 20}
workloads:
  - {what: bank, clients: 4, keys: 10, pause: 40ms, pessimistic: 0.5, async-commits: 0.3}
faults:
  - {what: split, at: 4s, count: 2, stream: 1}
  - {what: transfer-leader, at: 7s, count: 4, stream: 2}
  - {what: kill, at: 12s, lasts: 2s, whom: [leader], stream: 3}
  - {what: kill, at: 13s, lasts: 3s, whom: [pd-leader], stream: 4}
at-least:
  commits: 100
  trespasses refused: 30
