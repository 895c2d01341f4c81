# The two builds that tests use, for bash scripts that run in the root of the tree. Installs the
# Debian packages that they need.
dev=$PWD/.build/dev         # gcc, with sanitizers
shipped=$PWD/.build/shipped # clang, with the options of a release

deploy/need gcc libc6-dev cmake ninja-build pkg-config libraft-dev libuv1-dev liblz4-dev libssl-dev \
    libpcre2-dev node-llhttp libjansson-dev libcjose-dev libcurl4-openssl-dev libcriterion-dev curl python3 \
    python3-gevent python3-kafka python3-confluent-kafka python3-pyflakes procps iproute2 strace libfaketime tzdata \
    python3-pytest python3-pytest-xdist python3-jsonschema python3-prometheus-client

# CI compiles the server several times. With the cache, a machine compiles only what has changed
# since its last run, wherever the clone lies.
if [ "${CI-}" ]; then
    deploy/need ccache
    export CMAKE_C_COMPILER_LAUNCHER=ccache CCACHE_BASEDIR=$PWD CCACHE_NOHASHDIR=1
fi

# Stack traces need only line numbers, which saves a fifth of a build. A debugger needs
# ROSTER_DEBUG=1.
configure() {
    cmake -S . -G Ninja "-DCMAKE_C_FLAGS_RELWITHDEBINFO=-O2 -g1 -DNDEBUG${ROSTER_DEBUG:+ -g2}" "$@" \
        >/dev/null
}

configure_dev() {
    configure -B "$dev" -DCMAKE_C_COMPILER=gcc -DROSTER_SANITIZE=ON
}

configure_shipped() {
    deploy/need clang libclang-rt-14-dev
    configure -B "$shipped" -DCMAKE_C_COMPILER=clang
}

# Prints the programs of the tests that ctest selects by these options: the targets of the build that
# stand in their commands or environments.
programs() { # BUILD OPTION...
    local build=$1 names
    shift
    names=$(ctest --test-dir "$build" -N "$@" | sed -n 's/^ *Test *#[0-9]*: \(.*\)/([=[\1]=]/p')
    grep -rhF --include=CTestTestfile.cmake "$names" "$build" | grep -o "$build/[^\";, ]*" |
        sed "s|^$build/||" | sort -u |
        comm -12 - <(ninja -C "$build" -t targets all | sed -n 's/: [^:]*$//p' | sort -u)
}

# Builds what the tests need that ctest selects by these options.
build_for() { # BUILD OPTION...
    local build=$1 targets
    shift
    # Debian starts these as services, so they are installed only for the test that uses them.
    if ctest --test-dir "$build" -N "$@" | grep -q 'workers\.forwarding'; then deploy/need nginx haproxy; fi
    if ctest --test-dir "$build" -N "$@" | grep -q 'admin\.command_line'; then deploy/need zsh fish; fi
    mapfile -t targets < <(programs "$build" "$@")
    [ ${#targets[@]} -eq 0 ] || ninja -C "$build" "${targets[@]}"
}

# The tests of the codec and the core, and the simulations, built as shipped. Without sanitizers they
# run more seeds and measure memory. It also builds the programs that Kafka clients are tested with.
shipped_tests() {
    local tests='^(scenario|rpc|core|sim|random)' targets
    mapfile -t targets < <(programs "$shipped" -R "$tests")
    nice -n 19 ninja -C "$shipped" rosterd rosterctl "${targets[@]}"
    nice -n 19 ctest --test-dir "$shipped" --output-on-failure --no-tests=error -j 2 -R "$tests"
}
