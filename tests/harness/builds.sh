# shellcheck shell=bash disable=SC2034
# Builds the presets of CMakePresets.json, for bash scripts that run in the root of the tree.
# Installs the packages that the tests need.
deploy/make-venv # first, so that a missing Python is reported at once
. deploy/dependencies.sh
dev=$PWD/.build/dev
shipped=$PWD/.build/shipped

[ "$CC" != clang-22 ] || build_tools+=(libclang-rt-22-dev llvm-22) # its sanitizers and symbolizer
deploy/need "${build_tools[@]}" "${build_libraries[@]}" libcriterion-dev curl procps iproute2 strace \
    gcc git libfaketime tzdata

# CI compiles the server several times. With the cache, a machine compiles only what has changed
# since its last run, wherever the clone lies.
if [ "${CI-}" ]; then
    deploy/need ccache
    export CMAKE_C_COMPILER_LAUNCHER=ccache CCACHE_BASEDIR=$PWD CCACHE_NOHASHDIR=1
    export ROSTER_WERROR=ON # for deploy/build
fi

configure() { # PRESET OPTION...
    cmake --preset "$@" -DROSTER_RAFT_SOURCE="$raft_source" \
        ${ROSTER_DEBUG:+"-DCMAKE_C_FLAGS_RELWITHDEBINFO=-O2 -g -DNDEBUG"} >/dev/null
}

# Prints the names of the tests that ctest selects by these options.
test_names() { # PRESET OPTION...
    ctest --preset "$@" -N | sed -n 's/^ *Test *#[0-9]*: //p'
}

# Installs the packages that only single tests use. Debian starts the first two as services.
install_for() { # PRESET OPTION...
    local names
    names=$(test_names "$@")
    [[ $names != *workers.forwarding* ]] || deploy/need nginx haproxy
    [[ $names != *gateway.shared_host* ]] || deploy/need haproxy
    [[ $names != *docs.operations* ]] || deploy/need haproxy curl jq openssl
    [[ $names != *docs.worked_cases* ]] || deploy/need ruby
    [[ $names != *release.scripts* ]] || deploy/need jq
    [[ $names != *admin.command_line* ]] || deploy/need zsh fish
}

# Prints the paths within the build that the selected tests have in their commands or environments.
# ctest's own listing omits the command of a test whose program is not built yet. So this reads the
# files that CMake writes for ctest, in which a test's lines contain ("NAME".
paths_used_by() { # PRESET OPTION...
    local build=$PWD/.build/$1
    test_names "$@" | sed 's/.*/("&"/' |
        grep -rhF --include=CTestTestfile.cmake -f - "$build" |
        grep -o "$build/[^\";, ]*" | sed "s|^$build/||" | sort -u
}

all_targets() { # PRESET
    ninja -C ".build/$1" -t targets all | sed -n 's/: [^:]*$//p' | sort -u
}

# Builds only the targets that the selected tests use.
build_for() { # PRESET OPTION...
    local targets
    install_for "$@"
    mapfile -t targets < <(comm -12 <(paths_used_by "$@") <(all_targets "$1"))
    [ ${#targets[@]} -eq 0 ] || cmake --build --preset "$1" --target "${targets[@]}" -- -k 0
}

# The tests of the codec and the core, and the simulations, built as shipped. Without sanitizers they
# run more seeds and measure memory. It also builds the programs that Kafka clients are tested with.
# This is a step (steps.sh).
shipped_tests() {
    local tests='^(scenario|rpc|core|sim|random)'
    lower_priority
    cmake --build --preset shipped --target rosterd rosterctl -- -k 0
    build_for shipped -R "$tests"
    run_ctest shipped -j 2 -R "$tests"
}

# Runs Python tests with the marker `slow`, which ctest leaves out.
pytest_slow() { # BUILD ARGUMENT...
    ROSTER_BUILD=$1 deploy/python -m pytest -v -m slow "${@:2}"
}
