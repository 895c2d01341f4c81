/* Moves offsets between Kafka and Roster, while this node leads:
 *
 *   import.c   takes a group over, or copies its offsets for a read    R28 (takeover)
 *   mirror.c   writes changed offsets to Kafka                         R29 (mirror)
 *   visit.c    notices clients that use Kafka itself, and groups that have gone home
 *   txn.c      gives a transaction's offsets to Kafka                  R30 (transactions)
 *   learn.c    finds out what has become of them, in the group's ledger (ledger.h)
 *
 * The coordinator says what it needs (core/gateway/wishes.h), and keeps all that must outlive this
 * leader (core/facts/group_move.h). Each errand is a runner (runner.h). */
#ifndef SERVER_GATEWAY_OFFSETS_MOVER_H
#define SERVER_GATEWAY_OFFSETS_MOVER_H

#include "server/gateway/upstream/upstream.h"

struct mover;

struct mover *mover_new(struct server *server, struct upstream *upstream);
/* The log must be closed. Each commit that is under way gets its answer. */
void mover_free(struct mover *mover);

/* Takes a client's decoded TxnOffsetCommit. [done] is called once, in a later turn or at once. */
typedef void mover_done(struct call *call, const void *response);
void mover_commit(struct mover *mover, struct call *call, mover_done *done);
/* Returns an error if the request is too large for mover_commit(). */
int16_t mover_check_commit(const struct call *call);

/* ---- For operators. On a follower all is zero but the totals. ---- */

struct mover_counters {
    uint64_t takeovers;
    uint64_t takeovers_refused; /* tries that have found members at Kafka */
    uint64_t releases;          /* groups that have gone home */
    uint64_t offsets_mirrored;
    uint64_t mirror_failures;
    uint64_t transactions; /* commits in them that have succeeded */
    /* These are no totals. */
    uint64_t groups_behind; /* Kafka lacks some of their offsets */
    uint64_t groups_strayed;
    uint64_t lag_ms; /* the longest of all groups, as of the last interval */
};
const struct mover_counters *mover_counters(const struct mover *mover);

/* A group that is behind, or has members at Kafka. The texts are good until the next turn. */
struct mover_group {
    struct span name;
    int64_t lag_ms;      /* how long Kafka has lacked a change; -1: it lacks none */
    const char *trouble; /* why the last try has failed, as one word; NULL: it has not */
    int32_t strays;      /* members at Kafka; the first one is: */
    struct span client_id, client_host;
};
/* Iterates over these. [*at] begins at 0; false: the end. They may change between two calls. */
bool mover_next_group(const struct mover *mover, uint64_t *at, struct mover_group *group);
/* False while a new leader has not yet found all groups that are behind, and on a follower. */
bool mover_knows_all(const struct mover *mover);

#endif
