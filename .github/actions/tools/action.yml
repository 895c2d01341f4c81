# "Tools" in docs/internals/contributing.md says what needs each of them. The scripts install CMake.
name: tools
description: Installs the tools of which Debian 12 has no current release
runs:
  using: composite
  steps:
    - uses: actions/setup-go@v7
      with:
        go-version: "1.27"
        cache: false
    - uses: actions/setup-node@v7
      with:
        node-version: 26
    - uses: actions/setup-java@v6
      with:
        distribution: temurin
        java-version: 25
        overwrite-settings: false
    - uses: stCarolas/setup-maven@v5
      with:
        maven-version: 3.10.3
    # The builds of actions/setup-python are for the runner's Ubuntu, and not for its container.
    - id: python
      uses: mamba-org/setup-micromamba@v3
      with:
        environment-name: python
        create-args: python=3.15
        init-shell: none
    - run: ln -s "${{ steps.python.outputs.environment-path }}/bin/python3.15" /usr/local/bin
      shell: bash
    # No release of Debian has GCC 16. The options make this one use Debian's headers and libraries.
    - name: Install GCC 16
      run: |
        "$MAMBA_EXE" create --yes --quiet --channel conda-forge --prefix /opt/gcc gcc_impl_linux-64=16
        cat >/usr/local/bin/gcc <<'END'
        #!/bin/sh
        exec /opt/gcc/bin/x86_64-conda-linux-gnu-gcc --sysroot=/ -idirafter /usr/include/x86_64-linux-gnu \
            -B/usr/lib/x86_64-linux-gnu -Wl,-rpath-link,/usr/lib/x86_64-linux-gnu "$@"
        END
        chmod +x /usr/local/bin/gcc
        ln -s gcc /usr/local/bin/cc
      shell: bash
