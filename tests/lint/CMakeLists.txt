python_test(lint.rules lint test_alerts.py test_lint.py test_polling.py test_purity.py)
add_test(NAME lint.tree COMMAND ${ROSTER_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/lint.py
         ${PROJECT_SOURCE_DIR})
add_test(NAME docs.configuration
         COMMAND ${ROSTER_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/configuration.py
                 $<TARGET_FILE:rosterd> ${PROJECT_SOURCE_DIR}/docs/reference/configuration.md)
add_test(NAME lint.purity
         COMMAND ${ROSTER_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/purity.py
                 $<TARGET_FILE:rpc> $<TARGET_FILE:core> --nm ${CMAKE_NM})
python_test(lint.generated lint test_generated.py)
python_test(lint.pins lint test_pins.py)
python_test(lint.steps lint test_steps.py)
python_test(lint.tiers lint test_tiers.py)
python_test(lint.shared_routes lint test_shared_routes.py)
python_test(cluster.tables lint test_tables.py)
add_test(NAME lint.python COMMAND ${ROSTER_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/python_names.py
         ${PROJECT_SOURCE_DIR})
add_test(NAME lint.labels COMMAND ${CMAKE_COMMAND} -E chdir ${PROJECT_BINARY_DIR}
         ${CMAKE_COMMAND} -P ${CMAKE_CURRENT_SOURCE_DIR}/labels.cmake)
