/* Checks [one leader]: it finds two leaders in a term, and responses whose record is in no log. */
#include "tests/simulation/cluster/oracle/tap.h"
#include "tests/simulation/cluster/oracle/oracle_release.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftlog/raftlog_state.h"
#include "raftlog/wall_clock.h"
#include "rpc/base/ensure.h"
#include "server/net/conn_request.h"
#include "server/server.h"
#include "tests/simulation/cluster/clients/fuzzer.h"
#include "tests/simulation/cluster/clients/standalone.h"
#include "tests/simulation/cluster/clients/tcp_client.h"
#include "tests/simulation/cluster/oracle/durability.h"
#include "tests/simulation/cluster/oracle/machine.h"
#include "tests/simulation/cluster/oracle/oracle.h"
#include "tests/simulation/cluster/oracle/oracle_owners.h"
#include "tests/simulation/cluster/oracle/oracle_policy.h"
#include "tests/simulation/cluster/runner/time.h"
#include "tests/simulation/cluster/streams/stream.h"
#include "tests/simulation/cluster/workers/worker_set.h"
#include "tests/simulation/cluster/world/coordinator_tap.h"
#include "tests/simulation/cluster/world/node.h"

enum { CHECK_PER_MILLE = 3, HASH_APPLIED = 200, AHEAD_MS = 60000, CLOCK_SLACK_MS = 10000 };

/* One proposal of the history. Its position is its place in [entries], counted from 1. */
struct entry {
    uint64_t index, term, number;
    int64_t stamp_ms;
    uint64_t digest; /* of its records */
    uint64_t hash;   /* of the state behind it */
};

struct tap {
    struct entry *entries; /* [0] is the state at the beginning */
    size_t count, cap;
    /* the latest time that the clocks of a majority have shown, as far as nodes may know */
    int64_t median_ms_max;
    /* how far each clock was ahead of the world's time at most: in this period, and in the one
     * before */
    int64_t ahead_ms[2][MACHINES_MAX];
    int64_t period;
    bool is_inside; /* the reference works now, and its inputs are not checked */
    struct tap_counts counts;
};

static struct tap tap;

/* ---- The history ---- */

/* How far each clock was ahead in this period or the one before. A node uses its measurements for
 * WALL_CLOCK_STALE_MS, and the other node's clock may have been set back since. */
static int64_t latest_ms(const struct sim *sim, int at)
{
    int64_t wall_ms = node_wall_ms(at + 1);
    const struct server *server = node_server(at + 1);
    if (server != NULL && server->driver.log != NULL) { /* it may still ignore a jump back */
        int64_t held_ms = node_monotonic_ms(at + 1) + server->driver.log->clock.offset_ms;
        wall_ms = held_ms > wall_ms ? held_ms : wall_ms;
    }
    int64_t ahead_ms = wall_ms - sim->now_ms;
    if (ahead_ms > tap.ahead_ms[0][at]) {
        tap.ahead_ms[0][at] = ahead_ms;
    }
    bool was_more = tap.ahead_ms[1][at] > tap.ahead_ms[0][at];
    return sim->now_ms + tap.ahead_ms[was_more ? 1 : 0][at];
}

/* The median of a majority's clocks (the lower one of two) is at most the second latest clock. */
void tap_sample_clocks(const struct sim *sim)
{
    int64_t first_ms = 0;
    int64_t second_ms = 0;
    if (sim->now_ms / WALL_CLOCK_STALE_MS != tap.period) {
        tap.period = sim->now_ms / WALL_CLOCK_STALE_MS;
        memcpy(tap.ahead_ms[1], tap.ahead_ms[0], sizeof tap.ahead_ms[0]);
        memset(tap.ahead_ms[0], 0, sizeof tap.ahead_ms[0]);
    }
    for (int i = 0; i < sim->machines_count; i++) {
        int64_t wall_ms = latest_ms(sim, i);
        const struct server *server = node_server(i + 1);
        if (server != NULL && server->driver.log != NULL && server->driver.log->peers.count == 0 &&
            wall_ms > tap.median_ms_max) {
            tap.median_ms_max = wall_ms; /* a lone node is its own majority */
        }
        if (wall_ms > first_ms) {
            second_ms = first_ms;
            first_ms = wall_ms;
        } else if (wall_ms > second_ms) {
            second_ms = wall_ms;
        }
    }
    tap.median_ms_max = second_ms > tap.median_ms_max ? second_ms : tap.median_ms_max;
}

