# Defines the target raft_library: the system's libraft, or one compiled from ROSTER_RAFT_SOURCE.
#
# The guard reads the library's structures, so the version is fixed (architecture.md). It must be a
# static archive without LTO, so that the linker's --wrap can replace some of its functions.
if(ROSTER_RAFT_SOURCE)
    if(EXISTS ${ROSTER_RAFT_SOURCE}/configure.ac)
        file(STRINGS ${ROSTER_RAFT_SOURCE}/configure.ac raft_release REGEX "^AC_INIT")
    endif()
    if(NOT raft_release STREQUAL "AC_INIT([raft], [0.15.0])")
        message(FATAL_ERROR "ROSTER_RAFT_SOURCE must be the top directory of canonical/raft 0.15.0, "
            "and ${ROSTER_RAFT_SOURCE} is not.")
    endif()
    file(GLOB raft_sources ${ROSTER_RAFT_SOURCE}/src/*.c)
    add_library(raft_library STATIC ${raft_sources})
    target_include_directories(raft_library SYSTEM PUBLIC ${ROSTER_RAFT_SOURCE}/include)
    # As in Debian's package, whatever the build type.
    target_compile_definitions(raft_library PRIVATE _GNU_SOURCE NDEBUG LZ4_AVAILABLE LZ4_ENABLED
        HAVE_LINUX_AIO_ABI_H)
    target_compile_options(raft_library PRIVATE -O2 -fno-lto -fno-strict-aliasing
        ${hardening_options} -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2)
    target_link_libraries(raft_library PUBLIC PkgConfig::UV PkgConfig::LZ4)
else()
    pkg_check_modules(RAFT raft=0.15.0)
    if(NOT RAFT_FOUND)
        message(FATAL_ERROR "libraft 0.15.0 was not found. On Debian 12, install libraft-dev. "
            "Elsewhere, pass -DROSTER_RAFT_SOURCE=DIR with the source of canonical/raft 0.15.0.")
    endif()
    find_library(RAFT_ARCHIVE libraft.a HINTS ${RAFT_LIBDIR} REQUIRED)
    add_library(raft_library STATIC IMPORTED)
    set_target_properties(raft_library PROPERTIES IMPORTED_LOCATION ${RAFT_ARCHIVE})
    target_include_directories(raft_library INTERFACE ${RAFT_INCLUDE_DIRS})
    target_link_libraries(raft_library INTERFACE PkgConfig::UV PkgConfig::LZ4)
endif()
