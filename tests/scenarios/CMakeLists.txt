# One program runs all transcripts, and ctest runs each file as a test of its own.
add_executable(run_scenarios
    runner/commands.c
    runner/enums.c
    runner/names.c
    runner/parse.c
    runner/print.c
    runner/run_scenarios.c
    runner/saved_log.c
    runner/world.c)
target_link_libraries(run_scenarios PRIVATE server core rpc)

file(GLOB scenarios CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */*.txt)
foreach(scenario ${scenarios})
    string(REGEX REPLACE "(.*)/(.*)[.]txt" "scenario.\\1.\\2" name ${scenario})
    add_test(NAME ${name} COMMAND run_scenarios ${CMAKE_CURRENT_SOURCE_DIR}/${scenario})
endforeach()
