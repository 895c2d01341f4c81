/* One member of a group that behaves like a consumer. It finds the coordinator, joins, syncs, sends
 * heartbeats and commits. If something goes wrong, it finds the coordinator again and tries once
 * more.
 *
 *   AWAY -> JOINING -> [DELAYING ->] SYNCING -> STABLE -> LEAVING -> AWAY
 *              ^______________________________|
 *
 * In every phase except AWAY the member may have no link. It then looks for the coordinator, with
 * growing pauses, and continues where it was. */
#ifndef TESTS_BENCHMARKS_LOADGEN_MEMBER_H
#define TESTS_BENCHMARKS_LOADGEN_MEMBER_H

#include <stdint.h>
#include <uv.h>

#include "rpc/base/span.h"
#include "tests/benchmarks/loadgen/directory.h"

enum { MEMBER_ID_BYTES_MAX = 128, MEMBER_PARTITIONS_MAX = 64 };

enum member_phase {
    MEMBER_AWAY,
    MEMBER_JOINING,
    MEMBER_DELAYING, /* the leader takes a while to assign */
    MEMBER_SYNCING,
    MEMBER_STABLE,
    MEMBER_LEAVING,
};

struct member_commit {
    /* an offset has to be committed; the member tries until it is acknowledged or fenced */
    bool is_open;
    bool is_sent;
    int partition;
    int64_t offset;
    int32_t generation; /* under which it was begun */
    uint64_t begun_ns;
};

struct load_member {
    struct population_group *group;
    int number; /* in the group */
    enum member_phase phase;
    char id[MEMBER_ID_BYTES_MAX];
    size_t id_len; /* 0: none yet */
    int32_t generation;
    bool is_leader;
    /* if it leads: the ids of all members, in one allocation with their bytes */
    struct span *others;
    int others_count;
    int partitions[MEMBER_PARTITIONS_MAX];
    int partitions_count;

    struct link *link; /* NULL: it looks for the coordinator */
    struct directory_question question;
    bool is_asking;
    unsigned backoff_ms;
    uv_timer_t timer;
    bool heartbeat_in_flight; /* a heartbeat is under way */
    uint64_t heard_ns;        /* when the last heartbeat was accepted */
    struct member_commit commit;
};

void member_init(struct load_member *member, struct population_group *group, int number);
/* In AWAY: begins to join, without a member id. */
void member_start(struct load_member *member);
/* In STABLE: leaves, and is in AWAY afterwards. */
void member_leave(struct load_member *member);
/* In STABLE, with nothing on its link: gives the link back and sends nothing any more. */
void member_park(struct load_member *member);
/* In STABLE, without an open commit: commits the next offset of one of its partitions. Returns
 * false if it has no partition. */
bool member_commit(struct load_member *member);

static inline struct span member_id(const struct load_member *member)
{
    return span_of(member->id, member->id_len);
}

#endif