/* R19 (wall clock). */
static void check_stamp(struct sim *sim, const struct applied *applied)
{
    tap_sample_clocks(sim);
    if (applied->stamp_ms > tap.median_ms_max + AHEAD_MS + CLOCK_SLACK_MS) {
        sim_fail(sim,
                 "batch %" PRIu64 " has a stamp %" PRId64
                 " ms ahead of what a majority's clocks have ever shown",
                 applied->index, applied->stamp_ms - tap.median_ms_max);
    }
}

static uint64_t digest_of(struct span bytes)
{
    uint64_t digest = UINT64_C(14695981039346656037);
    for (size_t i = 0; i < bytes.len; i++) {
        digest = (digest ^ bytes.data[i]) * UINT64_C(1099511628211);
    }
    return digest;
}

static void append(struct sim *sim, const struct applied *applied)
{
    struct applied foreign = *applied;
    foreign.own = false;
    check_stamp(sim, applied);
    tap.is_inside = true;
    if (sim_has_kafka_clients(sim)) {
        oracle_applies(sim, applied->records);
    }
    coordinator_apply(sim->reference, &foreign, sim->now_ms);
    if (effects_next(coordinator_effects(sim->reference)) != NULL) {
        sim_fail(sim, "a follower has effects when it applies an entry");
    }
    sim->position++;
    if (sim->worker_set != NULL) {
        worker_oracle_applied(sim, applied->records);
        oracle_policy_applied(sim);
    } else if (sim->stream != NULL) {
        stream_oracle_applied(sim);
    } else {
        oracle_applied(sim, applied->records);
    }
    tap.is_inside = false;
    if (tap.count == tap.cap) {
        tap.cap = tap.cap * 2 + 4096;
        tap.entries = realloc(tap.entries, tap.cap * sizeof *tap.entries);
        ensure(tap.entries != NULL);
    }
    const struct entry *last = &tap.entries[tap.count - 1];
    if (applied->index < last->index || applied->index > last->index + 1 ||
        applied->stamp_ms < last->stamp_ms || applied->term < last->term) {
        sim_fail(sim,
                 "batch %" PRIu64 " of term %" PRIu64 " follows batch %" PRIu64 " of term %" PRIu64
                 "; stamps %" PRId64 " and %" PRId64,
                 applied->index, applied->term, last->index, last->term, applied->stamp_ms,
                 last->stamp_ms);
    }
    tap.entries[tap.count++] = (struct entry){
        .index = applied->index,
        .term = applied->term,
        .number = applied->number,
        .stamp_ms = applied->stamp_ms,
        .digest = digest_of(applied->records),
        .hash = coordinator_state_hash(sim->reference),
    };
    tap.counts.entries++;
}

/* The n-th applied entry is the same on all nodes. */
static void compare(struct sim *sim,
                    const struct machine *machine,
                    const struct entry *entry,
                    const struct applied *applied)
{
    if (entry->index != applied->index || entry->term != applied->term ||
        entry->number != applied->number || entry->stamp_ms != applied->stamp_ms ||
        entry->digest != digest_of(applied->records)) {
        sim_fail(sim,
                 "n%d applies (index %" PRIu64 ", term %" PRIu64 ", number %" PRIu64
                 ") where another applied (%" PRIu64 ", %" PRIu64 ", %" PRIu64
                 "), position "
                 "%" PRIu64,
                 machine->at + 1, applied->index, applied->term, applied->number, entry->index,
                 entry->term, entry->number, machine->position + 1);
    }
}

static void apply_begins(struct sim *sim, struct machine *machine, const struct applied *applied)
{
    uint64_t position = machine->position + 1;
    if (position > sim->position) {
        if (applied->index != tap.entries[tap.count - 1].index) {
            durability_check(sim, machine->at);
        }
        append(sim, applied);
    } else {
        compare(sim, machine, &tap.entries[position], applied);
    }
}

