# Roster: a replicated coordinator for consumer groups.
#
#   cmake -S . -B .build/dev -DROSTER_SANITIZE=ON   the tests' build
#   cmake -S . -B .build/release                    what is shipped
cmake_minimum_required(VERSION 3.25)
project(roster VERSION 0.1.0 LANGUAGES C)

option(ROSTER_SANITIZE "Build with AddressSanitizer and UndefinedBehaviorSanitizer" OFF)
option(ROSTER_WERROR "Treat warnings as errors" ON)
option(ROSTER_TESTS "Build the tests" ON)
option(ROSTER_FUZZ "Build the libFuzzer targets (clang only)" OFF)

set(CMAKE_C_STANDARD 11)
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
# The guard reads the library's structures, so it must know this very layout (architecture.md).
# Only in its archive can its slow checksum be replaced (raftlog/disk/raft_crc.h).
pkg_check_modules(RAFT REQUIRED raft=0.15.0)
find_library(RAFT_ARCHIVE libraft.a HINTS ${RAFT_LIBDIR} REQUIRED)
add_library(raft_library STATIC IMPORTED)
set_target_properties(raft_library PROPERTIES IMPORTED_LOCATION ${RAFT_ARCHIVE})
target_include_directories(raft_library INTERFACE ${RAFT_INCLUDE_DIRS})
target_link_libraries(raft_library INTERFACE PkgConfig::UV PkgConfig::LZ4)

add_library(roster_options INTERFACE)
target_compile_definitions(roster_options INTERFACE _GNU_SOURCE)
configure_file(rpc/build.h.in generated/rpc/build.h @ONLY)
target_include_directories(roster_options INTERFACE
    ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR}/generated)
target_compile_options(roster_options INTERFACE
    -Wall -Wextra -Wpedantic -Wconversion -Wshadow -Wundef -Wstrict-prototypes
    -Wmissing-prototypes -Wold-style-definition -Wwrite-strings -Wformat=2 -Wvla
    -Wimplicit-fallthrough -fno-strict-aliasing -fno-omit-frame-pointer
    -fstack-protector-strong)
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
if(ROSTER_TESTS)
    enable_testing()
    set(Python3_ROOT_DIR /usr CACHE PATH "The Python that has the packages for the tests")
    find_package(Python3 REQUIRED COMPONENTS Interpreter)
    pkg_check_modules(CRITERION REQUIRED IMPORTED_TARGET criterion)
    if(ROSTER_SANITIZE) # An assertion expands to twenty lines of code, which run once.
        target_compile_options(PkgConfig::CRITERION INTERFACE -O0)
    endif()
    add_subdirectory(tests)
    add_subdirectory(jepsen)
elseif(CMAKE_CROSSCOMPILING) # for tests/compatibility/architectures
    add_subdirectory(tests/scenarios EXCLUDE_FROM_ALL)
endif()
