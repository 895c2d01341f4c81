# "Tools" in docs/internals/contributing.md says what needs each of them.
name: tools
description: Installs the tools of which Debian 12 has no current release
runs:
  using: composite
  steps:
    - uses: actions/setup-go@v5
      with:
        go-version: "1.27"
        cache: false
    - uses: actions/setup-node@v4
      with:
        node-version: 26
    - uses: actions/setup-java@v4
      with:
        distribution: temurin
        java-version: 25
        overwrite-settings: false
    - uses: stCarolas/setup-maven@v5
      with:
        maven-version: 3.10.3
    # The builds of actions/setup-python are for the runner's Ubuntu, and not for its container.
    - id: python
      uses: mamba-org/setup-micromamba@v2
      with:
        environment-name: python
        create-args: python=3.15
        init-shell: none
    - run: ln -s "${{ steps.python.outputs.environment-path }}/bin/python3.15" /usr/local/bin
      shell: bash
