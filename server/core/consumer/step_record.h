/* The record of a member's step (reconcile.h). It lists all that the member holds, or only the runs
 * that change if these are few of many. */
#ifndef SERVER_CORE_CONSUMER_STEP_RECORD_H
#define SERVER_CORE_CONSUMER_STEP_RECORD_H

#include "server/core/consumer/reconcile.h"
#include "server/core/live/live.h"

/* Adds it to the batch, as batch_add() does. [is_away]: the member leaves for a while. */
bool step_record_add(struct coordinator *c,
                     struct live_group *live,
                     struct call *call,
                     struct seat *seat,
                     const struct member *member,
                     const struct reconcile_outcome *outcome,
                     bool is_away);

#endif
