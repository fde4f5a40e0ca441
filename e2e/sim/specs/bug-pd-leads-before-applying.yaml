# A PD member was elected while failed reads of its log had paused applying, and aborted.
name: PD serves only once it has applied its log
options: {stores: 3, pd-members: 1, storm: 140s, tso-save-interval: 300ms, pd-keep-entries: 150}
workloads:
  - {what: timestamps, clients: 2, pause: 20ms}
faults:
  - {what: disk-error, at: 2s, lasts: 138s, whom: [pd-1], rate: 0.2, reads-only: true, stream: 1}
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
  - {what: power-cut, at: 49s, lasts: 100ms, whom: [pd-1], stream: 17}
  - {what: power-cut, at: 52s, lasts: 100ms, whom: [pd-1], stream: 18}
  - {what: power-cut, at: 55s, lasts: 100ms, whom: [pd-1], stream: 19}
  - {what: power-cut, at: 58s, lasts: 100ms, whom: [pd-1], stream: 20}
  - {what: power-cut, at: 61s, lasts: 100ms, whom: [pd-1], stream: 21}
  - {what: power-cut, at: 64s, lasts: 100ms, whom: [pd-1], stream: 22}
  - {what: power-cut, at: 67s, lasts: 100ms, whom: [pd-1], stream: 23}
  - {what: power-cut, at: 70s, lasts: 100ms, whom: [pd-1], stream: 24}
  - {what: power-cut, at: 73s, lasts: 100ms, whom: [pd-1], stream: 25}
  - {what: power-cut, at: 76s, lasts: 100ms, whom: [pd-1], stream: 26}
  - {what: power-cut, at: 79s, lasts: 100ms, whom: [pd-1], stream: 27}
  - {what: power-cut, at: 82s, lasts: 100ms, whom: [pd-1], stream: 28}
  - {what: power-cut, at: 85s, lasts: 100ms, whom: [pd-1], stream: 29}
  - {what: power-cut, at: 88s, lasts: 100ms, whom: [pd-1], stream: 30}
  - {what: power-cut, at: 91s, lasts: 100ms, whom: [pd-1], stream: 31}
  - {what: power-cut, at: 94s, lasts: 100ms, whom: [pd-1], stream: 32}
  - {what: power-cut, at: 97s, lasts: 100ms, whom: [pd-1], stream: 33}
  - {what: power-cut, at: 100s, lasts: 100ms, whom: [pd-1], stream: 34}
  - {what: power-cut, at: 103s, lasts: 100ms, whom: [pd-1], stream: 35}
  - {what: power-cut, at: 106s, lasts: 100ms, whom: [pd-1], stream: 36}
  - {what: power-cut, at: 109s, lasts: 100ms, whom: [pd-1], stream: 37}
  - {what: power-cut, at: 112s, lasts: 100ms, whom: [pd-1], stream: 38}
  - {what: power-cut, at: 115s, lasts: 100ms, whom: [pd-1], stream: 39}
  - {what: power-cut, at: 118s, lasts: 100ms, whom: [pd-1], stream: 40}
  - {what: power-cut, at: 121s, lasts: 100ms, whom: [pd-1], stream: 41}
  - {what: power-cut, at: 124s, lasts: 100ms, whom: [pd-1], stream: 42}
  - {what: power-cut, at: 127s, lasts: 100ms, whom: [pd-1], stream: 43}
  - {what: power-cut, at: 130s, lasts: 100ms, whom: [pd-1], stream: 44}
  - {what: power-cut, at: 133s, lasts: 100ms, whom: [pd-1], stream: 45}
  - {what: power-cut, at: 136s, lasts: 100ms, whom: [pd-1], stream: 46}
at-least:
  "meta: a leader serves before it has applied its log": 1
