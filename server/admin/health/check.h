/* Internal to the health monitor: the check of one group, and what it remembers for the next.
 * All times are on the group's clock, group_track.now_ms. */
#ifndef SERVER_ADMIN_HEALTH_CHECK_H
#define SERVER_ADMIN_HEALTH_CHECK_H

#include "server/admin/health/backlog.h"
#include "server/admin/health/health.h"
#include "server/admin/health/shard_status.h"
#include "server/admin/lag.h"

struct shard_track {
    uint64_t classic_owner;  /* member.id, from check_members() to check_shards() */
    int64_t status_ms;       /* since when it has had [status] */
    int64_t progress_ms;     /* when it last advanced, or was known to have nothing to do */
    int64_t excused_ms;      /* the same, or when its lag last had a harmless explanation */
    int64_t position, end;   /* at the last check; -1: unknown */
    int64_t end_ms;          /* when the end last moved */
    struct backlog *backlog; /* owned; NULL without a lag */
    uint8_t status;          /* enum shard_status */
    bool is_stalled;
    bool is_failing;
    bool is_abandoned;  /* a blocked owner has left, and the group is empty */
    bool is_unverified; /* not seen to keep up since a gap in the observations */
};

struct topic_track {
    uint64_t id;
    struct shard_track *shards; /* by partition */
    int32_t count;
    bool is_subscribed; /* these two are found anew by each check */
    bool has_offsets;
    bool was_subscribed; /* these two are from the previous check */
    bool had_backlog;
};

struct group_track {
    uint64_t term;
    int64_t checked_ms;         /* by the loop's clock */
    int64_t now_ms;             /* for how long the group has been observed */
    struct sorted_array topics; /* struct topic_track, owned, by topic.id */
    uint64_t members_sum;       /* of member.id */
    int64_t members_ms;         /* when it last changed */
    int64_t resolved_ms;        /* when all subscribed topics last existed */
    int32_t generation;
    int64_t stable_ms; /* when the group was last stable or got a new generation */
    int32_t poll_ms;   /* max.poll.interval.ms of the last consumer seen; 0: none */
    int64_t outage_ms; /* the last checked_ms at which most members had failures */
    bool has_result;
    struct group_health result;
};

struct check {
    struct health *health;
    const struct state *state;
    struct yield *yield;
    int64_t threshold_ms; /* the group's */
    int64_t brief_ms;  /* at most the server's, for periods that the pace of work does not affect */
    bool is_inherited; /* an earlier leader may have had findings */
    bool is_disabled[FINDING_CODES];
    int64_t wall_ms;
    uint64_t id;
    const struct group_slot *slot; /* an empty group, if it was deleted during a yield */
    struct group_track *track;
    struct finding findings[FINDING_CODES];
    struct group_health result;

    /* From check_members(). */
    bool is_settled; /* the members have been the same for longer than a step of a deploy */
    /* From check_shards(). */
    int32_t shards_count;    /* that need an owner */
    int32_t finished_count;  /* without a lag, or consumed */
    int32_t waiting_count;   /* the others that are not paused */
    int32_t strikes;         /* of the shards of FINDING_BACKING_OFF */
    int64_t saved_ms;        /* the wall time of the last commit of the first of them; 0: none */
    int64_t any_saved_ms;    /* the same for the last commit of any shard */
    int32_t most_strikes[2]; /* of any two shards, descending */
    bool lacks_ends;         /* of Kafka's partitions */
};

/* One shard at this moment. */
struct sample {
    struct topic_track *topic;
    int32_t partition;
    struct shard_track *track;
    const struct member *owner;
    const struct offset_row *row;
    struct lag raw;
    /* From check_progress_track(). */
    int64_t lag;         /* the part that counts as work; -1: unknown */
    int64_t stall_ms;    /* how long it may go without progress */
    bool may_be_aborted; /* the lag may consist of an aborted transaction */
};

/* Notes that a finding cannot be ruled out yet, so the group is not known to be healthy. */
void check_await(struct check *check, enum finding_code code);
/* Whether a condition has lasted for the period. Awaits one that may predate this leader. */
bool check_lasts(struct check *check, enum finding_code code, int64_t since_ms, int64_t period_ms);
/* Adds a shard to a finding. Returns the finding if it is the first, and otherwise NULL. */
struct finding *check_report(struct check *check, enum finding_code code, const struct sample *s);
/* The first is called before the shard's status is updated, and the second after. */
void check_progress_track(struct check *check, const struct topic *topic, struct sample *s);
void check_progress(struct check *check, const struct topic *topic, const struct sample *s);
void check_progress_report_uncertain(struct check *check, const struct sample *s);

/* Counts steps and may yield. Afterwards only check->slot is a valid pointer into the state. */
void check_step(struct check *check, size_t bytes);
/* Finds or starts the track of a topic. NULL: [topic] is NULL, or health.max.shards is reached. */
struct topic_track *check_topic(struct check *check, const struct topic *topic);
void check_drop_topic(struct health *health, struct group_track *group, struct topic_track *topic);
/* NULL: this node does not lead, or does not track the shard. */
const struct shard_track *check_track_of(const struct health *health,
                                         uint64_t group,
                                         uint64_t topic,
                                         int32_t partition);

/* The stages, in this order. Each may yield. */
void check_members(struct check *check);
void check_shards(struct check *check);
void check_group(struct check *check);
void check_ejected(struct check *check);
void check_history(struct check *check);
void check_foreign_changes(struct check *check);

#endif
