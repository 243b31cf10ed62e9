# The gate for every change.
name: test

on:
  push:
    branches: ["**"]
  pull_request:

permissions:
  contents: read

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  gate:
    runs-on: ubuntu-24.04
    container:
      image: debian:bookworm
      options: --init --privileged # tests make mount and network namespaces, and check that no process is left
    timeout-minutes: 90
    env:
      CCACHE_DIR: /var/cache/ccache
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates default-jdk-headless git make maven zstd
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the linters check what has changed since the last release
          persist-credentials: false
      - uses: actions/cache@v4
        with:
          path: ${{ env.CCACHE_DIR }}
          key: ccache-${{ github.sha }}
          restore-keys: ccache-
      - run: git config --global --add safe.directory "$PWD"
      - run: .ci/run
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs
          path: |
            build/*.log
            build/release/test-logs