static void apply_ends(struct sim *sim, struct machine *machine)
{
    const struct entry *entry = &tap.entries[++machine->position];
    uint64_t hash = coordinator_state_hash(machine->core);
    tap.counts.applied++;
    if (hash != entry->hash) {
        sim_fail(sim, "n%d has another state after batch %" PRIu64 ", position %" PRIu64,
                 machine->at + 1, entry->index, machine->position);
    }
    uint64_t store[2] = {machine->position, hash};
    world_hash_event(HASH_APPLIED, machine->at + 1, store, sizeof store);
}

/* A snapshot covers all up to the end of a batch. Its hash says which batch. */
static void restored(struct sim *sim, struct machine *machine)
{
    uint64_t hash = coordinator_state_hash(machine->core);
    const struct state_totals *totals = state_totals(coordinator_state(machine->core));
    uint64_t position = sim->position;
    tap.counts.restored++;
    while (position > 0 && tap.entries[position].index > totals->index) {
        position--;
    }
    if (tap.entries[position].hash != hash || tap.entries[position].index != totals->index) {
        sim_fail(sim, "n%d has a state of batch %" PRIu64 " that never was", machine->at + 1,
                 totals->index);
    }
    sim_trace(sim, "n%d restored batch %" PRIu64 ", position %" PRIu64, machine->at + 1,
              totals->index, position);
    machine->position = position;
}

/* ---- Leaders ---- */

/* [what]: the old leader and the new one. */
static void probe(struct sim *sim, void *who, uint64_t what)
{
    standalone_probe(who, (int)(what / MACHINES_MAX), (int)(what % MACHINES_MAX));
    (void)sim;
}

/* A node that still considers itself leader must not respond as if it did. */
static void probe_old_leader(struct sim *sim, const struct machine *next)
{
    for (int i = 0; i < sim->machines_count && !sim->is_over; i++) {
        const struct machine *old = &sim->machines[i];
        if (old != next && old->core != NULL && old->term != 0 &&
            coordinator_is_leading(old->core)) {
            events_add(sim, sim->now_ms, probe, &sim->standalones[STANDALONES_MAX - 1],
                       (uint64_t)(i * MACHINES_MAX + next->at));
            return;
        }
    }
}

static void won(struct sim *sim, struct machine *machine, uint64_t term)
{
    char key[TEXT];
    snprintf(key, sizeof key, "winner/%" PRIu64, term);
    int64_t other = dict_number(sim->oracle->dict, key, 0);
    bool is_lone_initial_voter = term == 1 && other == machine->at + 1; /* it needs no election */
    if (other != 0 && !is_lone_initial_voter) {
        sim_fail(sim, "n%d and n%" PRId64 " both won term %" PRIu64, machine->at + 1, other, term);
    }
    dict_set_number(sim->oracle->dict, key, machine->at + 1);
    tap.counts.elections++;
    machine->term = term;
    machine->first_stale_read = 0;
    machine->was_leading = false;
    machine->stopped_ms = -1;
    if (term > sim->term) {
        sim->term = term;
    }
    sim_trace(sim, "n%d wins term %" PRIu64, machine->at + 1, term);
    if (sim_has_kafka_clients(sim)) {
        probe_old_leader(sim, machine);
    }
}

static void proposed_read(const struct sim *sim, struct machine *machine, uint64_t number)
{
    if (sim->term > machine->term && machine->first_stale_read == 0) {
        machine->first_stale_read = number;
    }
}

/* R37 (confirmed reads) */
static void confirmed(struct sim *sim, const struct machine *machine, uint64_t number)
{
    if (machine->first_stale_read != 0 && number >= machine->first_stale_read) {
        sim_fail(sim,
                 "n%d confirms a read of term %" PRIu64 " that came after term %" PRIu64 " was won",
                 machine->at + 1, machine->term, sim->term);
    }
}

/* ---- Requests ---- */

/* Fuzzers' frames may have any correlation id. */
static bool is_from_fuzzer(const struct request *req)
{
    char host[TEXT];
    int number = 0;
    oracle_text(host, req->client_host);
    return sscanf(host, "/10.0.1.%d", &number) != 1 || number > FUZZER_HOST; /* from 1 on */
}

static struct message *message_of(struct sim *sim, const struct request *req)
{
    if (is_from_fuzzer(req)) {
        return NULL;
    }
    const struct conn_request *request = (const struct conn_request *)(const void *)req;
    return wire_find(sim, request->correlation_id);
}

