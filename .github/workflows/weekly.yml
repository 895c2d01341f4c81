# Tests that can fail without a fault of Roster. They only report: a failure becomes a warning and a
# line in the run's summary. See "Weekly reports" in docs/internals/contributing.md.
name: weekly
on:
  schedule:
    - cron: '17 4 * * 1'
  workflow_dispatch:
permissions:
  contents: read
jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      steps: ${{ steps.list.outputs.steps }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - id: list
        run: echo "steps=$(.ci/full --list | jq --raw-input --null-input --compact-output '[inputs]')" >>"$GITHUB_OUTPUT"
  report:
    name: ${{ matrix.name }}
    needs: list
    strategy:
      fail-fast: false
      matrix:
        # The long form asserts times, so each step of .ci/full gets a machine of its own.
        name: ${{ fromJSON(needs.list.outputs.steps) }}
        include:
          - name: random-controls
            command: tests/soak/run --minutes 120 controls
          - name: newest-clients
            command: tests/compatibility/clients/try-newest
          - name: threads
            command: tests/threads/run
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
      - id: test
        run: ${{ matrix.command || format('.ci/full --long {0}', matrix.name) }}
        continue-on-error: true
        timeout-minutes: 330
      - name: Report
        env:
          NAME: ${{ matrix.name }}
          OUTCOME: ${{ steps.test.outcome }}
        run: |
          echo "$NAME: $OUTCOME" >>"$GITHUB_STEP_SUMMARY"
          [ "$OUTCOME" = success ] || echo "::warning::$NAME has failed. Read its log."
      - uses: actions/upload-artifact@v7
        with:
          name: weekly-${{ matrix.name }}
          path: |
            .build/soak
            .build/logs
            .build/threads/reports
            .cache/clients/controls
            .cache/clients/last-run
          include-hidden-files: true
          if-no-files-found: ignore
