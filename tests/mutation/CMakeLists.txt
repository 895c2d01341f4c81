# The part of raftlog into which mutation 2 is compiled. It is compiled here, so that errors in it are
# noticed.
add_library(lazy_disk OBJECT ../mutation/lazy_disk.c)
target_link_libraries(lazy_disk PRIVATE roster_options raft_library)

add_test(NAME mutation.edits COMMAND ${Python3_EXECUTABLE} ../mutation/edits.py --check
         WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
set_tests_properties(mutation.edits PROPERTIES LABELS lint)
python_test(mutation.rules unit test_mutation.py)
