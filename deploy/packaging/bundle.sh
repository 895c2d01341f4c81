# shellcheck shell=bash disable=SC2034,SC2154 # deploy/package lists the shared variables
# Makes the bundle, which is the content of /opt/roster, and the tarball that installs it.

prefix=/opt/roster

# Copies the libraries that standard input names, and those that they need, into the bundle.
# ldd cannot read the programs of another architecture.
copy_libraries() {
    local name file
    while read -r name; do
        if [ -e "$home/lib/$name" ]; then continue; fi
        file=$(find_library "$name")
        cp -L "$file" "$home/lib"
        patchelf --print-needed "$file" | copy_libraries
    done
}

# Copies the licence of a component into the bundle, and the description of its Debian package.
describe_component() { # COMPONENT
    local notice=$root/deploy/licenses/$1.notice qualified=$1:$architecture
    install -D -m 644 "$(copyright_file "$1")" "$home/share/doc/$1/copyright"
    if [ -f "$notice" ]; then
        install -m 644 "$notice" "$home/share/doc/$1/NOTICE"
    fi
    is_package "$1" || return 0
    if [ "$(package_field "$1" Architecture)" = all ]; then
        qualified=$1
    fi
    dpkg-query --admindir="$database" --status "$qualified" >"$home/share/packages/$1"
}

# Makes $work/bundle: the programs with Debian's libraries, C library and loader. So they need only
# a kernel, and run with the very libraries with which they are tested. The price is a fixed place,
# because a program names its loader by an absolute path. $work/components lists what is in it.
bundle() {
    local home=$work/bundle$prefix loader component
    if [ -d "$home" ]; then return 0; fi # the tarball and the image share it
    install_into "$home" --strip
    install -m 644 "$root/LICENSE" "$home/share/doc/roster"

    loader=$(patchelf --print-interpreter "$home/bin/rosterd")
    mkdir "$home/lib" "$home/share/packages"
    basename "$loader" | copy_libraries
    shared_libraries "$home"/bin/* | copy_libraries
    # The host's modules for name lookups ask for these, which must match the C library.
    printf '%s\n' libdl.so.2 libm.so.6 libpthread.so.0 librt.so.1 | copy_libraries

    {
        "$root/deploy/packaging/static-libraries" "$build" rosterd rosterctl | sed 's/^/STATIC_LINK /'
        basename -a "$home"/lib/* | packages_of_libraries | sed 's/^/CONTAINS /'
    } >"$work/components"
    while read -r _ component; do
        describe_component "$component"
    done <"$work/components"
    cp -R /usr/share/common-licenses "$home/share"

    patchelf --set-interpreter "$prefix/lib/${loader##*/}" "$home"/bin/*
    patchelf --force-rpath --set-rpath "$prefix/lib" "$home"/bin/*
}

make_tarball() {
    local name=roster-$version-linux-$architecture
    bundle
    cp -al "$work/bundle" "$work/$name"
    cp -R "$root/deploy/system" "$root"/deploy/tarball/{README,install} "$work/$name"
    write_sbom "$name.tar.gz" "$work/$name$prefix/share/doc/roster" <"$work/components"
    archive "$work" "$name" | gzip -n >"$made/$name.tar.gz"
}
