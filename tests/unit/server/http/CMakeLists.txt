add_executable(test_run_queue test_run_queue.c)
target_link_libraries(test_run_queue PRIVATE http PkgConfig::CRITERION)
add_test(NAME http.run_queue COMMAND test_run_queue)
