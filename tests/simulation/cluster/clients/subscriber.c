#include "tests/simulation/cluster/clients/subscriber.h"

#include <stdio.h>
#include <stdlib.h>

#include "rpc/base/ensure.h"
#include "tests/simulation/cluster/clients/classic.h"
#include "tests/simulation/cluster/clients/classic_leader.h"
#include "tests/simulation/cluster/oracle/machine.h"
#include "tests/simulation/cluster/oracle/oracle_owners.h"

enum { WORK_MS = 1500, COMMIT_VERSION_MIN = 9, COMMIT_VERSION_MAX = 10 };

static void wake(struct sim *sim, void *who, uint64_t plan);
static void work_event(struct sim *sim, void *who, uint64_t what);

/* ---- Helpers ---- */

void subscriber_schedule(struct subscriber *subscriber, int64_t after_ms)
{
    struct sim *sim = subscriber->sim;
    int64_t at_ms = sim->now_ms + after_ms;
    at_ms = at_ms > subscriber->paused_ms ? at_ms : subscriber->paused_ms;
    events_add(sim, at_ms, wake, subscriber, ++subscriber->plan);
}

void subscriber_reset_leader(struct subscriber *subscriber)
{
    if (subscriber->channel.machine >= 0) {
        channel_break(subscriber->sim, &subscriber->channel);
    }
    if (subscriber->data.machine >= 0) {
        channel_break(subscriber->sim, &subscriber->data);
    }
    leader_lookup_reset(&subscriber->leader_lookup);
}

bool subscriber_is_connected(struct subscriber *subscriber, struct channel *channel)
{
    struct sim *sim = subscriber->sim;
    if (channel->machine >= 0) {
        return true;
    }
    int machine = leader_lookup_get(sim, &subscriber->leader_lookup);
    if (machine < 0) {
        return false;
    }
    channel_open(sim, channel, machine);
    return true;
}

void subscriber_group_name(const struct subscriber *subscriber, char text[TEXT])
{
    snprintf(text, TEXT, "c%d", subscriber->group);
}

struct span subscriber_instance(const struct subscriber *subscriber, char text[TEXT])
{
    snprintf(text, TEXT, "ci%d", subscriber->number);
    return subscriber->is_static ? span_from_cstr(text) : SPAN_NULL;
}

/* ---- Lifecycle ---- */

/* The subscriber is not a member yet. If it chooses its own id, it takes a new one, as a new
 * process does. */
static void forget(struct subscriber *subscriber)
{
    subscriber->member_id[0] = 0;
    if (subscriber->version >= 1 && !subscriber->is_classic) {
        snprintf(subscriber->member_id, TEXT, "m%d-%llu", subscriber->number,
                 (unsigned long long)++subscriber->next_id);
    }
    subscriber->epoch = 0;
    subscriber->older_epoch = 0;
    subscriber->accepted_ms = -1;
}

static void draw_wants(struct subscriber *subscriber)
{
    struct sim *sim = subscriber->sim;
    struct rng *rng = &sim->rng;
    const struct server_group *group = &sim->options.server_groups[subscriber->group];
    bool is_fixed = subscriber->is_static && sim->options.classics > 0;
    if (is_fixed && subscriber->wants.names != 0) {
        return; /* the new subscription of a static member that comes back is ignored (KIP-345) */
    }
    subscriber->wants.names = group->names;
    bool has_patterns = subscriber->version >= 1 && !subscriber->is_classic && !is_fixed;
    subscriber->wants.pattern = has_patterns ? group->pattern : 0;
    subscriber->wants.assignor = group->assignor;
    if (!group->is_homogeneous) {
        subscriber->wants.names = (int)rng_below(rng, 1 << TOPICS);
        subscriber->wants.pattern = 0;
        if (has_patterns && rng_per_mille(rng, 300)) {
            subscriber->wants.pattern = (int)rng_between(rng, 1, PATTERNS - 1);
        }
        subscriber->wants.assignor = (int)rng_below(rng, 3);
    }
    if (subscriber->wants.names == 0 && subscriber->wants.pattern == 0) {
        subscriber->wants.names = 1;
    }
}

