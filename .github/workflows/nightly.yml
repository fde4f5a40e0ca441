# The simulator finds bugs only on seeds that it has not run before.
name: Nightly
on:
  schedule: [{cron: "17 2 * * *"}]
  workflow_dispatch:
permissions: {contents: read}
jobs:
  fresh-seeds:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    container:
      image: buildpack-deps:bookworm
      options: --init --privileged --cgroupns=host --volume /tmp  # Tests mount disks and make network namespaces.
    steps:
      - uses: actions/checkout@v4
        with: {fetch-depth: 0, persist-credentials: false}  # Upgrade tests build earlier releases.
      - uses: ./.github/actions/set-up
      - run: make sim MINUTES=120
      - run: make sim MINUTES=30 ARGS=--disaster
        if: ${{ !cancelled() }}
      - run: make sim MINUTES=30 ARGS=--drill
        if: ${{ !cancelled() }}

  # CI's machines are too busy for the limits on latency, such as one second for a request during a planned stop.
  latency:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: buildpack-deps:bookworm
      options: --init --privileged --cgroupns=host --volume /tmp
    steps:
      - uses: actions/checkout@v4
        with: {persist-credentials: false}
      - uses: ./.github/actions/set-up
      - run: make test-long PARTS=latency
