/* What a large heartbeat or JoinGroup finds out in slices, before it is decided
 * (reply_after_study()).
 *
 * A decision never pauses. It may go over 100,000 runs that stand in order, but to sort so many
 * names, or to look them up, takes ten times as long. So chores do that first. Their results are in
 * the call's arena, and serve each time that the call is decided again. */
#ifndef SERVER_CORE_CONSUMER_STUDY_H
#define SERVER_CORE_CONSUMER_STUDY_H

#include "server/core/call/internal.h"
#include "server/core/facts/run_set.h"

/* The topics that a member names. */
struct study_topics {
    uint64_t *ids; /* topic.id, ascending; some of the topics may have been deleted since */
    int32_t count;
    uint64_t unborn; /* topics from this id on were created later, and may be missing */
};

struct study {
    struct span *names; /* of the request, ascending and each once; NULL: it has few */
    int32_t names_count;
    bool has_report;
    struct run_set report; /* consumer_report_of() */
    uint64_t reporter;     /* member.id of the one who has sent it; 0: none, or it has gone */
    uint64_t newest;       /* the highest ownership epoch of what it reports and holds */

    /* Of a JoinGroup, in place of [names]; NULL: it cannot be read. */
    const struct consumer_protocol_subscription *subscription;

    uint64_t group;
    uint64_t member;
    uint64_t member_hash; /* tells whether the member still has the names that were looked up */
    bool has_topics;
    struct study_topics topics;
};

/* True: the request has many names or partitions, and the call waits until they are in order. */
bool study_reads_request(struct coordinator *c, struct call *call);
/* True: the member has many runs, and the call waits until its names have been looked up. So its
 * step gets a turn apart from what the call has done before, even if it has no names. */
bool study_looks_up_names(struct coordinator *c,
                          struct call *call,
                          const struct group *group,
                          const struct member *member);
/* The result of that; NULL: there is none for the names that the member has now. */
const struct study_topics *study_topics_of(const struct call *call, const struct member *member);

#endif
