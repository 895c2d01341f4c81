# Writes build.h, with a name for the build that differs whenever the sources of the programs do.
# It reads only the files, so the name does not depend on git, the folder or the compiler.
#
#   cmake -DVERSION=0.2.0 -DHEADER=FILE -P rpc/build_name.cmake
cmake_minimum_required(VERSION 4.4)
cmake_path(GET CMAKE_CURRENT_LIST_DIR PARENT_PATH root)

file(GLOB_RECURSE sources RELATIVE ${root} ${root}/raftlog/* ${root}/rpc/base/* ${root}/rpc/kafka/*
    ${root}/server/*)
if(NOT "server/main.c" IN_LIST sources) # all builds would get one name
    message(FATAL_ERROR "CMake reads ${root} as a pattern. Use a path without [ and ].")
endif()
# What editors and patch leave beside the sources must not count.
list(FILTER sources EXCLUDE REGEX "/[.#]|~$|[.](orig|rej)$")
list(APPEND sources CMakeLists.txt rpc/CMakeLists.txt rpc/build.h.in)

set(listing "")
foreach(source ${sources})
    file(SHA256 ${root}/${source} digest)
    string(APPEND listing "${digest} ${source}\n")
endforeach()
string(SHA256 digest "${listing}")
string(SUBSTRING ${digest} 0 12 SOURCES_DIGEST)

# This leaves an unchanged header alone, so that nothing is compiled again.
configure_file(${root}/rpc/build.h.in ${HEADER} @ONLY)