static void called(struct sim *sim, struct machine *machine, const struct request *req)
{
    struct message *message = message_of(sim, req);
    if (message == NULL) {
        if (!is_from_fuzzer(req)) {
            int32_t id = ((const struct conn_request *)(const void *)req)->correlation_id;
            sim_fail(sim, "API %d (%d) reaches a coordinator twice", req->api_key, id);
        }
        tap.counts.foreign_requests++;
        return;
    }
    if (message->state != MESSAGE_IN_TRANSIT || message->machine != machine->at ||
        message->req.api_key != req->api_key || message->req.api_version != req->api_version) {
        sim_fail(sim, "API %d (%d) reached n%d, but was sent to another node", req->api_key,
                 message->correlation_id, machine->at + 1);
    }
    message->incarnation = machine->incarnation;
    if (req->api_key == API_ConsumerGroupHeartbeat && message->channel == NULL) {
        const struct consumer_group_heartbeat_request *request = req->body;
        owners_reordered(sim, request->member_id); /* its client has given up this connection */
    }
    oracle_received(sim, machine, message);
    message_start(sim, message, machine);
}

static void lose(struct sim *sim, struct message *message)
{
    message->state = MESSAGE_WAITS; /* forever */
    message_unlink(message);
    oracle_lost(sim, message);
    wire_forget(sim, message);
    message_unref(message);
}

static void responded(struct sim *sim, struct machine *machine, const struct effect *effect)
{
    struct message *message = message_of(sim, effect->req);
    if (message == NULL) {
        return;
    }
    if (message->state != MESSAGE_STARTED || message->machine != machine->at) {
        sim_fail(sim, "API %d (%d) got two responses", effect->req->api_key,
                 message->correlation_id);
    }
    if (effect->response == NULL) {
        ensure(effect->req->gone);
        lose(sim, message);
        return;
    }
    message->state = MESSAGE_RESPONDED;
    message_unlink(message);
    message->response =
        message_round_trip(sim, message, effect->response, &message->encoded_response);
    oracle_on_response(sim, machine, message, message->response);
    wire_forget(sim, message);
    message_unref(message);
}

/* ---- Inputs and effects ---- */

static struct machine *machine_of(struct sim *sim, const struct input *input)
{
    struct machine *machine = &sim->machines[input->node - 1];
    if (machine->core != input->coordinator || machine->incarnation != input->incarnation) {
        ensure(machine->core == NULL);
        machine->core = input->coordinator;
        machine->incarnation = input->incarnation;
        machine->position = 0;
        machine->term = 0;
        machine->was_leading = false;
        machine->stopped_ms = -1;
        machine->frozen_ms = 0;
        machine->serving_ms = 0;
    }
    return machine;
}

static void track_input_time(struct machine *machine, const struct input *input)
{
    if (input->kind != INPUT_LEADER && input->kind != INPUT_RESTORE) {
        machine->input_ms = input->now_ms;
    }
}

static void before(void *ctx, const struct input *input)
{
    struct sim *sim = ctx;
    if (tap.is_inside) {
        return;
    }
    time_enter(sim);
    struct machine *machine = machine_of(sim, input);
    sim->inputs++;
    if (input->kind == INPUT_SUSPENDED) {
        tap.counts.suspensions++;
        if (coordinator_is_leading(machine->core)) {
            machine->stopped_ms = machine->input_ms;
        }
    }
    track_input_time(machine, input);
    switch (input->kind) {
        case INPUT_REQUEST:
            called(sim, machine, input->req);
            break;
        case INPUT_GONE: {
            struct message *message = message_of(sim, input->req);
            if (message != NULL) {
                message->req.gone = true;
            }
            break;
        }
        case INPUT_APPLY:
            apply_begins(sim, machine, input->applied);
            break;
        case INPUT_CONFIRMED:
            confirmed(sim, machine, input->number);
            break;
        case INPUT_TICK:
            if (input->wall_ms > sim->wall_ms_max) {
                sim->wall_ms_max = input->wall_ms;
            }
            break;
        case INPUT_WINNING:
            won(sim, machine, input->term);
            break;
        case INPUT_ELECTED:
            machine_begin_serving(machine);
            sim_trace(sim, "n%d elected, term %" PRIu64, machine->at + 1, input->term);
            oracle_elected(sim, machine);
            break;
        case INPUT_DEPOSED:
            sim_trace(sim, "n%d deposed, term %" PRIu64, machine->at + 1, machine->term);
            machine->term = 0;
            machine->stopped_ms = -1;
            break;
        default:
            break;
    }
}

