# Builds a release, and publishes it if a tag has started the run.
# See "Releasing" in docs/internals/contributing.md.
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
    env:
      CC: clang-22 # the tools' GCC would write its own library path into the programs
    steps:
      - name: Update the libraries to bundle, and install git, so that the checkout is a clone
        run: |
          apt-get update
          apt-get upgrade -y
          apt-get install -y --no-install-recommends git ca-certificates
          git config --system --add safe.directory '*'
      - &checkout
        uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Check that the tag is the version of deploy/release/set-version
        if: github.ref_type == 'tag'
        run: grep -F "project(roster VERSION ${GITHUB_REF_NAME#v} " CMakeLists.txt
      - uses: ./.github/actions/tools
      - run: deploy/package --release --out .build/files ${{ inputs.allow_outdated && '--allow-outdated' || '' }}
      - run: PATH=$(deploy/install-cmake):$PATH deploy/python -m pytest -m slow tests/compatibility/test_architectures.py
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: .build/files
          include-hidden-files: true
          if-no-files-found: error

  # The steps of a job share its files and processes, so each set of secrets has a job of its own.
  # "Re-run failed jobs" goes on from the one that has failed, with the same files.
  check:
    if: github.ref_type == 'tag'
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    environment: release
    container: &python
      image: python:3.15-bookworm
      options: --init
    steps:
      - &install
        name: Install git, so that the checkout is a clone
        run: |
          apt-get update
          apt-get install -y --no-install-recommends git ca-certificates
          git config --system --add safe.directory '*'
      - *checkout
      - &download
        uses: actions/download-artifact@v8
        with:
          name: release
          path: .build/files
      - run: deploy/release/publish .build/files --check ${{ vars.PUBLISH_OPTIONS }}
        env: # whether each secret is set, without its value
          GH_TOKEN: set
          SIGNING_KEY: ${{ secrets.SIGNING_KEY != '' && 'set' || '' }}
          REGISTRY_USER: ${{ secrets.REGISTRY_USER != '' && 'set' || '' }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD != '' && 'set' || '' }}
          CENTRAL_USER: ${{ secrets.CENTRAL_USER != '' && 'set' || '' }}
          CENTRAL_PASSWORD: ${{ secrets.CENTRAL_PASSWORD != '' && 'set' || '' }}
          TWINE_PASSWORD: ${{ secrets.TWINE_PASSWORD != '' && 'set' || '' }}

  draft:
    needs: check
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    environment: release
    permissions:
      contents: write # the release's page
    container: *python
    steps:
      - *install
      - *checkout
      - *download
      - run: deploy/release/publish .build/files --step draft ${{ vars.PUBLISH_OPTIONS }}
        env:
          GH_TOKEN: ${{ github.token }}
          GH_ENTERPRISE_TOKEN: ${{ github.token }}
          SIGNING_KEY: ${{ secrets.SIGNING_KEY }}
          SIGNING_PASSPHRASE: ${{ secrets.SIGNING_PASSPHRASE }}

  registry:
    needs: draft
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    environment: release
    container:
      image: python:3.15-bookworm
      options: --init --privileged # Buildah creates namespaces
    steps:
      - *install
      - *checkout
      - *download
      - uses: azure/setup-helm@v5
        with:
          version: v4.2.0
      - run: deploy/release/publish .build/files --step image ${{ vars.PUBLISH_OPTIONS }}
        env: &registry-login
          REGISTRY_USER: ${{ secrets.REGISTRY_USER }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
      - run: deploy/release/publish .build/files --step chart ${{ vars.PUBLISH_OPTIONS }}
        env: *registry-login

  node:
    needs: registry
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    environment: release
    permissions:
      contents: read
      id-token: write # npm's trusted publishing
    container: *python
    steps:
      - *install
      - *checkout
      - *download
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: deploy/release/publish .build/files --step node ${{ vars.PUBLISH_OPTIONS }}

  java:
    needs: node
    runs-on: ubuntu-24.04
    timeout-minutes: 300 # it waits for Maven Central twice
    environment: release
    container:
      image: maven:3.10-eclipse-temurin-25 # so that no third party's action runs beside the key
      options: --init
    steps:
      - *install
      - *checkout
      - *download
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - run: deploy/release/publish .build/files --step java ${{ vars.PUBLISH_OPTIONS }}
        env:
          CENTRAL_USER: ${{ secrets.CENTRAL_USER }}
          CENTRAL_PASSWORD: ${{ secrets.CENTRAL_PASSWORD }}
          SIGNING_KEY: ${{ secrets.SIGNING_KEY }}
          SIGNING_PASSPHRASE: ${{ secrets.SIGNING_PASSPHRASE }}

  python:
    needs: java
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    environment: release
    container: *python
    steps:
      - *install
      - *checkout
      - *download
      - run: deploy/release/publish .build/files --step python ${{ vars.PUBLISH_OPTIONS }}
        env:
          TWINE_PASSWORD: ${{ secrets.TWINE_PASSWORD }}

  repository:
    needs: python
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: write # Go's tags, the site's branch and the release's page
    container: *python
    steps:
      - *install
      - *checkout
      - *download
      - run: deploy/release/publish .build/files --step go ${{ vars.PUBLISH_OPTIONS }}
        env: &github-login
          GH_TOKEN: ${{ github.token }}
          GH_ENTERPRISE_TOKEN: ${{ github.token }}
          # The checkout has left no login, so git reads the token from the environment.
          GIT_CONFIG_COUNT: 1
          GIT_CONFIG_KEY_0: credential.${{ github.server_url }}.helper
          GIT_CONFIG_VALUE_0: '!f() { echo username=x-access-token; echo "password=$GH_TOKEN"; }; f'
      - run: deploy/release/publish .build/files --step site ${{ vars.PUBLISH_OPTIONS }}
        env: *github-login
      - run: deploy/release/publish .build/files --step announce ${{ vars.PUBLISH_OPTIONS }}
        env: *github-login
