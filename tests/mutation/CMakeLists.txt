# The part of raftlog into which bug 2 is planted. It is compiled here, so that errors in it are
# noticed.
add_library(lazy_disk OBJECT ../mutation/lazy_disk.c)
target_link_libraries(lazy_disk PRIVATE roster_options raft_library)

add_test(NAME planted.edits COMMAND /usr/bin/python3 ../mutation/edits.py --check
         WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
python_test(planted.rules unit test_mutation.py)
