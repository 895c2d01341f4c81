# shellcheck shell=bash disable=SC2034,SC2154 # deploy/package lists the shared variables
# Finds the components of a build: the third-party libraries that its programs contain or load.

cmake_variable() { # NAME
    sed -n "s/^$1:[A-Z]*=//p" "$build/CMakeCache.txt"
}

package_field() { # PACKAGE FIELD
    dpkg-query --admindir="$database" --show --showformat="\${$2}" "$1"
}

# Sets the variables that describe the build to package.
select_build() { # DIRECTORY
    local library_dir
    build=$1
    grep -qs '^ROSTER_SANITIZE:BOOL=OFF' "$build/CMakeCache.txt" ||
        reject "$build is not a build of Roster without sanitizers; deploy/build makes one."
    "$root/deploy/need" patchelf
    # For sbom and static-libraries. The Dockerfile's image has no Python of its own.
    command -v python3 >/dev/null || "$root/deploy/need" python3
    sysroot=$(cmake_variable CMAKE_SYSROOT) # empty for a native build
    database=$sysroot/var/lib/dpkg
    # Any of the build's libraries shows its architecture, and where the others are.
    architecture=$(package_field libcjose-dev Architecture)
    library_dir=$(dirname "$(cmake_variable pkgcfg_lib_UV_uv)")
    library_dirs=("$sysroot/lib/$(basename "$library_dir")" "$library_dir")
    work=$temporary/$architecture
}

# Prints the names of the shared libraries that programs link, and of those that they pass to dlopen().
shared_libraries() { # FILE...
    patchelf --print-needed "$@"
    readelf --string-dump=.rodata "$@" | LC_ALL=C sed -nE 's/.*\]  (lib[[:alnum:]_-]+\.so[.0-9]+)$/\1/p'
}

find_library() { # NAME
    find "${library_dirs[@]}" -maxdepth 1 -name "$1" -print -quit | grep . ||
        { echo "There is no $1 in ${library_dirs[*]}." >&2; return 1; }
}

# Prints the packages of the shared libraries that standard input names.
packages_of_libraries() {
    local name file
    while read -r name; do
        file=$(find_library "$name")
        LC_ALL=C grep -l "${file#"$sysroot"}\$" "$database"/info/*.list ||
            { echo "$file belongs to no Debian package." >&2; return 1; }
    done | xargs basename -s .list | cut -d: -f1 | sort -u
}

# A component is a Debian package, or a library of deploy/source. For a package, this fails.
source_dir() { # COMPONENT
    case $1 in
    raft) cmake_variable ROSTER_RAFT_SOURCE ;;
    yyjson) cmake_variable YYJSON_SOURCE_DIR ;;
    *) return 1 ;;
    esac
}

is_package() { ! source_dir "$1" >/dev/null; }

copyright_file() { # COMPONENT
    if is_package "$1"; then
        echo "$sysroot/usr/share/doc/$1/copyright"
    else
        echo "$(source_dir "$1")/LICENSE"
    fi
}

# Writes the bill of materials next to FILE, and into a directory that FILE will contain. Standard
# input has the components, as deploy/packaging/sbom describes.
write_sbom() { # FILE DIRECTORY
    "$root/deploy/packaging/sbom" --version "$version" --arch "$architecture" --sysroot "$sysroot" "$1" \
        >"$made/$1.spdx.json"
    install -D -m 644 "$made/$1.spdx.json" "$2/sbom.spdx.json"
}
