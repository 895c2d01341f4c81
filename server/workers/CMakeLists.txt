# The workers' port.
add_library(workers STATIC
    heartbeat_encode.c
    heartbeat_decode.c
    heartbeat.c
    watch_cache.c
    leave.c
    owners_response.c
    owner.c
    watch.c
    workers.c)
target_link_libraries(workers PUBLIC admin)
