/* Answers to ConsumerGroupHeartbeat. */
#ifndef SERVER_CORE_CONSUMER_REPLY_H
#define SERVER_CORE_CONSUMER_REPLY_H

#include "server/core/call/internal.h"

/* [has_assignment]: says also which partitions the member owns. */
void consumer_reply(struct coordinator *c,
                    struct call *call,
                    const struct member *member,
                    bool has_assignment);

/* What a member owns, for an answer that lists it. */
struct consumer_reply_share {
    struct held_runs owned; /* an array; NULL while the runs have not been copied */
    int32_t partitions;
    uint64_t group;
    uint64_t member;
    uint64_t hash; /* of its holding */
};
/* Fills in [share], and answers a call of either protocol with what [make] returns. If the share is
 * large, [make] runs in slices. All else that it uses must be in the call's arena. */
void consumer_reply_share(struct coordinator *c,
                          struct call *call,
                          struct span group,
                          const struct member *member,
                          struct consumer_reply_share *share,
                          call_maker *make);
/* [make] calls this first. False: a newer call has changed the share, so this one is refused. */
bool consumer_reply_fetch(struct coordinator *c,
                          struct call *call,
                          struct consumer_reply_share *share);

/* To a member that leaves, for good (epoch -1) or to come back (-2). */
void consumer_reply_left(struct coordinator *c, struct call *call);
/* This one also answers a beat. [text]: for people; SPAN_NULL: none. */
void consumer_reply_error(struct coordinator *c,
                          struct call *call,
                          int16_t error,
                          struct span text);

#endif
