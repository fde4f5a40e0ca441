name: CI
on:
  push: {branches: [main]}
  pull_request:
permissions: {contents: read}
concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: buildpack-deps:bookworm
      options: --init --privileged --cgroupns=host --volume /tmp  # Tests mount disks and make network namespaces.
    steps:
      - uses: actions/checkout@v4
        with: {fetch-depth: 0, persist-credentials: false}  # Upgrade tests build earlier releases.
      - uses: ./.github/actions/set-up
      - run: .ci/run
      - uses: actions/upload-artifact@v4
        if: failure()
        with: {name: test-logs, path: build/test-logs}
