# The workers' port.
add_library(workers STATIC
    beat_answer.c
    beat_request.c
    beats.c
    board.c
    leader.c
    leave.c
    listing.c
    owner.c
    watch.c
    workers.c)
target_link_libraries(workers PUBLIC admin)
