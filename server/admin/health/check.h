/* Internal to the health monitor: the check of one group, and what it remembers for the next.
 * All times are on the group's clock, group_track.now_ms. */
#ifndef SERVER_ADMIN_HEALTH_CHECK_H
#define SERVER_ADMIN_HEALTH_CHECK_H

#include "server/admin/health/health.h"
#include "server/admin/health/shard_status.h"

struct shard_track {
    uint64_t classic_owner; /* member.id, from check_members() to check_shards() */
    int64_t status_ms;      /* since when it has had [status] */
    int64_t progress_ms;    /* when it last advanced, or was known to have nothing to do */
    uint32_t checkpoint;    /* a hash of its offset and text */
    uint32_t round;         /* the topic's round in which it last advanced */
    uint16_t usual_rounds;  /* the most rounds that it has needed to advance */
    uint8_t status;         /* enum shard_status */
    bool is_stalled;
    bool is_failing;
};

struct topic_track {
    uint64_t id;
    struct shard_track *shards; /* by partition */
    int32_t count;
    uint32_t round;     /* ends when nearly all running shards have advanced in it */
    bool is_subscribed; /* these two are found anew by each check */
    bool has_offsets;
    bool was_subscribed; /* at the previous check */
};

/* The lag is compared over windows, because batches make it rise and fall. */
struct lag_trend {
    int64_t window_ms;          /* when the present window began */
    double low, high;           /* in the present window */
    double previous_low;        /* in the one before */
    double base_low, base_high; /* in the last one without a rise */
    int32_t rises;              /* consecutive windows whose low has risen */
};

struct group_track {
    uint64_t term;
    int64_t checked_ms;         /* by the loop's clock */
    int64_t now_ms;             /* for how long the group has been observed */
    struct sorted_array topics; /* struct topic_track, owned, by topic.id */
    uint64_t members_sum;       /* of member.id */
    int64_t members_ms;         /* when it last changed */
    int32_t generation;
    int64_t stable_ms; /* when the group was last stable or got a new generation */
    struct lag_trend trend;
    struct group_health result;
};

struct check {
    struct health *health;
    const struct state *state;
    struct yield *yield;
    int64_t threshold_ms; /* health.threshold.ms */
    int64_t wall_ms;
    uint64_t id;
    const struct group_slot *slot; /* an empty group, if it was deleted during a yield */
    struct group_track *track;
    struct finding findings[FINDING_CODES];
    struct group_health result;

    /* From check_members(). */
    bool is_settled; /* the members have been the same for longer than a step of a deploy */
    /* From check_shards(). */
    int32_t shards_count;              /* that need an owner */
    int32_t finished_count;            /* without a lag, or consumed */
    int32_t waiting_count;             /* the others that are not paused */
    double lag;                        /* of the running shards */
    int32_t strikes[FINDING_EXAMPLES]; /* of the shards of FINDING_BACKING_OFF, descending */
};

/* Counts steps and may yield. Afterwards only check->slot is a valid pointer into the state. */
void check_step(struct check *check, size_t bytes);
/* Finds or starts the track of a topic. NULL: [topic] is NULL, or health.max.shards is reached. */
struct topic_track *check_topic(struct check *check, const struct topic *topic);
void check_drop_topic(struct health *health, struct group_track *group, struct topic_track *topic);
/* NULL as for health_of_group(). */
const struct group_track *check_track_of(const struct health *health, uint64_t group);

/* The stages, in this order. Each may yield. */
void check_members(struct check *check);
void check_shards(struct check *check);
void check_group(struct check *check);
void check_history(struct check *check);

#endif
