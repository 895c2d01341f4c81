/* The last stage of a ConsumerGroupHeartbeat: reconciles the member with its target assignment
 * (KIP-848) and writes the result. The state machine itself is in reconcile.h. */
#ifndef SERVER_CORE_GROUP_CONSUMER_MEMBER_CONSUMER_ADVANCE_H
#define SERVER_CORE_GROUP_CONSUMER_MEMBER_CONSUMER_ADVANCE_H

#include "server/core/group/consumer/member/consumer_report.h"
#include "server/core/group/consumer/member/reconcile.h"
#include "server/core/group/runtime/runtime.h"

/* Reconciles the member, and responds once any resulting record is applied. */
void consumer_advance(struct coordinator *c,
                      struct group_runtime *runtime,
                      struct member_session *session,
                      const struct member *member,
                      struct request *req);

/* Computes the member's next state, in the effects arena. [session] is NULL for a classic member,
 * whose client always installs an assignment before its next request. */
struct reconcile_outcome consumer_advance_compute(struct coordinator *c,
                                                  const struct group *group,
                                                  struct member_session *session,
                                                  const struct member *member,
                                                  const struct consumer_report *report);

/* Adds the outcome to the group's batch, as batch_add() does. [is_away]: a static member leaves
 * temporarily (member epoch -2). */
bool consumer_advance_propose(struct coordinator *c,
                              struct group_runtime *runtime,
                              struct request *req,
                              struct member_session *session,
                              const struct member *member,
                              const struct reconcile_outcome *outcome,
                              bool is_away);

#endif
