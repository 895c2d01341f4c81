# Roster: a replicated coordinator for consumer groups.
#
#   cmake --preset dev && cmake --build --preset dev && ctest --preset dev
#
# `cmake --list-presets` shows the other builds.
cmake_minimum_required(VERSION 4.4)
project(roster VERSION 0.4.0 LANGUAGES C)

set(oldest_GNU 16)
set(oldest_Clang 22)
if(CMAKE_C_COMPILER_VERSION VERSION_LESS "${oldest_${CMAKE_C_COMPILER_ID}}")
    message(FATAL_ERROR "Roster needs GCC 16 or clang 22, but ${CMAKE_C_COMPILER} has the version "
        "${CMAKE_C_COMPILER_VERSION}. Delete ${PROJECT_BINARY_DIR}, where CMake keeps that choice. "
        "If you call CMake yourself, name the compiler in the variable CC.")
endif()

option(ROSTER_SANITIZE "Build with AddressSanitizer and UndefinedBehaviorSanitizer" OFF)
option(ROSTER_SANITIZE_THREADS "Build with ThreadSanitizer" OFF)
option(ROSTER_WERROR "Treat warnings as errors" OFF)
option(ROSTER_TESTS "Build the tests" ON)
option(ROSTER_FUZZ "Build the libFuzzer targets (clang only)" OFF)
set(ROSTER_RAFT_SOURCE "" CACHE PATH "Source of canonical/raft 0.15.0, instead of the system's libraft")
set(ROSTER_YYJSON_SOURCE "" CACHE PATH "Source of yyjson 0.10.0, instead of the system's or a download")

set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
if(NOT CMAKE_BUILD_TYPE)
    set(CMAKE_BUILD_TYPE RelWithDebInfo CACHE STRING "" FORCE)
endif()

include(GNUInstallDirs)
find_package(PkgConfig REQUIRED)
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv>=1.44)
pkg_check_modules(LZ4 REQUIRED IMPORTED_TARGET liblz4>=1.9)
pkg_check_modules(PCRE2 REQUIRED IMPORTED_TARGET libpcre2-8>=10.42)
pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET jansson>=2.14)
pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl>=7.88)
pkg_check_modules(YAML REQUIRED IMPORTED_TARGET yaml-0.1>=0.2.5)

# For all code in the programs, including the libraries that are compiled from source.
#
# No object may be marked as fit for a shadow stack (SHSTK on amd64, GCS on arm64). The coroutines
# switch stacks with longjmp(), which a shadow stack would take for an attack.
set(hardening_options -fstack-protector-strong -fstack-clash-protection)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
    # In gcc, values of this option add up. "none" discards a distribution's "full".
    list(APPEND hardening_options -fcf-protection=none -fcf-protection=branch)
elseif(CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
    list(APPEND hardening_options -mbranch-protection=pac-ret+bti) # "standard" includes GCS
endif()
include(raftlog/libraft.cmake)

add_library(roster_options INTERFACE)
target_compile_definitions(roster_options INTERFACE _GNU_SOURCE)
# The header is written at each build, and here for the tools that only configure.
set(build_header ${PROJECT_BINARY_DIR}/generated/rpc/build.h)
set(name_build ${CMAKE_COMMAND} -DVERSION=${PROJECT_VERSION} -DHEADER=${build_header}
    -P ${PROJECT_SOURCE_DIR}/rpc/build_name.cmake)
execute_process(COMMAND ${name_build} COMMAND_ERROR_IS_FATAL ANY)
add_custom_target(build_name COMMAND ${name_build} BYPRODUCTS ${build_header} COMMENT "Naming the build")
add_dependencies(roster_options build_name)
target_include_directories(roster_options INTERFACE
    ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR}/generated)
target_compile_options(roster_options INTERFACE
    -Wall -Wextra -Wpedantic -Wconversion -Wshadow -Wundef -Wstrict-prototypes
    -Wmissing-prototypes -Wold-style-definition -Wwrite-strings -Wformat=2 -Wvla
    -Wimplicit-fallthrough -fno-strict-aliasing -fno-omit-frame-pointer ${hardening_options})
if(ROSTER_WERROR)
    target_compile_options(roster_options INTERFACE -Werror)
endif()
if(ROSTER_SANITIZE)
    # With -O2 the build takes twice as long, and the tests take as long as with -O1. At -O1 gcc guesses
    # wrongly that formats truncate; the release is built with this warning.
    target_compile_options(roster_options INTERFACE
        -O1 $<$<C_COMPILER_ID:GNU>:-Wno-format-truncation>
        -fsanitize=address,undefined -fno-sanitize-recover=all)
    target_link_options(roster_options INTERFACE -fsanitize=address,undefined)
elseif(ROSTER_SANITIZE_THREADS)
    target_compile_options(roster_options INTERFACE -O1 -fsanitize=thread)
    target_link_options(roster_options INTERFACE -fsanitize=thread)
else()
    target_compile_definitions(roster_options INTERFACE
        $<$<NOT:$<CONFIG:Debug>>:_FORTIFY_SOURCE=2>)
    target_link_options(roster_options INTERFACE -Wl,-z,relro,-z,now)
endif()

# Lowest layer first; each may include only those above it in this list.
add_subdirectory(rpc)
add_subdirectory(server/core)
add_subdirectory(raftlog)
add_subdirectory(server)
foreach(program rosterd rosterctl) # for deploy/packaging/static-libraries
    target_link_options(${program} PRIVATE -Wl,-Map=${PROJECT_BINARY_DIR}/${program}.map)
endforeach()
if(ROSTER_TESTS)
    enable_testing()
    pkg_check_modules(CRITERION REQUIRED IMPORTED_TARGET criterion)
    # An assertion expands to twenty lines of code, which run once. They compile faster without
    # optimization, and with calls in place of AddressSanitizer's inline checks.
    target_compile_options(PkgConfig::CRITERION INTERFACE -O0 -U_FORTIFY_SOURCE
        "$<$<C_COMPILER_ID:GNU>:-Wno-format-truncation;--param=asan-instrumentation-with-call-threshold=0>")
    target_sources(PkgConfig::CRITERION INTERFACE ${PROJECT_SOURCE_DIR}/tests/harness/criterion_start.c)
    set(ROSTER_PYTHON ${PROJECT_SOURCE_DIR}/deploy/python CACHE FILEPATH "The Python that runs the tests")
    add_subdirectory(tests)
    add_subdirectory(jepsen)
elseif(CMAKE_CROSSCOMPILING) # for tests/compatibility/test_architectures.py
    add_subdirectory(tests/scenarios EXCLUDE_FROM_ALL)
endif()
