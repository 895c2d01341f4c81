/* Checks the guarantees of docs/internals/invariants.md. The oracle sees every request, every
 * response with its time and node, and the state after each record. It fails the run at the first
 * violation. */
#ifndef TESTS_SIMULATION_CLUSTER_ORACLE_ORACLE_H
#define TESTS_SIMULATION_CLUSTER_ORACLE_ORACLE_H

#include "tests/simulation/cluster/clients/channel.h"
#include "tests/simulation/cluster/oracle/dict.h"
#include "tests/simulation/cluster/oracle/machine.h"

/* One partition of an OffsetCommit. Its id is also the committed offset, and is in the metadata. */
struct op {
    uint64_t id;
    int32_t generation;
    char member_id[TEXT];
    char instance_id[TEXT];
    bool is_seek; /* part of a GroupSeek, not of a commit */
    bool is_acknowledged;
    bool is_rejected;
    bool may_be_ignored; /* a rewind, or not by the owner, where it stands in the log */
    /* the position in the log at which the commit took effect; 0: it has not so far */
    uint64_t position;
};

/* The offset that a partition had from this position in the log on. */
struct version {
    uint64_t position;
    int64_t op; /* the commit, whose number is the offset; -1: none; -2 - N: a start at N */
};

struct cell {
    struct cell *next;
    char group[TEXT];
    char topic[TEXT];
    int32_t partition;
    struct version *versions;
    size_t count, cap;
};

struct owners; /* oracle_owners.c */

struct oracle {
    struct dict *dict;
    struct op *ops;
    size_t ops_count, ops_cap;
    struct cell *cells;
    struct owners *owners;  /* allocated on first use */
    uint64_t seen_position; /* the newest state that any response has shown */
    uint64_t acknowledged, fenced, reads, generations, evictions, stale, taken, members_fenced,
        granted;
};

void oracle_init(struct sim *sim);
void oracle_close(struct sim *sim);

/* ---- oracle_requests.c: each request and its response ---- */

void oracle_sent(struct sim *sim, struct message *message);
void oracle_received(struct sim *sim, const struct machine *machine, struct message *message);
void oracle_on_response(struct sim *sim,
                        const struct machine *machine,
                        struct message *message,
                        const void *response);
void oracle_lost(struct sim *sim, const struct message *message);
/* An error that fences a member must not be based on state older than what any client had seen
 * before the request. */
void oracle_check_fencing_error(struct sim *sim,
                                const struct machine *machine,
                                const struct message *message,
                                int16_t error);
void oracle_check_bound(struct sim *sim,
                        const struct machine *machine,
                        const struct message *message);

/* ---- oracle_log.c: each record ---- */

void oracle_proposed(struct sim *sim, const struct machine *machine, struct span records);
/* Call this before and after the reference applies a proposal. */
void oracle_applies(struct sim *sim, struct span records);
void oracle_applied(struct sim *sim, struct span records);

/* ---- oracle_groups.c: members and generations ---- */

void oracle_logged(struct sim *sim, const struct machine *machine, const char *line);
void oracle_elected(struct sim *sim, const struct machine *machine);
/* Records activity of the member. [delayed] counts its requests that now wait. */
void oracle_renew_session(struct sim *sim,
                          const struct machine *machine,
                          const struct group *group,
                          const struct member *member,
                          int parked);
/* Checks that the session of a member that is being removed has really expired. */
void oracle_check_session_expired(struct sim *sim,
                                  const struct machine *machine,
                                  const struct group *group,
                                  const struct member *member);
/* Returns whether the machine has given a reason for this removal before, which was checked
 * then. */
bool oracle_has_reason(const struct sim *sim,
                       const struct machine *machine,
                       const struct group *group,
                       const struct member *member);
bool oracle_may_remove(struct sim *sim,
                       const struct machine *machine,
                       const struct group *group,
                       const struct member *member,
                       bool is_rejoin);
/* Fails the run unless oracle_may_remove(). */
void oracle_check_removal(struct sim *sim,
                          const struct machine *machine,
                          const struct group *group,
                          const struct member *member,
                          bool is_rejoin);
/* An assignment in readable form: the text itself, or a number for other bytes. */
void oracle_assignment_text(char text[2 * TEXT], struct span assignment);
/* A group's leader is about to send this assignment. */
void oracle_assigned(struct sim *sim, const char *text);
void oracle_record_generation(struct sim *sim, const struct group *group);
void oracle_record_downgrade(struct sim *sim, const struct group *group);
/* The log is about to remove these members from the group. */
void oracle_record_removal(struct sim *sim,
                           const struct group *group,
                           const struct record_members_removed *removed);
void oracle_record_assignment(struct sim *sim, const struct group *group);
void oracle_check_join(struct sim *sim,
                       const struct machine *machine,
                       const struct message *message,
                       const struct join_group_response *response);
void oracle_check_sync(struct sim *sim,
                       const struct machine *machine,
                       const struct message *message,
                       const struct sync_group_response *response);

/* ---- oracle_offsets.c: the offsets as registers ---- */

struct op *oracle_new_op(struct sim *sim);
struct op *oracle_op(struct sim *sim, int64_t id);
void oracle_offset_written(struct sim *sim,
                           const struct group *group,
                           const struct topic *topic,
                           int32_t partition,
                           struct span metadata);
/* The group's start is in the log, and the partition now has this offset: R34 (start). */
void oracle_offset_started(struct sim *sim,
                           const struct group *group,
                           const struct topic *topic,
                           const struct offset_row *row);
/* A commit is in the log, and this entry of it was not stored. [is_rewind]: it is a member's, and
 * below the stored offset. */
void oracle_offset_skipped(struct sim *sim,
                           const struct group *group,
                           const struct topic *topic,
                           int32_t partition,
                           struct span metadata,
                           bool is_rewind);
/* Offsets were deleted: all of the group, all of the topic, or a single one. Parameters that are
 * NULL or -1 do not count. */
void oracle_offsets_gone(struct sim *sim, const char *group, const char *topic, int32_t partition);
/* Checks an offset that a read has shown, which must be a value between the positions [low] and
 * [high]. */
void oracle_check_read(struct sim *sim,
                       const char *group,
                       struct span topic,
                       int32_t partition,
                       int64_t offset,
                       struct span metadata,
                       uint64_t low,
                       uint64_t high);
/* Checks that a read of all offsets has left out none. */
void oracle_check_complete(struct sim *sim,
                           const char *group,
                           const struct offset_fetch_response_topic *topics,
                           int32_t count,
                           uint64_t low,
                           uint64_t high);
/* Checks that the state agrees with the history. */
void oracle_check_cells(struct sim *sim);

/* ---- Helpers ---- */

static inline void oracle_text(char text[TEXT], struct span from)
{
    size_t len = from.len < TEXT - 1 ? from.len : TEXT - 1;
    if (len > 0) {
        memcpy(text, from.data, len);
    }
    text[len] = 0;
}

/* The identity of a member, which is the same for all incarnations of a static one. */
void oracle_identity(const struct sim *sim, const char *member_id, char identity[TEXT]);

#endif
