#include "tests/simulation/core/wire.h"

#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/codec.h"
#include "tests/simulation/cluster/clients/classic.h"
#include "tests/simulation/cluster/oracle/oracle.h"
#include "tests/simulation/cluster/oracle/oracle_owners.h"
#include "tests/simulation/core/cluster.h"

enum { LATENCY_MS = 3, DELAY_MS = 6000, COMMITS_IN_FLIGHT = 8 };

static int64_t latency(struct sim *sim)
{
    if (sim->faults->delays && sim->stage == STAGE_CHAOS && rng_per_mille(&sim->rng, 15)) {
        return rng_below(&sim->rng, DELAY_MS);
    }
    return rng_per_mille(&sim->rng, 30) ? rng_below(&sim->rng, 100 * LATENCY_MS)
                                        : rng_below(&sim->rng, LATENCY_MS + 1);
}

/* ---- Channels ---- */

void channel_init(struct sim *sim, struct channel *channel, int host, int64_t timeout_ms)
{
    *channel = (struct channel){
        .host = host, .machine = -1, .last = &channel->first, .timeout_ms = timeout_ms};
    channel->next = sim->wire->channels;
    sim->wire->channels = channel;
}

void channel_close(struct channel *channel)
{
    (void)channel;
}

void channel_open(struct sim *sim, struct channel *channel, int machine)
{
    ensure(channel->first == NULL);
    channel->machine = machine;
    channel->incarnation = sim->machines[machine].incarnation;
}

static void notify_gone(struct sim *sim, void *who, uint64_t what)
{
    struct message *message = who;
    struct machine *machine = &sim->machines[message->machine];
    (void)what;
    bool is_there = message->state == MESSAGE_STARTED && machine->core != NULL &&
                    machine->incarnation == message->incarnation;
    if (is_there && cluster_is_paused(sim, machine)) {
        events_add(sim, machine->own->resume_ms, notify_gone, message, 0);
        return;
    }
    if (is_there) {
        cluster_begin_input(sim, machine);
        coordinator_disconnected(machine->core, &message->req, sim->now_ms);
        cluster_end_input(sim, machine);
    }
    message_unref(message);
}

static void arrive_late(struct sim *sim, void *who, uint64_t what);

/* The request arrives although its sender has given it up. */
static void reorder(struct sim *sim, struct message *message)
{
    if (message->may_reorder && sim->faults->reorders && sim->stage == STAGE_CHAOS &&
        rng_per_mille(&sim->rng, 500)) {
        message->refs++;
        events_add(sim, sim->now_ms + rng_below(&sim->rng, DELAY_MS), arrive_late, message, 0);
    }
}

void channel_break(struct sim *sim, struct channel *channel)
{
    struct message *message = channel->first;
    channel->epoch++;
    channel->machine = -1;
    channel->first = NULL;
    channel->last = &channel->first;
    channel->arrival_ms = 0;
    channel->response_ms = 0;
    for (struct message *next; message != NULL; message = next) {
        next = message->next;
        message->channel = NULL;
        if (message->state == MESSAGE_STARTED) {
            int64_t later = rng_per_mille(&sim->rng, 500) ? rng_below(&sim->rng, 1000) : 0;
            message->refs++;
            events_add(sim, sim->now_ms + later, notify_gone, message, 0);
        } else if (message->state != MESSAGE_RESPONDED && message->machine >= 0) {
            reorder(sim, message);
        }
        message->done(sim, message, NULL);
        message_unref(message);
    }
}

static void broken(struct sim *sim, void *who, uint64_t what)
{
    struct channel *channel = who;
    if (channel->epoch == what) {
        channel_break(sim, channel);
    }
}

/* ---- Requests ---- */

static void fill_request(struct sim *sim, struct message *message)
{
    message->req.client_host = SPAN_LITERAL("/10.0.0.1");
    struct rng entropy = {.state = ++sim->wire->next_entropy};
    for (size_t i = 0; i < sizeof message->req.entropy; i += 8) {
        uint64_t word = rng_next(&entropy);
        memcpy(message->req.entropy + i, &word, 8);
    }
}

struct message *message_new(struct sim *sim,
                            struct channel *channel,
                            int16_t key,
                            int16_t version,
                            const char *client_id)
{
    struct message *message = message_alloc(sim, key, version, client_id);
    ensure(channel->machine >= 0);
    message->channel = channel;
    message->epoch = channel->epoch;
    message->machine = channel->machine;
    message->incarnation = channel->incarnation;
    fill_request(sim, message);
    return message;
}

static bool can_start(const struct message *message)
{
    int in_flight = 0;
    for (const struct message *at = message->channel->first; at != message; at = at->next) {
        bool is_pair =
            at->req.api_key == API_OffsetCommit && message->req.api_key == API_OffsetCommit;
        if (at->state != MESSAGE_RESPONDED && !is_pair) {
            return false;
        }
        in_flight += at->state == MESSAGE_STARTED;
    }
    return in_flight < COMMITS_IN_FLIGHT;
}

