/* The steps of placement (placement.h) around the assignor. They run in any thread.
 *
 * 1. placement_roles.c chooses the active members. A spare inherits the shards of the member that
 * it replaces, so the assignor finds nothing else to move.
 * 2. placement_assign.c runs the assignor for the active members and the unpinned shards. A member
 * that is away only keeps its target.
 * 3. placement_limit.c enforces max_shards, and returns to draining members what nobody can take.
 * 4. placement_avoid.c keeps shards away from members on which work has failed or may crash.
 * 5. placement_warmup.c derives the target from the plan, without the moves that await a warm-up.
 *
 * Around these, placement_pause.c returns paused shards to their former owners.
 *
 * Members and topics are indices into the job's input. */
#ifndef SERVER_CORE_GROUP_CONSUMER_PLACEMENT_PLACEMENT_STEPS_H
#define SERVER_CORE_GROUP_CONSUMER_PLACEMENT_PLACEMENT_STEPS_H

#include "server/core/group/consumer/placement/plan.h"
#include "server/core/group/consumer/target/job.h"

enum { NO_MEMBER = -1 };

struct placement_pin {
    int32_t topic, partition, member;
};

/* A suspect shard (strikes.h). */
struct placement_suspect {
    int32_t topic, partition;
    int32_t owner_worked_ms; /* plan_member.worked_ms of the owner that crashed last */
};

struct placement_input {
    int64_t now_ms;
    int32_t delay_ms;
    int32_t max_shards; /* INT32_MAX: no limit */
    struct placement_pin *pins;
    int32_t pins_count;
    struct placement_suspect *suspects;
    int32_t suspects_count;
    struct range_set sought; /* under max_shards: the shards of the group's latest seek */
};

struct placed_shard {
    int32_t topic, partition;
    /* Its owner, or NO_MEMBER: */
    int32_t target;  /* in the group's target, if that member still subscribes */
    int32_t current; /* for the assignor: the same, or the member that will take over */
    int32_t planned; /* in the result */
    int32_t former;  /* before a pause (consumer_former_of()) */
    int64_t due_ms;  /* the end of the warm-up for its move to [current]; 0: none */
    bool is_withheld;
    bool is_suspended; /* withheld only for a pause or a back-off; see assignable.resumed */
    bool is_pinned;
    bool is_suspect;
    bool avoids_young; /* it is a suspect, and its last owner crashed young */
};

/* As in struct plan_member. */
struct placement_ages {
    int32_t uptime_ms, worked_ms;
};

struct placement_run {
    const struct job *job;
    struct plan_member *members; /* of job->plan */
    int32_t members_count;
    struct placed_shard *shards; /* by topic and partition */
    int32_t shards_count;
    int32_t *first;                      /* per topic: the index of its partition 0 */
    struct placement_ages *highest_ages; /* per topic, of its subscribers; NULL without suspects */
    bool passes_over_young;              /* see placement_is_passed_over() */
    int32_t
        crashed_worked_ms; /* the highest owner_worked_ms of the shards that avoid young members */
    struct arena *scratch;
};

/* Like assignor_assign(), for a job with a placement. Completes job->plan. */
struct assignor_result placement_assign(const struct job *job, struct arena *scratch);

/* ---- For the steps ---- */

/* NULL: the job has no such shard. [topic] may be -1. */
struct placed_shard *placement_shard(const struct placement_run *run,
                                     int32_t topic,
                                     int32_t partition);
bool placement_subscribes(const struct placement_run *run, int32_t member, int32_t topic);
/* Returns [count] copies of [value] in the scratch arena. */
int32_t *placement_ints(const struct placement_run *run, int32_t count, int32_t value);

/* Sets [former], and [current] for the shards that are paused or were just resumed. */
void placement_read_former(const struct placement_run *run);
/* Whether the shard was paused, and now returns to an active member. */
bool placement_is_resumed(const struct placement_run *run, const struct placed_shard *shard);
/* For each resumed shard, clears [current] of one that its member has gained during the pause. */
void placement_release_substitutes(const struct placement_run *run);
void placement_write_former(const struct placement_run *run);
/* Sets the roles, and changes [current] for inherited shards. */
void placement_choose_roles(const struct placement_run *run);
/* Returns the number of shards for which no active member has room. */
int32_t placement_limit(const struct placement_run *run);
/* Plans unowned shards for the members that are still draining. */
void placement_keep_unowned(const struct placement_run *run);
/* Retains the draining members that the suspended shards would need if they were resumed now. */
void placement_retain(const struct placement_run *run);
/* How many more shards each member could have, given [planned]. In the scratch arena. */
int32_t *placement_rooms(const struct placement_run *run);
/* Sets [is_suspect] and [avoids_young] of the shards, and the run's fields about ages. Needs the
 * roles and the pins. */
void placement_mark_suspects(struct placement_run *run);
/* Whether the assignor must leave out an active member, because it may be the one that keeps
 * crashing and single shards cannot be redirected. */
bool placement_is_passed_over(const struct placement_run *run, int32_t member);
/* Both change [planned], but only for shards that would get a new owner. */
void placement_avoid_ejected(const struct placement_run *run);
void placement_place_suspects(const struct placement_run *run);
/* Sets [current] for the moves that the previous plan has deferred. */
void placement_resume_moves(const struct placement_run *run);
/* Call when the plan is written. Resets [planned] to [target] for the moves that must wait. */
void placement_defer_moves(const struct placement_run *run);

#endif
