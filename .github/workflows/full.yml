# The slower suites, and the coverage report.
name: full
on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
permissions:
  contents: read
jobs:
  full:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      image: rust:1.100-bookworm # Debian 12, with the Rust that a Kafka client needs
      options: --init --privileged # tests create namespaces and mounts, and leave orphans to reap
      volumes: [/var/tmp] # the overlay mounts of Docker and Buildah do not work on the container's own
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
      - run: rustup component add clippy
      - run: .ci/full
      - uses: actions/upload-artifact@v7
        with:
          name: coverage
          path: .build/coverage/report
          include-hidden-files: true
          if-no-files-found: error
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: mutation
          path: .build/mutation.txt
          include-hidden-files: true
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: logs
          path: .build/logs
          include-hidden-files: true
