/* When the leader looks next. It looks once in gateway.look.interval.ms, and at once after a first
 * sight. A look without an answer counts as one. Clients can cause sights at will, so looks that
 * find nothing grow rare. This file sees no clock. A zeroed eagerness looks at once. */
#ifndef SERVER_GATEWAY_LOOKER_EAGERNESS_H
#define SERVER_GATEWAY_LOOKER_EAGERNESS_H

#include <stdbool.h>
#include <stdint.h>

struct eagerness {
    int32_t looks;    /* that may still come early */
    bool is_renewed;  /* a sight has come since the last look began */
    int64_t rest_ms;  /* between the last look and an early one */
    int64_t ended_ms; /* of the last look */
    int64_t timed_ms; /* when the next look is due in any case */
};

void eagerness_sight(struct eagerness *eagerness);
int64_t eagerness_due_ms(const struct eagerness *eagerness);
void eagerness_begin_look(struct eagerness *eagerness);
/* [has_found]: the look has changed the facts. */
void eagerness_end_look(struct eagerness *eagerness,
                        bool has_found,
                        int64_t interval_ms,
                        int64_t now_ms);

#endif
