# The tests that every change must pass.
name: test
on:
  pull_request:
  push:
    branches: [main]
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: rust:1.100-bookworm # Debian 12, with the Rust that the linter of an example needs
      options: --init --privileged # tests create namespaces and mounts, and leave orphans to reap
    steps:
      - name: Install git, so that the checkout is a clone
        run: |
          apt-get update
          apt-get install -y --no-install-recommends git ca-certificates
          git config --system --add safe.directory '*'
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          fetch-depth: 0 # the lint compares the tree with release 0.1.0
      - uses: ./.github/actions/tools
      - run: rustup component add clippy
      - run: .ci/run
      - run: deploy/site/build
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: logs
          path: .build/logs
          include-hidden-files: true

  # The Dockerfile and the published packages are compiled with Debian's clang.
  clang:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: python:3.15-bookworm
      options: --init --privileged
    steps:
      - run: git config --system --add safe.directory '*'
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: ROSTER_WERROR=ON deploy/build && tests/run
      - run: .ci/full shipped_tests