/* Old clients are replaced by new ones, and sometimes new clients by old ones. */
static void draw_kind(struct subscriber *subscriber)
{
    struct sim *sim = subscriber->sim;
    if (sim->options.classics > 0) {
        subscriber->is_classic = rng_per_mille(&sim->rng, sim->options.classics);
        classic_draw(subscriber);
        draw_wants(subscriber);
    }
}

void subscriber_start(struct subscriber *subscriber)
{
    draw_kind(subscriber);
    subscriber_restart(subscriber);
}

void subscriber_restart(struct subscriber *subscriber)
{
    forget(subscriber);
    subscriber->paused_ms = 0;
    subscriber->is_asleep = false;
    subscriber->needs_all = true;
    subscriber->state = SUBSCRIBER_JOINING;
    subscriber_schedule(subscriber, rng_below(&subscriber->sim->rng, 100));
}

void subscriber_die(struct subscriber *subscriber)
{
    struct sim *sim = subscriber->sim;
    subscriber->state = SUBSCRIBER_OFF;
    subscriber_abandon(subscriber);
    subscriber_reset_leader(subscriber); /* its connections close */
    subscriber_schedule(subscriber, rng_between(&sim->rng, 100, 3 * sim->options.session_ms));
}

void subscriber_leave(struct subscriber *subscriber, bool returns)
{
    bool is_silent = subscriber->is_classic && returns; /* sends no LeaveGroup */
    if (is_silent || subscriber->state != SUBSCRIBER_MEMBER ||
        channel_is_busy(&subscriber->channel) ||
        !subscriber_is_connected(subscriber, &subscriber->channel)) {
        subscriber_die(subscriber);
        return;
    }
    subscriber_abandon(subscriber);
    subscriber->state = SUBSCRIBER_LEAVING;
    subscriber_heartbeat(subscriber, returns ? -2 : -1);
}

void subscriber_pause(struct subscriber *subscriber, int64_t ms, bool sleeps)
{
    subscriber->paused_ms = subscriber->sim->now_ms + ms;
    subscriber->is_asleep = sleeps;
    subscriber->channel.paused_until_ms = subscriber->paused_ms;
    if (sleeps) {
        subscriber->data.paused_until_ms = subscriber->paused_ms;
    }
    subscriber_schedule(subscriber, 0);
}

/* Random membership changes, which must not harm other members. */
static bool churn(struct subscriber *subscriber)
{
    struct sim *sim = subscriber->sim;
    struct rng *rng = &sim->rng;
    int64_t pause_ms;
    if (!sim->options.churns || sim->stage != STAGE_CHAOS || !rng_per_mille(rng, 30)) {
        return false;
    }
    switch (rng_below(rng, 8)) {
        case 0:
            subscriber_leave(subscriber, false);
            return true;
        case 1:
            subscriber_leave(subscriber, subscriber->is_static);
            return true;
        case 2:
            subscriber_die(subscriber);
            if (rng_per_mille(rng, 500)) {
                subscriber_start(subscriber); /* at once */
            }
            return true;
        case 3:
        case 4:
            draw_wants(subscriber);
            subscriber->has_changed = true;
            return false;
        case 5:
            pause_ms = rng_below(rng, 2 * sim->options.session_ms);
            subscriber_pause(subscriber, pause_ms, rng_per_mille(rng, 500));
            return true;
        case 6:
            subscriber->needs_all = true;
            return false;
        default: /* it starts again, under the same member id */
            subscriber_abandon(subscriber);
            subscriber->sent++; /* ignore the response in flight */
            subscriber->epoch = 0;
            subscriber->state = SUBSCRIBER_JOINING;
            return false;
    }
}

