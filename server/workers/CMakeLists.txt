# The workers' port.
add_library(workers STATIC
    beat_answer.c
    beat_request.c
    beats.c
    leader.c
    leave.c
    workers.c)
target_link_libraries(workers PUBLIC admin)
