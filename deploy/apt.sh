# shellcheck shell=bash
# Lets a bash script use this system's package sources without root, and without changing the system.

# Downloads the current lists of packages into an empty directory. Sets the array apt_options, with
# which apt-get and apt-cache use these lists, and see no package as installed.
fetch_package_lists() { # DIRECTORY ARCHITECTURE
    mkdir -p "$1"/{lists,archives}/partial
    touch "$1/status"
    # The system's hooks would act on its own cache and services.
    echo '#clear APT::Update;' >"$1/apt.conf"
    apt_options=(-c "$1/apt.conf" -o APT::Architecture="$2" -o APT::Architectures="$2"
        -o Dir::State="$1" -o Dir::State::Status="$1/status" -o Dir::Cache="$1"
        -o Acquire::Languages=none -o APT::Sandbox::User="$(id -un)")
    apt-get -qq "${apt_options[@]}" update >&2
}
