# A leader that was cut off kept its long lease, while followers with shorter timeouts elected another.
name: reads are right when stores differ in their election timeouts
seed: 3
options: {stores: 3, election-ticks: 30, mixed-timing: true, storm: 45s}
workloads:
  - {what: register, clients: 8, pause: 50ms, keys: 4, puts: 0.1, swaps: 0.0}
faults:
  - {what: cut, at: 8s, lasts: 4s, whom: [leader], stream: 1}
  - {what: cut, at: 16s, lasts: 4s, whom: [leader], stream: 2}
  - {what: cut, at: 24s, lasts: 4s, whom: [leader], stream: 3}
  - {what: cut, at: 32s, lasts: 4s, whom: [leader], stream: 4}
  - {what: cut, at: 40s, lasts: 4s, whom: [leader], stream: 5}
at-least: {answered: 1000}
