/* An internal request for linearizable reads by the HTTP listeners (request/read_barrier.h).
 *
 * The response has no data. After it, coordinator_state() includes every write that completed
 * before the request. */
#ifndef SERVER_CORE_GROUP_ADMIN_LINEARIZABLE_READ_H
#define SERVER_CORE_GROUP_ADMIN_LINEARIZABLE_READ_H

#include <stdint.h>

/* The API keys. The requests have no body. The second always gets a log entry, which advances the
 * state's index and timestamp. */
enum { REQUEST_READ = 20000, REQUEST_READ_BY_ENTRY = 20099 };

struct read_response {
    int16_t error_code;
};

#endif
