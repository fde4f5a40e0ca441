name: Set up
description: Installs what make does not install by itself, and restores the build caches.
runs:
  using: composite
  steps:
    - uses: mamba-org/setup-micromamba@v2
      with: {init-shell: none}
    - run: |
        e2e/setup/install-compiler
        ln -s "$(e2e/setup/conda-program maven mvn maven)" /usr/local/bin
      shell: bash
    - uses: actions/setup-python@v6
      with: {python-version-file: .python-version}
    - uses: actions/setup-node@v5
      with: {node-version: 26}
    - uses: actions/setup-java@v5
      with: {distribution: temurin, java-version: 25}
    - uses: actions/cache@v4
      with:
        path: |
          ~/.cache/ccache
          ~/.cache/tikv-cpp
        key: ${{ github.workflow }}-${{ github.run_id }}
        restore-keys: ${{ github.workflow }}-
    # The runner's user owns the checkout, and the container runs as root.
    - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      shell: bash
