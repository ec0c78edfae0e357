name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}

jobs:
  build:
    name: Build and test on ${{ matrix.arch }}
    runs-on: ${{ matrix.system }}
    timeout-minutes: 60
    strategy:
      matrix:
        include:
          - { arch: x64, system: ubuntu-24.04 }
          - { arch: arm64, system: ubuntu-24.04-arm }
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the tests build earlier releases
          persist-credentials: false
      # The executable is a copy of this Node.js, so it needs the glibc of Node's own build and not that of the runner.
      - uses: actions/setup-node@v5
        with:
          node-version-file: .node-version
          package-manager-cache: false
      - run: node scripts/release/check-tag.ts "$GITHUB_REF_NAME"
      - run: npm test
      - run: npm run release
      - name: Test the archive in a bare root
        run: |
          archive=$(realpath dist/release/*.tar.gz)
          sudo env "PATH=$PATH" "TEST_ARCHIVE=$archive" node --test test/release/executable/bare-root.slow.test.ts
      - name: Build and test the image
        run: |
          docker build -f deploy/Dockerfile -t synod --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" .
          docker run --detach --name synod synod
          docker exec synod etcdctl --dial-timeout 60s --command-timeout 60s put city Paris
          docker save --output dist/release/image.tar synod
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.arch }}
          path: dist/release
          overwrite: true

  # The only job that may write. It installs no npm package.
  publish:
    name: Publish
    needs: build
    runs-on: ubuntu-24.04 # it has gh, buildah and helm
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version-file: .node-version
          package-manager-cache: false
      - uses: actions/download-artifact@v8
        with:
          path: dist/builds
      - run: node scripts/release/publish.ts ghcr.io dist/builds
        env:
          GH_TOKEN: ${{ github.token }}
