# S28, S30, S53, S54: replicas are removed from stores that do not hear of it, and come back elsewhere or there.
name: who was removed while it was away
seed: 52
options: {stores: 4, storm: 60s, max-store-down: 8s, region-heartbeat-interval: 1s, store-heartbeat-interval: 1s}
workloads:
  - {what: register, clients: 8, pause: 10ms, keys: 20}
  - {what: set, clients: 4, pause: 10ms}
faults:
  - {what: cut, at: 4s, lasts: 20s, whom: [store-1], stream: 1}
  - {what: move-replica, at: 26s, count: 4, stream: 2}
  - {what: kill, at: 28s, lasts: 15s, whom: [store-2], stream: 3}
  - {what: move-replica, at: 46s, count: 4, stream: 4}
  - {what: pause, at: 47s, lasts: 10s, whom: [store-3], stream: 5}
  # Too short for store-1 to ask PD: its replicas leave and come back before it knows.
  - {what: cut, at: 59s, lasts: 3s, whom: [store-1], others: [store-2, store-3, store-4], stream: 6}
  - {what: move-replica, at: 59100ms, count: 100, stream: 7}
  - {what: move-replica, at: 59700ms, count: 100, stream: 8}
  - {what: move-replica, at: 60300ms, count: 100, stream: 9}
  - {what: move-replica, at: 60900ms, count: 100, stream: 10}
at-least: {answered: 1000, "raft: restores a snapshot": 5, "store: a newer replica takes the place of one that was removed": 1}
