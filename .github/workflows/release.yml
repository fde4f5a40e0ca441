name: Release
on:
  push: {tags: ["v*"]}
permissions: {contents: read}
env:
  TAG: ${{ github.ref_name }}
  TIKV_WERROR: "ON"
jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    container:
      image: buildpack-deps:bookworm
      options: --init --privileged --cgroupns=host --volume /tmp  # Tests mount disks and make network namespaces.
    steps:
      - uses: actions/checkout@v4
        with: {fetch-depth: 0, persist-credentials: false}  # Upgrade tests build earlier releases.
      - uses: ./.github/actions/set-up
      - uses: azure/setup-helm@v4
      - run: make release
      - uses: actions/upload-artifact@v4
        with: {name: dist, path: build/dist}
      - uses: actions/upload-artifact@v4
        if: failure()
        with: {name: test-logs, path: build/test-logs}

  # It builds nothing, and is the only job that may write.
  publish:
    needs: build
    runs-on: ubuntu-24.04
    permissions: {contents: write}
    steps:
      - uses: actions/checkout@v4
        with: {persist-credentials: false}
      - uses: actions/download-artifact@v4
        with: {name: dist, path: build/dist}
      - run: cd build/dist && sha256sum --check SHA256SUMS
      - name: Push the images and charts
        if: vars.REGISTRY != ''
        env:
          REGISTRY: ${{ vars.REGISTRY }}
          REGISTRY_USER: ${{ vars.REGISTRY_USER }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
        run: |
          skopeo login --username "$REGISTRY_USER" --password-stdin "${REGISTRY%%/*}" <<<"$REGISTRY_PASSWORD"
          helm registry login --username "$REGISTRY_USER" --password-stdin "${REGISTRY%%/*}" <<<"$REGISTRY_PASSWORD"
          make push IMAGES=build/dist
      - run: gh release create "$TAG" --verify-tag --notes-file build/dist/NOTES.md build/dist/*
        env:
          GH_TOKEN: ${{ github.token }}