static void after(void *ctx, const struct input *input)
{
    struct sim *sim = ctx;
    if (tap.is_inside) {
        return;
    }
    struct machine *machine = machine_of(sim, input);
    if (input->kind == INPUT_APPLY) {
        apply_ends(sim, machine);
    } else if (input->kind == INPUT_RESTORE) {
        restored(sim, machine);
    }
    machine_update_role(machine);
    if (rng_per_mille(&sim->rng, sim->options.has_large_metadata ? 1 : CHECK_PER_MILLE)) {
        tap.is_inside = true;
        coordinator_check(machine->core);
        tap.is_inside = false;
    }
}

static void effect(void *ctx,
                   int node,
                   struct coordinator *coordinator,
                   const struct effect *effect)
{
    struct sim *sim = ctx;
    struct machine *machine = &sim->machines[node - 1];
    if (tap.is_inside) {
        return;
    }
    time_enter(sim);
    ensure(machine->core == coordinator);
    switch (effect->kind) {
        case EFFECT_RESPONSE:
            responded(sim, machine, effect);
            break;
        case EFFECT_PROPOSE:
            tap_sample_clocks(sim);
            if (effect->is_read) {
                proposed_read(sim, machine, effect->number);
            }
            if (sim_has_kafka_clients(sim)) {
                oracle_proposed(sim, machine, effect->records);
            } else {
                oracle_release_proposed(sim, machine, effect->records);
            }
            break;
        case EFFECT_BUILD_RESPONSE:
        case EFFECT_COMPUTE:
        case EFFECT_AUDIT:
            break;
        case EFFECT_LOG:
            if (sim_has_kafka_clients(sim)) {
                oracle_logged(sim, machine, effect->line);
            }
            break;
    }
}

/* ---- Process exits ---- */

void tap_ended(struct sim *sim, int at)
{
    struct machine *machine = &sim->machines[at];
    for (struct message *message = sim->started, *next; message != NULL; message = next) {
        next = message->next_all;
        if (message->machine == at) {
            lose(sim, message);
        }
    }
    machine->core = NULL;
    machine->term = 0;
}

bool tap_has_reached(const struct sim *sim, uint64_t position)
{
    for (int i = 0; i < sim->machines_count; i++) {
        const struct machine *machine = &sim->machines[i];
        if (machine->core != NULL && machine->position < position) {
            return false;
        }
    }
    return true;
}

int tap_leader(const struct sim *sim)
{
    for (int i = 0; i < sim->machines_count; i++) {
        const struct machine *machine = &sim->machines[i];
        if (machine->core != NULL && machine->term != 0 && machine->term == sim->term &&
            coordinator_is_leading(machine->core)) {
            return i;
        }
    }
    return -1;
}

const struct tap_counts *tap_counts(void)
{
    return &tap.counts;
}

void tap_open(struct sim *sim)
{
    static const struct input_events events = {before, after, effect};
    sim->machines_count = world_nodes();
    sim->machines = calloc((size_t)sim->machines_count, sizeof *sim->machines);
    ensure(sim->machines != NULL);
    for (int i = 0; i < sim->machines_count; i++) {
        sim->machines[i].at = i;
        sim->machines[i].stopped_ms = -1;
    }
    tap.is_inside = true;
    sim->reference = coordinator_new(&sim->options.limits, 99);
    tap.is_inside = false;
    tap.cap = 4096;
    tap.entries = calloc(tap.cap, sizeof *tap.entries);
    ensure(tap.entries != NULL);
    tap.entries[0].hash = coordinator_state_hash(sim->reference);
    tap.count = 1;
    coordinator_tap_listen(&events, sim);
}

void tap_close(struct sim *sim)
{
    static const struct input_events nobody = {NULL, NULL, NULL};
    coordinator_tap_listen(&nobody, NULL);
    tap.is_inside = true;
    coordinator_free(sim->reference);
    sim->reference = NULL;
    free(sim->machines);
    free(tap.entries);
    tap = (struct tap){0};
}
