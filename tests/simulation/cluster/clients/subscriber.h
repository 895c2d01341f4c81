/* A subscriber is a simulated member of a consumer group (KIP-848), modelled on Kafka's clients.
 *
 *   OFF -> JOINING -> MEMBER -> LEAVING -> OFF
 *             ^---error----'
 *
 * One heartbeat is in flight at a time. An assignment in a response becomes the target. The
 * subscriber revokes the partitions outside the target, which takes time, then takes the new ones
 * from its latest target and acknowledges them in a heartbeat. After an error it sends a full
 * heartbeat. On UNKNOWN_MEMBER_ID or FENCED_MEMBER_EPOCH it drops all partitions and rejoins with
 * the same member id. Some subscribers deviate from this as real clients do (quirks.h).
 *
 * It reports its claims to the oracle. A claim starts when the subscriber takes a partition, and
 * ends when it has revoked it, is fenced or crashes. So it covers the use of a partition, whether
 * or not the heartbeats list it. A paused subscriber keeps its claims. */
#ifndef TESTS_SIMULATION_CLUSTER_CLIENTS_SUBSCRIBER_H
#define TESTS_SIMULATION_CLUSTER_CLIENTS_SUBSCRIBER_H

#include "tests/simulation/cluster/clients/channel.h"
#include "tests/simulation/cluster/clients/partition_set.h"
#include "tests/simulation/cluster/clients/quirks.h"

enum subscriber_state {
    SUBSCRIBER_OFF,
    SUBSCRIBER_JOINING,
    SUBSCRIBER_SYNCING, /* classic protocol: it has a generation, and no assignment yet */
    SUBSCRIBER_MEMBER,
    SUBSCRIBER_LEAVING
};

/* The topics to which it subscribes, and the assignor that it prefers. */
struct subscription {
    int names;    /* bit i: topic t<i> */
    int pattern;  /* a regular expression; 0: none (subscriber_heartbeat.c) */
    int assignor; /* 0: the group's default */
};

/* The positions that an eager subscriber keeps while it rejoins (quirks.h). */
struct kept_positions {
    struct partition_set partitions;
    uint64_t log_position; /* sim->position when it last used them */
    uint64_t member;       /* its member then, as a number; 0: none */
};

/* More state of a subscriber that speaks the classic protocol (classic.h). */
struct classic {
    bool is_cooperative; /* it keeps its partitions while it joins */
    int16_t version;     /* of its subscription */
    int16_t join_version, sync_version, heartbeat_version;
    int32_t synced_generation; /* of its last successful SyncGroup; 0: none */
    struct kept_positions kept;
    char protocol[TEXT];           /* as JoinGroup said */
    struct uuid requested[TOPICS]; /* the topic ids when it requested its assignment */
    /* the assignment that it makes if it leads; NULL: it does not lead */
    struct classic_plan *plan;
};

struct subscriber {
    struct sim *sim;
    int number;
    int group;
    int16_t version, commit_version;
    bool is_static;
    bool sends_all; /* each of its requests has all fields */
    struct quirks quirks;
    bool is_classic;
    struct classic classic;
    int32_t rebalance_ms;
    struct subscription wants;
    bool had_pattern; /* has sent a regex, which only an empty one clears */

    enum subscriber_state state;
    uint64_t plan;        /* incremented to cancel the scheduled event */
    uint64_t incarnation; /* incremented to cancel work in progress */
    int64_t paused_ms;    /* no heartbeats until then */
    bool is_asleep;       /* ... nor anything else */
    uint64_t next_id;     /* counter for generated member ids */
    char member_id[TEXT];
    int32_t epoch, older_epoch; /* or generations */

    struct partition_set owned;  /* the partitions that it uses */
    struct partition_set listed; /* those of its last completed reconciliation, for heartbeats */
    struct partition_set target;
    bool is_reconciling;
    int64_t busy_ms;
    uint64_t owned_version;    /* incremented whenever [listed] is set */
    uint64_t reported_version; /* the one that the coordinator knows */
    bool gave_up;              /* a request was abandoned; sets needs_all after the next response */
    bool needs_all, has_changed; /* fields that the next heartbeat must have */
    uint64_t sent, responded;    /* heartbeats, counted */
    /* When the newest accepted heartbeat was sent; -1: none since it joined. One that a replaced
     * leader accepts does not count, because it cannot renew the session at the new leader. */
    int64_t accepted_ms;
    int64_t interval_ms;

    struct leader_lookup leader_lookup;
    struct channel channel, data;
};

/* Draws the subscriptions of this seed's groups. */
void subscribers_draw_groups(struct options *options, struct rng *rng);
void subscribers_init(struct sim *sim);
void subscribers_close(struct sim *sim);
void subscriber_start(struct subscriber *subscriber);
/* The same, but it keeps its protocol and subscription. */
void subscriber_restart(struct subscriber *subscriber);
/* Crashes the subscriber, which does not leave its group. */
void subscriber_die(struct subscriber *subscriber);
/* The subscriber stops its work and leaves. With [returns], a static member says that it will come
 * back (epoch -2). */
void subscriber_leave(struct subscriber *subscriber, bool returns);
/* Suspends heartbeats for [ms], and with [sleeps] all other activity. The subscriber is unaware of
 * the pause. */
void subscriber_pause(struct subscriber *subscriber, int64_t ms, bool sleeps);

/* Whether a newer request or response of its sender has superseded a delayed heartbeat. */
bool subscriber_is_stale(const struct message *message);
/* Call when a delayed heartbeat is delivered. Its sender has timed it out, so the next heartbeat is
 * a full one. */
void subscriber_expects_all(const struct message *message);

/* ---- Private to the subscriber's files ---- */

enum { SUBSCRIBER_BACKOFF_MS = 100 };

void subscriber_schedule(struct subscriber *subscriber, int64_t after_ms);
void subscriber_reset_leader(struct subscriber *subscriber);
bool subscriber_is_connected(struct subscriber *subscriber, struct channel *channel);
void subscriber_group_name(const struct subscriber *subscriber, char text[TEXT]);
/* The instance id; null for a dynamic member. */
struct span subscriber_instance(const struct subscriber *subscriber, char text[TEXT]);

/* Handles a response that never comes, or has an error. */
void subscriber_lost(struct subscriber *subscriber);
void subscriber_on_error(struct subscriber *subscriber,
                         const struct message *message,
                         int16_t error);
/* Handles a rejection by one of the simulation's small limits, which ends the client. */
void subscriber_on_limit(struct subscriber *subscriber, int16_t error);
/* Fails the run on an error in the failover stage that the client did not cause. */
void subscriber_check_error(struct subscriber *subscriber, int16_t error);

/* subscriber_heartbeat.c: sends a heartbeat. [epoch]: the member's own, 0 to join, -1 or -2
 * to leave. */
void subscriber_heartbeat(struct subscriber *subscriber, int32_t epoch);
/* Whether the subscription includes topic t<topic>. */
bool subscription_has(const struct subscription *wants, int topic);

/* Finds the topics that a subscriber's regular expression matches, without any library. Returns
 * false if the expression is not valid. */
bool subscriber_matches(struct span regex, struct span name, bool *matches);

/* subscriber_work.c: the partitions that the subscriber has. */
void subscriber_reconcile(struct subscriber *subscriber);
/* Drops all partitions immediately. */
void subscriber_abandon(struct subscriber *subscriber);
/* Commits and fetches offsets at random. */
void subscriber_work(struct subscriber *subscriber);

#endif