static void wake(struct sim *sim, void *who, uint64_t what)
{
    struct subscriber *subscriber = who;
    if (subscriber->plan != what || sim->is_over) {
        return;
    }
    if (subscriber->paused_ms > sim->now_ms) {
        subscriber_schedule(subscriber, 0);
        return;
    }
    subscriber->is_asleep = false;
    if (subscriber->state == SUBSCRIBER_OFF) {
        if (sim->stage == STAGE_CHAOS) {
            subscriber_start(subscriber);
        }
        return;
    }
    if (subscriber->state == SUBSCRIBER_MEMBER && churn(subscriber)) {
        return;
    }
    if (channel_is_busy(&subscriber->channel) ||
        !subscriber_is_connected(subscriber, &subscriber->channel)) {
        subscriber_schedule(subscriber, SUBSCRIBER_BACKOFF_MS);
        return;
    }
    if (subscriber->state != SUBSCRIBER_LEAVING) { /* the response handler continues */
        subscriber_heartbeat(subscriber, subscriber->epoch);
    }
}

static void work_event(struct sim *sim, void *who, uint64_t what)
{
    struct subscriber *subscriber = who;
    (void)what;
    if (sim->is_over) {
        return;
    }
    if (!subscriber->is_asleep || subscriber->paused_ms <= sim->now_ms) {
        subscriber_work(subscriber);
    }
    events_add(sim, sim->now_ms + rng_between(&sim->rng, WORK_MS / 5, WORK_MS), work_event,
               subscriber, 0);
}

/* ---- Setup and teardown ---- */

void subscribers_draw_groups(struct options *options, struct rng *rng)
{
    options->server_groups_count = (int)rng_between(rng, 1, 2);
    for (int g = 0; g < options->server_groups_count; g++) {
        struct server_group *group = &options->server_groups[g];
        group->is_homogeneous = rng_per_mille(rng, 500);
        group->names = (int)rng_between(rng, 1, (1 << TOPICS) - 1);
        group->pattern = 0;
        group->assignor = (int)rng_below(rng, 3);
    }
}

static void init(struct sim *sim, struct subscriber *subscriber, int number)
{
    struct rng *rng = &sim->rng;
    int host = number % CLASSIC_CLIENTS_MAX;
    *subscriber = (struct subscriber){.sim = sim, .number = number, .accepted_ms = -1};
    subscriber->group = (int)rng_below(rng, sim->options.server_groups_count);
    subscriber->version = (int16_t)rng_below(rng, 2);
    subscriber->commit_version = (int16_t)rng_between(rng, COMMIT_VERSION_MIN, COMMIT_VERSION_MAX);
    subscriber->is_static = rng_per_mille(rng, 300);
    subscriber->sends_all = rng_per_mille(rng, 200);
    subscriber->quirks = quirks_draw(sim, number, subscriber->sends_all);
    subscriber->rebalance_ms = sim->options.rebalance_ms;
    subscriber->interval_ms = sim->options.heartbeat_ms;
    draw_wants(subscriber);
    leader_lookup_init(sim, &subscriber->leader_lookup, host);
    /* Longer than a join may wait. Otherwise a static member that never learns its id would keep
     * itself out of the group. */
    channel_init(sim, &subscriber->channel, host, rng_between(rng, 4000, 20000));
    channel_init(sim, &subscriber->data, host, rng_between(rng, 3000, 20000));
}

void subscribers_init(struct sim *sim)
{
    int count = sim->options.subscribers;
    if (count == 0) {
        return;
    }
    sim->subscribers = calloc((size_t)count, sizeof *sim->subscribers);
    ensure(sim->subscribers != NULL);
    for (int i = 0; i < count; i++) {
        struct subscriber *subscriber = &sim->subscribers[i];
        init(sim, subscriber, i);
        draw_kind(subscriber);
        forget(subscriber);
        subscriber->needs_all = true;
        subscriber->state = SUBSCRIBER_JOINING;
        subscriber_schedule(subscriber, rng_below(&sim->rng, 5000));
        events_add(sim, rng_below(&sim->rng, 5000), work_event, subscriber, 0);
    }
}

void subscribers_close(struct sim *sim)
{
    for (int i = 0; i < sim->options.subscribers; i++) {
        classic_leader_forget(&sim->subscribers[i]);
        leader_lookup_close(&sim->subscribers[i].leader_lookup);
        channel_close(&sim->subscribers[i].channel);
        channel_close(&sim->subscribers[i].data);
    }
    free(sim->subscribers);
    sim->subscribers = NULL;
}
