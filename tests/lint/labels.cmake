# Fails if a test has none of the labels by which tests/run selects. Runs in the build directory.
set(labels "unit|scenario|simulation|integration|lint")
execute_process(COMMAND ${CMAKE_CTEST_COMMAND} -N -LE "^(${labels})$" OUTPUT_VARIABLE listing)
if(NOT listing MATCHES "Total Tests: 0")
    message(FATAL_ERROR "These tests need one of the labels ${labels}:\n${listing}")
endif()
