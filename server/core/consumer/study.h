/* What a large heartbeat, JoinGroup or beat finds out in slices, before it is decided
 * (reply_after_study()).
 *
 * A decision never pauses. It may go over 100,000 runs that stand in order, but to sort so many
 * names, or to look them up, takes ten times as long. So chores do that first. Their results are in
 * the call's arena, and serve each time that the call is decided again. */
#ifndef SERVER_CORE_CONSUMER_STUDY_H
#define SERVER_CORE_CONSUMER_STUDY_H

#include "server/core/call/internal.h"
#include "server/core/consumer/difference.h"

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
    struct topic_view_named topics;

    /* Only a member with more than LIMIT_COMPARED_RUNS needs these. */
    bool has_difference;
    struct reconcile_difference difference;
    struct difference_basis basis; /* what the difference was found for */
    int64_t began_ms;              /* of the last try */
    int64_t compared_ms;           /* how long the earlier ones took until their decisions */
};

/* True: the request has many names or partitions, and the call waits until they are in order. */
bool study_reads_request(struct coordinator *c, struct call *call);
/* True: the member has many runs, and the call waits until its names have been looked up. So its
 * step gets a turn apart from what the call has done before, even if it has no names. Then this
 * goes on with study_compares(). */
bool study_prepares_step(struct coordinator *c,
                         struct call *call,
                         const struct group *group,
                         const struct member *member);
/* True: the member has more than LIMIT_COMPARED_RUNS, and the call waits until it has been compared
 * with its target. It waits again if either changes meanwhile. Other members must not be able to
 * starve it, so the group's next target is put off whenever one has overtaken the comparison.
 * A call gets an error once its tries have taken LIMIT_WAITS_MS: R11 (deadlines).
 *
 * The group must be live, and [room] must be the same each time for one call. */
bool study_compares(struct coordinator *c,
                    struct call *call,
                    const struct group *group,
                    const struct member *member,
                    struct difference_room room);
/* The results of these two; NULL: there is none for the member as it is now. */
const struct topic_view_named *study_topics_of(const struct call *call,
                                               const struct member *member);
const struct reconcile_difference *study_difference_of(const struct call *call,
                                                       const struct group *group,
                                                       const struct member *member);

#endif
