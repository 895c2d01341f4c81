# The Python library and the conformance suite. test_libraries.py has all four libraries.
set(clients ${PROJECT_SOURCE_DIR}/rpc/clients)
set(files abnormal_ends client docstrings errors exit fakes holds offsets probes topics wait_for
    watchdog worker)
list(TRANSFORM files REPLACE ".+" "${clients}/python/tests/test_\\0.py")
python_test(libraries.python integration ${files})
python_test(libraries.processes integration ${clients}/python/tests/test_processes.py)
python_test(libraries.leases integration ${clients}/python/tests/test_pid_1.py
    ${clients}/python/tests/test_threads.py)
python_test(libraries.routing integration ${clients}/python/tests/test_routing.py
    test_routing_example.py)
python_test(libraries.stalls integration ${clients}/python/tests/test_stalls.py)
add_test(NAME libraries.conformance COMMAND ${ROSTER_PYTHON} ${clients}/conformance/run
    -- ${ROSTER_PYTHON} ${clients}/python/tests/counter.py)
python_test(libraries.page integration test_page.py test_readme.py test_stateful.py)
set_tests_properties(libraries.page libraries.python libraries.processes libraries.conformance
    libraries.leases libraries.routing libraries.stalls PROPERTIES TIMEOUT 600 LABELS integration
    ENVIRONMENT "ROSTERD=$<TARGET_FILE:rosterd>;PYTHONPATH=${clients}/python")
add_test(NAME libraries.work COMMAND ${ROSTER_PYTHON} ${clients}/conformance/run --supervisor
    -- ${CMAKE_CURRENT_SOURCE_DIR}/work_counter)
add_test(NAME libraries.all_shards COMMAND ${ROSTER_PYTHON} ${clients}/conformance/run --supervisor
    --one-process -- ${CMAKE_CURRENT_SOURCE_DIR}/work_counter --all-shards)
set_tests_properties(libraries.work libraries.all_shards PROPERTIES TIMEOUT 600 LABELS integration
    ENVIRONMENT
    "ROSTERD=$<TARGET_FILE:rosterd>;ROSTERCTL=$<TARGET_FILE:rosterctl>;PYTHON=${ROSTER_PYTHON}")
# These have leases of two seconds, or many workers at once, so no other test may stall them.
set_tests_properties(libraries.conformance libraries.leases libraries.work libraries.all_shards
    PROPERTIES RUN_SERIAL ON)
python_test(libraries.edits lint test_mutations.py)
