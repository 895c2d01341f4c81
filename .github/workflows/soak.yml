# The randomized tests with new seeds. See tests/soak/README.md.
name: soak
on:
  schedule:
    - cron: '47 2 * * *'
  workflow_dispatch:
permissions:
  contents: read
jobs:
  soak:
    strategy:
      fail-fast: false
      matrix:
        kind: [simulation, sanitized, model, fuzz, chaos]
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      image: rust:bookworm # Debian 12; the Kafka clients need a current Rust, Go and Node.js
      options: --init --privileged # tests create namespaces and mounts, and leave orphans to reap
    steps:
      - name: Install git, so that the checkout is a clone
        run: |
          apt-get update
          apt-get install -y --no-install-recommends git ca-certificates
          git config --system --add safe.directory '*'
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version: "1.26"
          cache: false
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - run: deploy/need default-jdk-headless maven python3-venv
      - run: tests/soak/run --minutes 120 ${{ matrix.kind }}
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: soak-${{ matrix.kind }}
          path: .build/soak
          include-hidden-files: true