static void start(struct sim *sim, struct message *message)
{
    struct machine *machine = &sim->machines[message->machine];
    message_start(sim, message, machine);
    cluster_begin_input(sim, machine);
    oracle_received(sim, machine, message);
    coordinator_request(machine->core, &message->req, sim->now_ms);
    cluster_end_input(sim, machine);
}

static void arrive_late(struct sim *sim, void *who, uint64_t what)
{
    struct message *message = who;
    const struct machine *machine = &sim->machines[message->machine];
    (void)what;
    bool is_there =
        !sim->is_over && machine->core != NULL && machine->incarnation == message->incarnation &&
        !(message->req.api_key == API_ConsumerGroupHeartbeat && subscriber_is_stale(message)) &&
        !(message->req.api_key == API_JoinGroup && !classic_may_arrive(message, machine));
    if (is_there && cluster_is_paused(sim, machine)) {
        events_add(sim, machine->own->resume_ms, arrive_late, message, 0);
        return;
    }
    if (is_there) {
        if (message->req.api_key == API_ConsumerGroupHeartbeat) {
            const struct consumer_group_heartbeat_request *request = message->req.body;
            owners_reordered(sim, request->member_id);
            subscriber_expects_all(message);
        }
        start(sim, message);
    }
    message_unref(message);
}

static void nobody_waits(struct sim *sim, struct message *message, const void *response)
{
    (void)sim;
    (void)message;
    (void)response;
}

/* Sends the same request again, as a client does that gave up too early. */
static void send_twice(struct sim *sim, const struct message *message)
{
    if (!message->may_reorder || message->req.api_key == API_OffsetCommit ||
        !sim->faults->reorders || sim->stage != STAGE_CHAOS || !rng_per_mille(&sim->rng, 40)) {
        return;
    }
    bool is_classic = message->req.api_key == API_JoinGroup;
    struct message *copy = message_alloc(sim, message->req.api_key, message->req.api_version,
                                         is_classic ? "classic" : "subscriber");
    copy->machine = message->machine;
    copy->incarnation = message->incarnation;
    copy->may_reorder = true;
    copy->owner = message->owner;
    copy->tag = message->tag;
    copy->seen_version = message->seen_version;
    copy->done = nobody_waits;
    fill_request(sim, copy);
    message_set_request(sim, copy, message->req.body);
    oracle_sent(sim, copy);
    events_add(sim, sim->now_ms + rng_below(&sim->rng, DELAY_MS / 10), arrive_late, copy, 0);
}

/* Starts the requests that the ordering rules allow. */
static void pump(struct sim *sim, void *who, uint64_t what)
{
    struct channel *channel = who;
    if (channel->epoch != what || channel->machine < 0) {
        return;
    }
    struct machine *machine = &sim->machines[channel->machine];
    if (machine->core == NULL || machine->incarnation != channel->incarnation) {
        channel_break(sim, channel); /* nobody listens there */
        return;
    }
    if (cluster_is_paused(sim, machine)) {
        events_add(sim, machine->own->resume_ms, pump, channel, what);
        return;
    }
    for (struct message *at = channel->first; at != NULL; at = at->next) {
        if (at->state == MESSAGE_WAITS && can_start(at)) {
            start(sim, at);
            return; /* the end of this piece is the beginning of the next one */
        }
        if (at->state == MESSAGE_WAITS || at->state == MESSAGE_IN_TRANSIT) {
            return;
        }
    }
}

static void arrive(struct sim *sim, void *who, uint64_t what)
{
    struct message *message = who;
    (void)what;
    if (message->channel != NULL) {
        message->state = MESSAGE_WAITS;
        send_twice(sim, message);
        pump(sim, message->channel, message->epoch);
    }
    message_unref(message);
}

static void time_out(struct sim *sim, void *who, uint64_t what)
{
    struct message *message = who;
    (void)what;
    if (message->channel != NULL) {
        channel_break(sim, message->channel);
    }
    message_unref(message);
}

void message_send(struct sim *sim,
                  struct message *message,
                  const void *request,
                  message_fn *done,
                  void *owner,
                  uint64_t tag)
{
    struct channel *channel = message->channel;
    message->done = done;
    message->owner = owner;
    message->tag = tag;
    message_set_request(sim, message, request);
    oracle_sent(sim, message);
    *channel->last = message;
    channel->last = &message->next;
    int64_t at_ms = sim->now_ms + latency(sim);
    channel->arrival_ms = at_ms > channel->arrival_ms ? at_ms : channel->arrival_ms;
    message->refs += 2;
    events_add(sim, channel->arrival_ms, arrive, message, 0);
    int64_t most_ms = message->timeout_ms > 0 ? message->timeout_ms : channel->timeout_ms;
    events_add(sim, sim->now_ms + most_ms, time_out, message, 0);
}

