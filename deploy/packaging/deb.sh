# shellcheck shell=bash disable=SC2034,SC2154 # deploy/package lists the shared variables
# Makes the Debian packages from a finished build, with the rules in deploy/debian.

# Gives a Debian package its bill of materials, and the licences and sources of its static libraries.
describe_deb() { # SOURCE_DIRECTORY PACKAGE PROGRAM
    local source=$1 package=$2 program=$3 static component
    static=$("$root/deploy/packaging/static-libraries" "$build" "$program")
    {
        for component in $static; do echo "STATIC_LINK $component"; done
        shared_libraries "$source/usr/bin/$program" | packages_of_libraries | sed 's/^/DYNAMIC_LINK /'
    } | write_sbom "${package}_${version}_$architecture.deb" "$source/$package"
    for component in $static; do
        cp "$(copyright_file "$component")" "$source/$package/copyright.$component"
        if is_package "$component"; then
            echo "$(package_field "$component" source:Package) (= $(package_field "$component" source:Version))"
        fi
    done | paste -sd, >"$source/$package.built-using"
}

# dpkg-buildpackage takes the version and the time from the changelog.
write_changelog() { # SOURCE_DIRECTORY MAINTAINER
    local suite
    suite=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
    cat >"$1/debian/changelog" <<END
roster ($version) $suite; urgency=medium

  * Release $version.

 -- $2  $(date --utc --rfc-email --date="@$SOURCE_DATE_EPOCH")
END
}

make_deb() {
    local source=$work/deb/roster log=$work/deb/log name email
    "$root/deploy/need" debhelper
    name=${DEBFULLNAME:-$(last_commit %an DEBFULLNAME)}
    email=${DEBEMAIL:-$(last_commit %ae DEBEMAIL)}

    install_into "$source/usr"
    cp -RL "$root/deploy/debian" "$root/deploy/system" "$source"
    describe_deb "$source" roster-server rosterd
    describe_deb "$source" roster-tools rosterctl
    sed -i "/^Maintainer:/c Maintainer: $name <$email>" "$source/debian/control"
    write_changelog "$source" "$name <$email>"

    # The dependencies of a foreign build come from its sysroot.
    if ! env --chdir="$source" DPKG_ADMINDIR="$database" \
        LIBRARY_DIRS="${library_dirs[0]}:${library_dirs[1]}" \
        dpkg-buildpackage --host-arch "$architecture" --build=binary --no-sign --no-pre-clean \
        --no-check-builddeps >"$log" 2>&1; then
        cat "$log" >&2
        return 1
    fi
    mv "$work"/deb/*.deb "$made"
}
