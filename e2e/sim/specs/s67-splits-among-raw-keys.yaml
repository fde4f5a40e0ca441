# Raw keys fill small regions beside a few transactions, so the stores choose their split keys among raw ones.
# With this seed the careless client writes raw keys.
name: splits among raw keys leave boundaries that transactional clients can decode
seed: 6
options: {stores: 3, storm: 25s, careless: true, patrol-interval: 200ms, region-split-size: 4KiB}
workloads:
  - {what: bank, clients: 1, keys: 10, pause: 500ms}
at-least:
  careless raw keys: 10
