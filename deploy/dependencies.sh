# shellcheck shell=bash disable=SC2034
# What a build needs on this system, for bash scripts that run in the root of the tree. Sets the
# package lists build_tools and build_libraries, and raft_source, which is empty if a package is used.
# Chooses the compiler, unless CC names one, and puts a recent enough CMake on the PATH.
if ! mkdir -p .build 2>/dev/null || [ ! -w .build ]; then
    echo "$PWD/.build is not writable: use your own clone." >&2
    exit 1
fi

is_debian() { grep -qs "^$1\." /etc/debian_version; }

find_compiler() {
    local compiler version
    for compiler in gcc gcc-16; do
        version=$($compiler -dumpversion 2>/dev/null) || continue
        if [ "${version%%.*}" -ge 16 ]; then
            echo $compiler
            return
        fi
    done
    echo clang-22 # Debian 12 and 13 have it, but no GCC 16
}

has_cmake() { # OLDEST_VERSION
    local version
    version=$(cmake --version 2>/dev/null | sed -n 's/^cmake version //p') || return 1
    printf '%s\n' "$1" "$version" | sort --version-sort --check=quiet
}

if ! has_cmake 4.4; then
    cmake_programs=$(deploy/install-cmake)
    export PATH=$cmake_programs:$PATH
fi

export CC=${CC:-$(find_compiler)}
build_tools=(ninja-build pkg-config)
[ "$CC" != clang-22 ] || build_tools+=(clang-22)
build_libraries=(libc6-dev libuv1-dev liblz4-dev libssl-dev libpcre2-dev libjansson-dev libcjose-dev
    libcurl4-openssl-dev libyaml-dev libcsv-dev)
if is_debian 12; then
    build_libraries+=(libraft-dev node-llhttp)
    raft_source=${ROSTER_RAFT_SOURCE-}
else
    build_libraries+=(libllhttp-dev)
    raft_source=$(deploy/source raft)
fi
if is_debian 13; then
    build_libraries+=(libyyjson-dev)
else
    deploy/source yyjson >/dev/null # CMake would too, but then a failure is harder to explain
fi
