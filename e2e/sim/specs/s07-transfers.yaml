# S7, S8, S9: leaders hand over again and again, to slow replicas too, while regions split and replicas move; orders arrive late and twice.
name: transfers race with everything
seed: 7
options: {stores: 4, storm: 40s, region-split-size: 4KiB}
workloads:
  - {what: register, clients: 16, pause: 5ms, keys: 20, any-replica: 0.3}
faults:
  - {what: reorder, at: 3s, lasts: 38s, rate: 0.25, amount: 1s, stream: 1}
  - {what: duplicate, at: 3s, lasts: 38s, rate: 0.25, stream: 2}
  - {what: transfer-leader, at: 4s, count: 4, stream: 3}
  - {what: transfer-leader, at: 4s200ms, count: 4, stream: 4}
  - {what: split, at: 5s, count: 4, stream: 17}
  - {what: slow-disk, at: 6s, lasts: 10s, whom: [store-2], amount: 300ms, stream: 5}
  - {what: transfer-leader, at: 8s, count: 4, stream: 6}
  - {what: split, at: 10s, count: 4, stream: 7}
  - {what: transfer-leader, at: 10s, count: 4, stream: 8}
  - {what: split, at: 12s, count: 4, stream: 18}
  - {what: move-replica, at: 14s, count: 4, stream: 9}
  - {what: transfer-leader, at: 14s100ms, count: 4, stream: 10}
  - {what: transfer-leader, at: 18s, count: 4, stream: 11}
  - {what: cut, at: 18s200ms, lasts: 2s, whom: [leader], stream: 12}
  - {what: transfer-leader, at: 24s, count: 4, stream: 13}
  - {what: kill, at: 24s100ms, lasts: 1s, whom: [leader], stream: 14}
  - {what: transfer-leader, at: 30s, count: 4, stream: 15}
  - {what: transfer-leader, at: 35s, count: 4, stream: 16}
  - {what: transfer-leader, at: 36s, count: 4, stream: 19}
  - {what: transfer-leader, at: 37s, count: 4, stream: 20}
  - {what: transfer-leader, at: 38s, count: 4, stream: 21}
  - {what: transfer-leader, at: 39s, count: 4, stream: 22}
at-least: {answered: 1000, operators: 10, "raft: an old order to campaign": 1}
