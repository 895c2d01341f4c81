# Prints the contents of a node's data directory as JSON lines (README.md).
add_executable(logdump
    copy.c
    facts.c
    json.c
    main.c
    names.c
    replay.c)
target_link_libraries(logdump PRIVATE core raftlog)

add_test(NAME jepsen.logdump COMMAND /usr/bin/python3 -W ignore -m unittest -v test_logdump
         WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
set_tests_properties(jepsen.logdump PROPERTIES LABELS long
    ENVIRONMENT "ROSTERD=$<TARGET_FILE:rosterd>;LOGDUMP=$<TARGET_FILE:logdump>")
