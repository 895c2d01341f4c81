# The workers' port.
add_library(workers STATIC
    beat_answer.c
    beat_request.c
    beats.c
    board.c
    description.c
    leader.c
    leave.c
    listing.c
    owner.c
    watch.c
    workers.c)
embed(workers description_file ${PROJECT_SOURCE_DIR}/docs/workers.openapi.json)
target_link_libraries(workers PUBLIC admin)
