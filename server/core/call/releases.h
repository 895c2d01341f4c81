/* Which groups this leader has given back to Kafka, so that a fetch notices if its own has left
 * meanwhile. Names share the places. A fetch that fails for another group's release comes again. */
#ifndef SERVER_CORE_CALL_RELEASES_H
#define SERVER_CORE_CALL_RELEASES_H

#include "server/core/store/hash.h"

enum { RELEASES_PLACES = 1024 };

struct releases {
    uint64_t by[RELEASES_PLACES]; /* the last proposal that has released such a name; 0: none */
};

static inline size_t releases_place(struct span group)
{
    return (size_t)(hash_end(hash_span(hash_begin(0), group)) % RELEASES_PLACES);
}

#endif