/* ---- Responses ---- */

static void deliver(struct sim *sim, void *who, uint64_t what)
{
    struct message *message = who;
    struct channel *channel = message->channel;
    (void)what;
    if (channel != NULL && channel->paused_until_ms > sim->now_ms) {
        events_add(sim, channel->paused_until_ms, deliver, message, 0);
        return;
    }
    bool is_lost = channel != NULL && sim->faults->loses_responses && sim->stage == STAGE_CHAOS &&
                   rng_per_mille(&sim->rng, 20);
    if (is_lost) {
        channel_break(sim, channel);
    } else if (channel != NULL) {
        ensure(channel->first == message);
        channel->first = message->next;
        if (channel->first == NULL) {
            channel->last = &channel->first;
        }
        message->channel = NULL;
        message->done(sim, message, message->response);
        message_unref(message);
    }
    message_unref(message);
}

/* Responses leave in order. */
static void flush(struct sim *sim, struct channel *channel)
{
    for (struct message *at = channel->first; at != NULL && at->state == MESSAGE_RESPONDED;
         at = at->next) {
        if (at->is_leaving) {
            continue;
        }
        at->is_leaving = true;
        int64_t at_ms = sim->now_ms + latency(sim);
        channel->response_ms = at_ms > channel->response_ms ? at_ms : channel->response_ms;
        at->refs++;
        events_add(sim, channel->response_ms, deliver, at, 0);
    }
}

void wire_on_response(struct sim *sim, int machine, struct request *req, const void *response)
{
    struct message *message = (struct message *)(void *)req; /* its first member */
    if (message->state != MESSAGE_STARTED || message->machine != machine) {
        sim_fail(sim, "a request of API %d got two responses", req->api_key);
    }
    message->state = MESSAGE_RESPONDED;
    message_unlink(message);
    message->response = message_round_trip(sim, message, response, &message->encoded_response);
    oracle_on_response(sim, &sim->machines[machine], message, message->response);
    if (message->channel != NULL) {
        flush(sim, message->channel);
        events_add(sim, sim->now_ms, pump, message->channel, message->epoch);
    }
    message_unref(message);
}

void wire_crashed(struct sim *sim, int machine)
{
    for (struct message *at = sim->started, *next; at != NULL; at = next) {
        next = at->next_all;
        if (at->machine == machine) {
            at->state = MESSAGE_WAITS; /* forever */
            message_unlink(at);
            oracle_lost(sim, at);
            message_unref(at);
        }
    }
    for (struct channel *channel = sim->wire->channels; channel != NULL; channel = channel->next) {
        if (channel->machine == machine && !rng_per_mille(&sim->rng, 200)) {
            events_add(sim, sim->now_ms + rng_below(&sim->rng, 100), broken, channel,
                       channel->epoch);
        }
    }
}

void wire_cut(struct sim *sim, int machine)
{
    for (struct channel *channel = sim->wire->channels; channel != NULL; channel = channel->next) {
        if (channel->machine == machine && rng_per_mille(&sim->rng, 500)) {
            events_add(sim, sim->now_ms + rng_below(&sim->rng, 100), broken, channel,
                       channel->epoch);
        }
    }
}

void wire_check(struct sim *sim)
{
    for (const struct message *at = sim->started; at != NULL; at = at->next_all) {
        oracle_check_bound(sim, &sim->machines[at->machine], at);
    }
}

void wire_close(struct sim *sim)
{
    for (struct channel *channel = sim->wire->channels; channel != NULL; channel = channel->next) {
        channel->machine = -1;
        for (struct message *at = channel->first, *next; at != NULL; at = next) {
            next = at->next;
            at->channel = NULL;
            message_unref(at);
        }
        channel->first = NULL;
    }
}

/* ---- Leader lookup ---- */

void leader_lookup_init(struct sim *sim, struct leader_lookup *leader_lookup, int host)
{
    (void)sim;
    (void)host;
    *leader_lookup = (struct leader_lookup){.machine = -1};
}

void leader_lookup_close(struct leader_lookup *leader_lookup)
{
    (void)leader_lookup;
}

int leader_lookup_get(struct sim *sim, struct leader_lookup *leader_lookup)
{
    const struct machine *queried = &sim->machines[rng_below(&sim->rng, MACHINES)];
    if (leader_lookup->machine >= 0) {
        return leader_lookup->machine;
    }
    if (queried->core == NULL || cluster_is_paused(sim, queried)) {
        return -1;
    }
    int leader = (int)coordinator_leader_id(queried->core) - 1;
    leader_lookup->machine = leader < 0 ? (int)rng_below(&sim->rng, MACHINES) : leader;
    return leader_lookup->machine;
}

void leader_lookup_reset(struct leader_lookup *leader_lookup)
{
    leader_lookup->machine = -1;
}
