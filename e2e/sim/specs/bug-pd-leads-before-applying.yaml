# A PD member was elected while failed reads of its log had paused applying, and aborted.
name: PD serves only once it has applied its log
options: {stores: 3, pd-members: 1, storm: 50s, tso-save-interval: 300ms, pd-keep-entries: 150}
workloads:
  - {what: timestamps, clients: 2, pause: 20ms}
faults:
  - {what: disk-error, at: 2s, lasts: 48s, whom: [pd-1], rate: 0.1, reads-only: true, stream: 1}
  - {what: power-cut, at: 4s, lasts: 100ms, whom: [pd-1], stream: 2}
  - {what: power-cut, at: 7s, lasts: 100ms, whom: [pd-1], stream: 3}
  - {what: power-cut, at: 10s, lasts: 100ms, whom: [pd-1], stream: 4}
  - {what: power-cut, at: 13s, lasts: 100ms, whom: [pd-1], stream: 5}
  - {what: power-cut, at: 16s, lasts: 100ms, whom: [pd-1], stream: 6}
  - {what: power-cut, at: 19s, lasts: 100ms, whom: [pd-1], stream: 7}
  - {what: power-cut, at: 22s, lasts: 100ms, whom: [pd-1], stream: 8}
  - {what: power-cut, at: 25s, lasts: 100ms, whom: [pd-1], stream: 9}
  - {what: power-cut, at: 28s, lasts: 100ms, whom: [pd-1], stream: 10}
  - {what: power-cut, at: 31s, lasts: 100ms, whom: [pd-1], stream: 11}
  - {what: power-cut, at: 34s, lasts: 100ms, whom: [pd-1], stream: 12}
  - {what: power-cut, at: 37s, lasts: 100ms, whom: [pd-1], stream: 13}
  - {what: power-cut, at: 40s, lasts: 100ms, whom: [pd-1], stream: 14}
  - {what: power-cut, at: 43s, lasts: 100ms, whom: [pd-1], stream: 15}
  - {what: power-cut, at: 46s, lasts: 100ms, whom: [pd-1], stream: 16}
at-least:
  "meta: a leader serves before it has applied its log": 1
