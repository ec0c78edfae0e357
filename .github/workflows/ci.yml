name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  linux:
    name: .ci/run on Node ${{ matrix.node }}
    runs-on: ubuntu-latest
    timeout-minutes: 240
    strategy:
      fail-fast: false
      matrix:
        # --full chooses its own Nodes, so it runs once.
        node: ${{ fromJSON((github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && '[24]' || '[20, 24]') }}
    # .ci/run needs root on Debian. The tests make network namespaces and mounts, and wait for orphaned processes to disappear.
    container:
      image: node:${{ matrix.node }}-bookworm
      options: --privileged --init --shm-size 1g
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the tests build earlier releases
          persist-credentials: false
      - name: Let root use the runner's checkout
        run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: The gate, or all checks at night and on request
        run: .ci/run ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && '--full' || '' }}

  macos:
    name: npm test on macOS
    runs-on: macos-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - run: npm test

  windows:
    name: The client on Windows
    runs-on: windows-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
        with:
          path: synod
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - shell: bash
        run: |
          mkdir "my project" && cd "my project" && echo '{}' > package.json
          npm pack ../synod
          npm pack ../synod/packages/client
          npm install ./*.tgz
          cp ../synod/test/release/package/smoke.mjs .
          node smoke.mjs

  pins:
    name: Newer releases of the pinned clients
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: test/client/languages/go/go.mod
          cache: false
      - run: node scripts/newer-clients.js
