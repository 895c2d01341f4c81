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
      image: rust:1.100-bookworm # Debian 12, with the Rust that a Kafka client needs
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
      - uses: ./.github/actions/tools
      - run: tests/soak/run --minutes 120 ${{ matrix.kind }}
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: soak-${{ matrix.kind }}
          path: .build/soak
          include-hidden-files: true
