# Builds a release, and publishes it if a tag has started the run. See docs/internals/releasing.md.
name: release
on:
  push:
    tags: ['v*']
  workflow_dispatch:
    inputs:
      allow_outdated:
        description: Bundle libraries for which Debian has an update
        type: boolean
permissions:
  contents: read
concurrency: release-${{ github.ref }}
jobs:
  # This job runs the code of many dependencies, so it has no secrets.
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: debian:12
      options: --init
    steps:
      - name: Update the libraries to bundle, and install git, so that the checkout is a clone
        run: |
          apt-get update
          apt-get upgrade -y
          apt-get install -y --no-install-recommends git ca-certificates
          git config --system --add safe.directory '*'
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Check that the tag is the version of deploy/release/set-version
        if: github.ref_type == 'tag'
        run: grep -F "project(roster VERSION ${GITHUB_REF_NAME#v} " CMakeLists.txt
      - uses: actions/setup-go@v5
        with:
          go-version: stable
          cache: false
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - run: deploy/package --release --out .build/files ${{ inputs.allow_outdated && '--allow-outdated' || '' }}
      - run: deploy/need python3-pytest python3-pytest-xdist python3-prometheus-client
      - run: /usr/bin/pytest -m slow tests/compatibility/test_architectures.py
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: .build/files
          include-hidden-files: true
          if-no-files-found: error

  # "Re-run failed jobs" repeats this one with the same files.
  publish:
    if: github.ref_type == 'tag'
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 300 # it waits for Maven Central twice
    environment: release
    permissions:
      contents: write # the release's page, Go's tags and the site's branch
      id-token: write # npm's trusted publishing
    container:
      image: debian:12
      options: --init --privileged # Buildah creates namespaces
    steps:
      - name: Install git, so that the checkout is a clone
        run: |
          apt-get update
          apt-get install -y --no-install-recommends git ca-certificates
          git config --system --add safe.directory '*'
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: .build/files
      - uses: actions/setup-node@v4
        with:
          node-version: 24 # the first whose npm has trusted publishing
      - uses: azure/setup-helm@v4
        with:
          version: v4.2.0
      - run: deploy/need python3 default-jdk-headless maven
      - run: deploy/release/publish .build/files ${{ vars.PUBLISH_OPTIONS }}
        env:
          GH_TOKEN: ${{ github.token }}
          GH_ENTERPRISE_TOKEN: ${{ github.token }}
          SIGNING_KEY: ${{ secrets.SIGNING_KEY }}
          SIGNING_PASSPHRASE: ${{ secrets.SIGNING_PASSPHRASE }}
          REGISTRY_USER: ${{ secrets.REGISTRY_USER }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
          TWINE_PASSWORD: ${{ secrets.TWINE_PASSWORD }}
          CENTRAL_USER: ${{ secrets.CENTRAL_USER }}
          CENTRAL_PASSWORD: ${{ secrets.CENTRAL_PASSWORD }}
