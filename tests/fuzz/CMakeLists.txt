# Fuzz targets. Each is a file with LLVMFuzzerTestOneInput().
#
#   always             a test replays its corpus, with a main() of our own
#   the preset fuzz    also builds the libFuzzer program fuzz_<name>, with the libraries under
#                      test compiled for coverage; run it as fuzz_<name> tests/fuzz/corpus/<name>
#
# roster_fuzz(<name> <source> <library under test>...), corpus in corpus/<name>.
function(roster_fuzz name source)
    set(corpus ${PROJECT_SOURCE_DIR}/tests/fuzz/corpus/${name})
    add_executable(replay_${name} ${source} ${PROJECT_SOURCE_DIR}/tests/fuzz/replay.c)
    target_link_libraries(replay_${name} PRIVATE ${ARGN})
    add_test(NAME fuzz.${name} COMMAND replay_${name} ${corpus})
    if(NOT ROSTER_FUZZ)
        return()
    endif()
    set(sources ${source})
    set(needs)
    foreach(library ${ARGN})
        get_target_property(folder ${library} SOURCE_DIR)
        get_target_property(files ${library} SOURCES)
        list(TRANSFORM files PREPEND ${folder}/ REGEX "^[^/]")
        list(APPEND sources ${files})
        get_target_property(links ${library} LINK_LIBRARIES)
        list(APPEND needs ${links})
    endforeach()
    list(REMOVE_ITEM needs ${ARGN})
    add_executable(fuzz_${name} ${sources})
    add_dependencies(fuzzers fuzz_${name})
    target_link_libraries(fuzz_${name} PRIVATE ${needs})
    target_compile_options(fuzz_${name} PRIVATE -fsanitize=fuzzer,address,undefined
                           -fno-sanitize-recover=all)
    target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer,address,undefined)
endfunction()

if(ROSTER_FUZZ AND NOT CMAKE_C_COMPILER_ID MATCHES "Clang")
    message(FATAL_ERROR "ROSTER_FUZZ needs clang: use `cmake --preset fuzz`")
elseif(ROSTER_FUZZ)
    add_custom_target(fuzzers)
endif()

foreach(area auth rewrite rpc core raftlog tls gateway http)
    if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${area}/CMakeLists.txt)
        add_subdirectory(${area})
    endif()
endforeach()
