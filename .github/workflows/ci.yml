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
    name: .ci/run
    runs-on: ubuntu-latest
    timeout-minutes: 240
    env:
      FULL: ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && '--full' || '' }}
    # .ci/run needs root on Debian. The tests make network namespaces and mounts, and wait for orphaned processes to disappear.
    container:
      image: node:26-bookworm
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
      - if: env.FULL
        uses: actions/setup-go@v6
        with:
          go-version-file: test/client/languages/go/go.mod
          cache: false
      - name: Python, Java, Maven and GCC
        if: env.FULL
        run: |
          micromamba create -y -q -p /opt/languages -c conda-forge "python=$(cat test/client/languages/python/.python-version)" pip openjdk=25
          micromamba create -y -q -p /opt/gcc -c conda-forge gcc=16
          curl -fsS https://archive.apache.org/dist/maven/maven-3/3.10.3/binaries/apache-maven-3.10.3-bin.tar.gz | tar -xz -C /opt
          ln -s /opt/apache-maven-3.10.3/bin/mvn /opt/languages/bin/java /opt/languages/bin/javac /opt/languages/bin/python3 /usr/local/bin
          # With Debian's headers and libraries.
          printf '#!/bin/sh\nexec /opt/gcc/bin/gcc --sysroot=/ "$@"\n' | tee /usr/local/bin/cc > /usr/local/bin/gcc
          chmod +x /usr/local/bin/cc /usr/local/bin/gcc
      - name: The gate, or all checks at night and on request
        run: .ci/run ${{ env.FULL }}

  clone:
    name: npm test on ${{ matrix.system }}
    runs-on: ${{ matrix.system }}
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        system: [macos-latest, ubuntu-latest]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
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
          node-version: 26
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
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: actions/setup-python@v6
        with:
          python-version-file: test/client/languages/python/.python-version
      - run: node scripts/newer-clients.js
