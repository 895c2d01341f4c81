# The workers' port.
add_library(workers STATIC
    leader.c
    workers.c)
target_link_libraries(workers PUBLIC admin)
