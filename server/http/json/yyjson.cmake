# Defines the target yyjson_library: the system's yyjson, or else one compiled from source. That is
# ROSTER_YYJSON_SOURCE, or what deploy/source downloads. The packaging scripts find the directory in
# YYJSON_SOURCE_DIR.
set(source "${ROSTER_YYJSON_SOURCE}")
if(NOT source)
    pkg_check_modules(YYJSON QUIET IMPORTED_TARGET GLOBAL yyjson>=0.10)
    if(YYJSON_FOUND)
        add_library(yyjson_library ALIAS PkgConfig::YYJSON)
        return()
    endif()
    execute_process(COMMAND ${PROJECT_SOURCE_DIR}/deploy/source yyjson
        OUTPUT_VARIABLE source OUTPUT_STRIP_TRAILING_WHITESPACE)
endif()

if(EXISTS "${source}/src/yyjson.h")
    file(STRINGS "${source}/src/yyjson.h" yyjson_release REGEX "^#define YYJSON_VERSION_STRING")
endif()
if(NOT yyjson_release MATCHES "\"0.10.0\"")
    message(FATAL_ERROR "yyjson was not found. Install libyyjson-dev 0.10 or later, or pass "
        "-DROSTER_YYJSON_SOURCE=DIR with the top directory of yyjson 0.10.0.")
endif()
set(YYJSON_SOURCE_DIR "${source}" CACHE INTERNAL "")

add_library(yyjson_library STATIC "${source}/src/yyjson.c")
target_include_directories(yyjson_library SYSTEM PUBLIC "${source}/src")
# Roster only reads standard JSON, and converts numbers itself. The rest would take long to compile.
target_compile_definitions(yyjson_library PRIVATE YYJSON_DISABLE_WRITER=1 YYJSON_DISABLE_UTILS=1
    YYJSON_DISABLE_NON_STANDARD=1 YYJSON_DISABLE_FAST_FP_CONV=1)
# It gets Roster's hardening and sanitizers, but not its warnings.
target_link_libraries(yyjson_library PRIVATE roster_options)
target_compile_options(yyjson_library PRIVATE -w)
