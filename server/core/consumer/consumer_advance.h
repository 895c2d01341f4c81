/* The last step of a heartbeat: the member goes as far towards its target as it may. */
#ifndef SERVER_CORE_CONSUMER_ADVANCE_H
#define SERVER_CORE_CONSUMER_ADVANCE_H

#include "server/core/consumer/consumer_report.h"
#include "server/core/consumer/reconcile.h"
#include "server/core/live/live.h"

/* Advances the member, waits for the record of that, then answers the heartbeat. */
void consumer_advance(struct coordinator *c,
                      struct live_group *live,
                      struct seat *seat,
                      const struct member *member,
                      struct call *call);

/* The target counts as far as it exists and the member subscribes to it. */
struct consumer_difference {
    struct run_set surplus; /* owned, and not in the target */
    struct run_set lacking; /* the other way round */
};
/* Each set ends when it has one run more than its maximum. If the surplus does so, the other set
 * ends there, too. */
struct consumer_difference consumer_advance_compare(const struct coordinator *c,
                                                    const struct group *group,
                                                    const struct member *member,
                                                    int32_t surplus_max,
                                                    int32_t lacking_max,
                                                    struct arena *arena);
/* The member's next step. [seat] NULL: a member that speaks the classic protocol, whose client
 * takes what it is given before it calls again. */
struct reconcile_outcome consumer_advance_look(struct coordinator *c,
                                               const struct group *group,
                                               struct seat *seat,
                                               const struct member *member,
                                               struct arena *arena,
                                               const struct consumer_report *report);

#endif
