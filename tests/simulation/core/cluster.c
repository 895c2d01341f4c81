#include "tests/simulation/core/cluster.h"
#include "tests/simulation/cluster/oracle/oracle_release.h"

#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "server/core/state/node.h"
#include "server/core/state/records/feature_level.h"
#include "server/core/state/records/record.h"
#include "tests/simulation/cluster/clients/standalone.h"
#include "tests/simulation/cluster/oracle/oracle.h"
#include "tests/simulation/cluster/streams/stream.h"
#include "tests/simulation/core/owner_record.h"
#include "tests/simulation/core/pool.h"
#include "tests/simulation/core/wire.h"
#include "tests/unit/rpc/dump.h"

enum {
    REJECTED_INPUTS_PER_MILLE = 300,
    /* Far more than all clients and groups of a run can propose in one millisecond. */
    REJECTIONS_PER_MS_MAX = 1000,
};

static void submit(struct sim *sim, struct machine *machine);

/* ---- Batches ---- */

static void batch_free(struct cluster_batch *batch)
{
    if (batch == NULL) {
        return;
    }
    for (size_t i = 0; i < batch->count; i++) {
        buf_close(&batch->items[i].records);
    }
    free(batch->items);
    free(batch);
}

static void drop_batches(struct machine *machine)
{
    batch_free(machine->own->queue);
    batch_free(machine->own->flight);
    machine->own->queue = NULL;
    machine->own->flight = NULL;
}

/* A real log that has rejected a proposal cannot recover before the event loop runs again, so it
 * also rejects a repeat. The draw therefore depends only on the seed and the time. */
static bool is_input_rejected(const struct sim *sim)
{
    if (!sim->faults->rejects_inputs || sim->stage != STAGE_CHAOS) {
        return false;
    }
    struct rng rng = {.state = (sim->seed << 32) + (uint64_t)sim->now_ms};
    return rng_per_mille(&rng, REJECTED_INPUTS_PER_MILLE);
}

/* Fails the run if the machine keeps proposing. The count is per millisecond and not per input, so
 * that it also covers a timer without a delay. */
static void reject(struct sim *sim, struct machine *machine, uint64_t number, bool is_full)
{
    struct machine_private *own = machine->own;
    if (own->rejected_ms != sim->now_ms) {
        own->rejected_ms = sim->now_ms;
        own->rejected_count = 0;
    }
    own->rejected_count++;
    if (own->rejected_count > REJECTIONS_PER_MS_MAX) {
        sim_fail(sim, "n%d keeps proposing what the log rejects", machine->at + 1);
    }
    coordinator_proposal_rejected(machine->core, number, is_full, sim->now_ms);
}

static void propose(struct sim *sim, struct machine *machine, const struct effect *effect)
{
    struct cluster *cluster = sim->cluster;
    if (machine->term != 0 && !machine->own->is_elected) {
        reject(sim, machine, effect->number, /*is_full=*/false);
        return;
    }
    if (is_input_rejected(sim) || rng_per_mille(&sim->rng, cluster->rejecting)) {
        reject(sim, machine, effect->number, !cluster->rejects_as_follower);
        return;
    }
    if (sim_has_kafka_clients(sim)) {
        oracle_proposed(sim, machine, effect->records);
    } else {
        oracle_release_proposed(sim, machine, effect->records);
    }
    struct cluster_batch *batch = machine->own->queue;
    if (batch == NULL) {
        batch = machine->own->queue = calloc(1, sizeof *batch);
        ensure(batch != NULL);
        batch->term = machine->term;
        batch->proposer = machine->at;
        batch->incarnation = machine->incarnation;
    }
    if (batch->count == batch->cap) {
        batch->cap = batch->cap * 2 + 4;
        batch->items = realloc(batch->items, batch->cap * sizeof *batch->items);
        ensure(batch->items != NULL);
    }
    struct item *item = &batch->items[batch->count++];
    *item = (struct item){.number = effect->number};
    buf_append(&item->records, effect->records.data, effect->records.len);
    if (batch->term == 0) {
        sim_fail(sim, "a machine that does not lead has made a proposal");
    }
}

/* ---- Inputs ---- */

static void drain(struct sim *sim, struct machine *machine)
{
    struct effects *effects = coordinator_effects(machine->core);
    for (struct effect *effect; (effect = effects_next(effects)) != NULL;) {
        switch (effect->kind) {
            case EFFECT_RESPONSE:
                if (effect->req->responded != NULL) {
                    effect->req->responded(effect->req, effect->response);
                } else {
                    wire_on_response(sim, machine->at, effect->req, effect->response);
                }
                break;
            case EFFECT_PROPOSE:
                propose(sim, machine, effect);
                break;
            case EFFECT_BUILD_RESPONSE:
                abort(); /* these requests are not sliced */
            case EFFECT_COMPUTE:
                pool_compute(sim, machine, effect->job);
                break;
            case EFFECT_AUDIT:
                break;
            case EFFECT_LOG:
                sim_trace(sim, "n%d log %s", machine->at + 1, effect->line);
                if (sim_has_kafka_clients(sim)) {
                    oracle_logged(sim, machine, effect->line);
                }
                break;
        }
    }
    effects_reset(effects);
}

/* coordinator_check() takes too long for every input if the state is large. */
static bool is_check_due(struct sim *sim)
{
    bool is_large = sim->options.has_large_metadata || sim->stream != NULL;
    return !is_large || rng_per_mille(&sim->rng, 30);
}

void cluster_begin_input(struct sim *sim, struct machine *machine)
{
    sim->inputs++;
    machine->input_ms = sim->now_ms;
}

void cluster_end_input(struct sim *sim, struct machine *machine)
{
    machine_update_role(machine); /* before the cluster looks at its responses */
    drain(sim, machine);
    machine_update_role(machine);
    if (is_check_due(sim)) {
        coordinator_check(machine->core); /* hashes all metadata again */
    }
    if (machine->own->queue != NULL && machine->own->flight == NULL && !machine->is_cut) {
        submit(sim, machine);
    }
}

/* ---- Commit and apply ---- */

static void apply_batch(struct sim *sim, struct machine *machine, const struct cluster_batch *batch)
{
    for (size_t i = 0; i < batch->count; i++) {
        const struct item *item = &batch->items[i];
        bool is_own = batch->proposer == machine->at &&
                      batch->incarnation == machine->incarnation &&
                      (machine->term == batch->term || rng_per_mille(&sim->rng, 500));
        struct applied applied = {
            .index = batch->index,
            .term = batch->term,
            .number = item->number,
            .stamp_ms = batch->stamp_ms,
            .own = is_own,
            .records = item->records.data == NULL ? SPAN_EMPTY : buf_span(&item->records),
        };
        cluster_begin_input(sim, machine);
        coordinator_apply(machine->core, &applied, sim->now_ms);
        machine->position++;
        cluster_end_input(sim, machine);
    }
    machine->own->applied = batch->index;
    if (coordinator_state_hash(machine->core) != sim->cluster->hashes[batch->index - 1]) {
        sim_fail(sim, "n%d has another state after batch %llu", machine->at + 1,
                 (unsigned long long)batch->index);
    }
}

static void catch_up(struct sim *sim, struct machine *machine, uint64_t index)
{
    while (machine->core != NULL && machine->own->applied < index) {
        apply_batch(sim, machine, sim->cluster->log[machine->own->applied]);
    }
}

/* [what] holds the index and the incarnation of the machine that the event is for. */
static void apply_event(struct sim *sim, void *who, uint64_t what)
{
    struct machine *machine = who;
    if (machine->core == NULL || machine->is_cut) {
        return; /* it catches up later */
    }
    if (cluster_is_paused(sim, machine)) {
        events_add(sim, machine->own->resume_ms, apply_event, machine, what);
        return;
    }
    catch_up(sim, machine, what);
}

static void trace_records(struct sim *sim, struct span records)
{
    struct reader reader = reader_of(records);
    struct arena arena;
    struct record record;
    arena_init(&arena, SIZE_MAX);
    while (sim->is_traced && record_read(&reader, &arena, &record) > 0) {
        const struct kafka_schema *schema = record_schema(record.type);
        struct buf text = BUF_EMPTY;
        dump_struct(schema, record.version, record.body, &text);
        sim_trace(sim, "%s %.*s", schema->name, (int)text.len, (const char *)text.data);
        buf_close(&text);
    }
    arena_close(&arena);
}

static void apply_to_reference(struct sim *sim, struct cluster_batch *batch)
{
    for (size_t i = 0; i < batch->count; i++) {
        const struct buf *records = &batch->items[i].records;
        struct applied applied = {
            .index = batch->index,
            .term = batch->term,
            .number = batch->items[i].number,
            .stamp_ms = batch->stamp_ms,
            .records = records->data == NULL ? SPAN_EMPTY : buf_span(records),
        };
        trace_records(sim, applied.records);
        if (sim_has_kafka_clients(sim)) {
            oracle_applies(sim, applied.records);
        }
        coordinator_apply(sim->reference, &applied, sim->now_ms);
        ensure(effects_next(coordinator_effects(sim->reference)) == NULL);
        sim->position++;
        if (sim_has_kafka_clients(sim)) {
            oracle_applied(sim, applied.records);
        } else {
            stream_oracle_applied(sim);
        }
    }
    if (is_check_due(sim)) {
        coordinator_check(sim->reference);
        owner_record_check(coordinator_state(sim->reference));
    }
}

static void append(struct sim *sim, struct cluster_batch *batch)
{
    struct cluster *cluster = sim->cluster;
    if (cluster->log_count == cluster->log_cap) {
        cluster->log_cap = cluster->log_cap * 2 + 64;
        cluster->log = realloc(cluster->log, cluster->log_cap * sizeof *cluster->log);
        cluster->hashes = realloc(cluster->hashes, cluster->log_cap * sizeof *cluster->hashes);
        ensure(cluster->log != NULL && cluster->hashes != NULL);
    }
    int64_t last_ms = cluster->log_count == 0 ? 0 : cluster->log[cluster->log_count - 1]->stamp_ms;
    int64_t wall_ms = cluster_wall_ms(sim);
    batch->stamp_ms = wall_ms > last_ms ? wall_ms : last_ms;
    sim->wall_ms_max = wall_ms;
    batch->index = cluster->log_count + 1;
    cluster->log[cluster->log_count++] = batch;
    apply_to_reference(sim, batch);
    cluster->hashes[batch->index - 1] = coordinator_state_hash(sim->reference);
    for (int i = 0; i < MACHINES; i++) {
        if (i != cluster->leader) {
            int64_t lag_ms = rng_below(&sim->rng, cluster->lag_ms_max + 1);
            events_add(sim, sim->now_ms + lag_ms, apply_event, &cluster->machines[i], batch->index);
        }
    }
}

static void commit_event(struct sim *sim, void *who, uint64_t term)
{
    struct machine *machine = who;
    if (machine->own->flight == NULL || machine->term != term || machine->is_cut) {
        return;
    }
    if (cluster_is_paused(sim, machine)) {
        events_add(sim, machine->own->resume_ms, commit_event, machine, term);
        return;
    }
    struct cluster_batch *batch = machine->own->flight;
    machine->own->flight = NULL;
    append(sim, batch);
    catch_up(sim, machine, batch->index);
    if (machine->core != NULL && machine->own->flight == NULL && machine->own->queue != NULL &&
        !machine->is_cut) {
        submit(sim, machine);
    }
}

static void submit(struct sim *sim, struct machine *machine)
{
    struct cluster *cluster = sim->cluster;
    machine->own->flight = machine->own->queue;
    machine->own->queue = NULL;
    int64_t most =
        rng_per_mille(&sim->rng, 20) ? 10 * cluster->commit_ms_max : cluster->commit_ms_max;
    most = most > 8000 ? 8000 : most;
    sim->cluster->commit_due_ms = sim->now_ms + rng_below(&sim->rng, most + 1);
    events_add(sim, cluster->commit_due_ms, commit_event, machine, machine->term);
}

/* ---- Time ---- */

int64_t cluster_next_ms(const struct sim *sim, int *machine)
{
    int64_t next_ms = INT64_MAX;
    for (int i = 0; i < MACHINES; i++) {
        const struct machine *m = &sim->machines[i];
        if (m->core == NULL) {
            continue;
        }
        int64_t due_ms = coordinator_next_deadline(m->core);
        if (due_ms != INT64_MAX && due_ms < m->own->resume_ms) {
            due_ms = m->own->resume_ms + 1; /* the machine first handles what arrived meanwhile */
        }
        if (due_ms < next_ms) {
            next_ms = due_ms;
            *machine = i;
        }
    }
    return next_ms < sim->now_ms ? sim->now_ms : next_ms;
}

void cluster_tick(struct sim *sim, int machine)
{
    struct machine *m = &sim->machines[machine];
    cluster_begin_input(sim, m);
    coordinator_tick(m->core, sim->now_ms, sim->cluster->is_wall_off ? -1 : cluster_wall_ms(sim));
    cluster_end_input(sim, m);
}

/* ---- Leadership ---- */

static void notify_leader(struct sim *sim, void *who, uint64_t leader)
{
    struct machine *machine = who;
    if (machine->core != NULL && (machine->term == 0 || leader == (uint64_t)machine->at + 1)) {
        cluster_begin_input(sim, machine);
        coordinator_leader(machine->core, leader, sim->term, sim->now_ms);
        cluster_end_input(sim, machine);
    }
}

static void depose(struct sim *sim, struct machine *machine)
{
    if (machine->term == 0) {
        return;
    }
    sim_trace(sim, "n%d deposed, term %llu", machine->at + 1, (unsigned long long)machine->term);
    machine->term = 0;
    machine->own->is_elected = false;
    machine->stopped_ms = -1;
    drop_batches(machine);
    if (machine->core != NULL) {
        cluster_begin_input(sim, machine);
        coordinator_deposed(machine->core, sim->now_ms);
        cluster_end_input(sim, machine);
    }
    if (machine->is_cut) {
        machine->is_cut = false;
        events_add(sim, sim->now_ms, apply_event, machine, sim->cluster->log_count);
    }
}

static void depose_event(struct sim *sim, void *who, uint64_t term)
{
    struct machine *machine = who;
    if (machine->core == NULL || machine->term != term) {
        return;
    }
    if (cluster_is_paused(sim, machine)) {
        events_add(sim, machine->own->resume_ms + rng_below(&sim->rng, 50), depose_event, machine,
                   term);
        return;
    }
    depose(sim, machine);
    int leader = sim->cluster->leader;
    notify_leader(sim, machine, leader < 0 ? 0 : (uint64_t)leader + 1);
}

/* Decides what becomes of the proposals that a leader had in flight when it lost leadership. */
static void decide(struct sim *sim, struct machine *old, bool is_committed)
{
    struct cluster_batch *batch = old->own->flight;
    old->own->flight = NULL;
    batch_free(old->own->queue);
    old->own->queue = NULL;
    sim->cluster->leader = -1;
    if (batch == NULL || !is_committed) {
        batch_free(batch);
        return;
    }
    append(sim, batch);
}

static void elect(struct sim *sim, void *who, uint64_t term)
{
    struct machine *machine = who;
    if (machine->core == NULL || machine->term != term || machine->is_cut) {
        return;
    }
    if (cluster_is_paused(sim, machine)) {
        events_add(sim, machine->own->resume_ms, elect, machine, term);
        return;
    }
    catch_up(sim, machine, sim->cluster->log_count);
    machine->own->is_elected = true;
    machine->input_ms = sim->now_ms;
    machine_begin_serving(machine);
    sim_trace(sim, "n%d elected, term %llu", machine->at + 1, (unsigned long long)term);
    oracle_elected(sim, machine);
    cluster_begin_input(sim, machine);
    coordinator_elected(machine->core, term, sim->now_ms);
    cluster_end_input(sim, machine);
    for (int i = 0; i < MACHINES; i++) {
        events_add(sim, sim->now_ms + rng_below(&sim->rng, 100), notify_leader, &sim->machines[i],
                   (uint64_t)machine->at + 1);
    }
}

void cluster_fail_over(struct sim *sim,
                       int machine,
                       bool is_committed,
                       int64_t stale_ms,
                       int64_t settling_ms)
{
    struct cluster *cluster = sim->cluster;
    struct machine *next = &cluster->machines[machine];
    ensure(next->core != NULL && !cluster_is_paused(sim, next));
    if (cluster->leader >= 0) {
        struct machine *old = &cluster->machines[cluster->leader];
        uint64_t term = old->term;
        decide(sim, old, is_committed);
        if (old == next || (stale_ms == 0 && !cluster_is_paused(sim, old))) {
            if (rng_per_mille(&sim->rng, 500)) {
                /* it hears of the commit before it hears of the election */
                catch_up(sim, old, cluster->log_count);
            }
            depose(sim, old);
        } else {
            old->is_cut = true;
            wire_cut(sim, old->at);
            if (sim_has_kafka_clients(sim)) {
                standalone_probe(&sim->standalones[STANDALONES_MAX - 1], old->at, machine);
            }
            events_add(sim, sim->now_ms + stale_ms, depose_event, old, term);
        }
    }
    if (next->term != 0) { /* it was cut off and leads again */
        depose(sim, next);
    }
    sim->term++;
    cluster->leader = machine;
    next->term = sim->term;
    next->own->is_elected = false;
    sim_trace(sim, "n%d wins term %llu", machine + 1, (unsigned long long)sim->term);
    cluster_begin_input(sim, next);
    coordinator_winning(next->core, sim->term, sim->now_ms);
    coordinator_leader(next->core, (uint64_t)machine + 1, sim->term, sim->now_ms);
    next->was_leading = false;
    cluster_end_input(sim, next);
    events_add(sim, sim->now_ms + settling_ms, elect, next, sim->term);
}

/* ---- Processes ---- */

static void resume(struct sim *sim, void *who, uint64_t paused_ms)
{
    struct machine *machine = who;
    int64_t gap_ms = sim->now_ms - machine->input_ms;
    (void)paused_ms;
    if (machine->core == NULL || gap_ms <= sim->options.limits.election_timeout_ms ||
        !coordinator_is_leading(machine->core)) {
        return;
    }
    sim_trace(sim, "n%d was paused for %lld ms", machine->at + 1, (long long)gap_ms);
    machine->stopped_ms = machine->input_ms;
    cluster_begin_input(sim, machine);
    coordinator_suspended(machine->core, sim->now_ms);
    cluster_end_input(sim, machine);
}

void cluster_pause(struct sim *sim, int machine, int64_t ms)
{
    struct machine *m = &sim->machines[machine];
    if (m->core == NULL || cluster_is_paused(sim, m)) {
        return;
    }
    m->own->resume_ms = sim->now_ms + ms;
    m->pauses_ms += ms;
    m->input_ms = sim->now_ms;
    events_add(sim, m->own->resume_ms, resume, m, (uint64_t)ms);
}

static void forget_frozen(struct machine *machine)
{
    if (machine->own->frozen != NULL) {
        coordinator_release(machine->core, machine->own->frozen);
        machine->own->frozen = NULL;
    }
}

void cluster_crash(struct sim *sim, int machine, bool is_committed)
{
    struct machine *m = &sim->machines[machine];
    if (m->core == NULL) {
        return;
    }
    sim_trace(sim, "n%d dies", machine + 1);
    if (sim->cluster->leader == machine) {
        decide(sim, m, is_committed);
        for (int i = 0; i < MACHINES; i++) {
            events_add(sim, sim->now_ms + rng_below(&sim->rng, 400), notify_leader,
                       &sim->machines[i], 0);
        }
    }
    drop_batches(m);
    forget_frozen(m);
    coordinator_free(m->core);
    m->core = NULL;
    m->term = 0;
    m->own->is_elected = false;
    m->is_cut = false;
    m->own->is_stopping = false;
    m->own->resume_ms = 0;
    m->incarnation++;
    wire_crashed(sim, machine);
}

static void register_machines(struct sim *sim, struct coordinator *core)
{
    struct node_listener listener = {
        .name = SPAN_LITERAL("PLAINTEXT"), .host = SPAN_LITERAL("node"), .port = 9092};
    struct node description = {.rack = SPAN_NULL,
                               .listeners = &listener,
                               .listeners_count = 1,
                               .feature_level = feature_level_highest};
    struct buf registration = BUF_EMPTY;
    node_encode_registration(&description, &registration);
    for (uint64_t id = 1; id <= MACHINES; id++) {
        coordinator_node(core, id, buf_span(&registration), sim->now_ms);
    }
    buf_close(&registration);
}

/* Without registrations a cluster stays at the first feature level, as before `upgrade finish`. The
 * even seeds run at the highest one. */
static struct coordinator *new_coordinator(struct sim *sim, int machine)
{
    struct coordinator *core = coordinator_new(&sim->options.limits, (uint64_t)machine + 1);
    if (sim->seed % 2 == 0) {
        register_machines(sim, core);
    }
    return core;
}

void cluster_restart(struct sim *sim, int machine)
{
    struct machine *m = &sim->machines[machine];
    if (m->core != NULL) {
        return;
    }
    sim_trace(sim, "n%d starts at batch %llu", machine + 1,
              (unsigned long long)m->own->snapshot_index);
    m->core = new_coordinator(sim, machine);
    m->own->applied = m->own->snapshot_index;
    m->position = m->own->snapshot_position;
    m->was_leading = false;
    m->stopped_ms = -1;
    if (m->own->snapshot_index > 0 &&
        coordinator_restore(m->core, buf_span(&m->own->snapshot)) != 0) {
        sim_fail(sim, "n%d cannot read its snapshot", machine + 1);
    }
    if (m->own->applied > 0 &&
        coordinator_state_hash(m->core) != sim->cluster->hashes[m->own->applied - 1]) {
        sim_fail(sim, "n%d has another state after its snapshot", machine + 1);
    }
    events_add(sim, sim->now_ms + rng_below(&sim->rng, 500), apply_event, m,
               sim->cluster->log_count);
    if (sim->cluster->leader >= 0) {
        events_add(sim, sim->now_ms + rng_below(&sim->rng, 300), notify_leader, m,
                   (uint64_t)sim->cluster->leader + 1);
    }
}

void cluster_stop(struct sim *sim, int machine)
{
    struct machine *m = &sim->machines[machine];
    if (m->core == NULL || cluster_is_paused(sim, m)) {
        return;
    }
    sim_trace(sim, "n%d is about to end", machine + 1);
    m->own->is_stopping = true;
    cluster_begin_input(sim, m);
    coordinator_stopping(m->core, sim->now_ms);
    cluster_end_input(sim, m);
}

/* ---- Snapshots ---- */

void cluster_freeze(struct sim *sim, int machine)
{
    struct machine *m = &sim->machines[machine];
    (void)sim;
    if (m->core == NULL || m->own->frozen != NULL || m->own->applied == 0) {
        return;
    }
    m->own->frozen = coordinator_freeze(m->core);
    m->own->frozen_index = m->own->applied;
    m->own->frozen_position = m->position;
}

void cluster_thaw(struct sim *sim, int machine)
{
    struct machine *m = &sim->machines[machine];
    (void)sim;
    if (m->core == NULL || m->own->frozen == NULL) {
        return;
    }
    m->own->snapshot.len = 0;
    coordinator_encode(m->own->frozen, &m->own->snapshot);
    m->own->snapshot_index = m->own->frozen_index;
    m->own->snapshot_position = m->own->frozen_position;
    forget_frozen(m);
    coordinator_check(m->core);
}

void cluster_install(struct sim *sim, int machine, int from)
{
    struct machine *m = &sim->machines[machine];
    const struct machine *other = &sim->machines[from];
    if (m->core == NULL || m->term != 0 || m->own->frozen != NULL ||
        other->own->snapshot_index <= m->own->applied) {
        return;
    }
    sim_trace(sim, "n%d installs n%d's snapshot of batch %llu", machine + 1, from + 1,
              (unsigned long long)other->own->snapshot_index);
    m->own->snapshot.len = 0;
    buf_append(&m->own->snapshot, other->own->snapshot.data, other->own->snapshot.len);
    m->own->snapshot_index = other->own->snapshot_index;
    m->own->snapshot_position = other->own->snapshot_position;
    cluster_begin_input(sim, m);
    if (coordinator_restore(m->core, buf_span(&m->own->snapshot)) != 0) {
        sim_fail(sim, "n%d cannot install a snapshot", machine + 1);
    }
    m->own->applied = m->own->snapshot_index;
    m->position = m->own->snapshot_position;
    cluster_end_input(sim, m);
    if (coordinator_state_hash(m->core) != sim->cluster->hashes[m->own->applied - 1]) {
        sim_fail(sim, "n%d has another state after a snapshot's installation", machine + 1);
    }
}

/* ---- Setup and teardown ---- */

void cluster_init(struct sim *sim)
{
    struct cluster *cluster = calloc(1, sizeof *cluster);
    ensure(cluster != NULL);
    sim->cluster = cluster;
    sim->machines = cluster->machines;
    sim->machines_count = MACHINES;
    cluster->wall_ahead_ms = INT64_C(1700000000000);
    cluster->leader = -1;
    cluster->commit_ms_max = 5;
    cluster->lag_ms_max = 20;
    for (int i = 0; i < MACHINES; i++) {
        cluster->machines[i].at = i;
        cluster->machines[i].own = &cluster->own[i];
        cluster->machines[i].incarnation = 1;
        cluster->machines[i].stopped_ms = -1;
        cluster->machines[i].core = new_coordinator(sim, i);
    }
    sim->reference = coordinator_new(&sim->options.limits, 99);
}

static void check_replay(struct sim *sim)
{
    struct coordinator *fresh = coordinator_new(&sim->options.limits, 98);
    void *frozen = coordinator_freeze(sim->reference);
    struct buf bytes = BUF_EMPTY;
    coordinator_encode(frozen, &bytes);
    coordinator_release(sim->reference, frozen);
    if (coordinator_restore(fresh, buf_span(&bytes)) != 0 ||
        coordinator_state_hash(fresh) != coordinator_state_hash(sim->reference)) {
        sim_fail(sim, "a snapshot of the end gives another state");
    }
    coordinator_check(fresh);
    owner_record_check(coordinator_state(fresh));
    coordinator_free(fresh);
    buf_close(&bytes);
}

void cluster_close(struct sim *sim)
{
    struct cluster *cluster = sim->cluster;
    check_replay(sim);
    for (int i = 0; i < MACHINES; i++) {
        struct machine *machine = &cluster->machines[i];
        forget_frozen(machine);
        drop_batches(machine);
        coordinator_free(machine->core);
        buf_close(&machine->own->snapshot);
    }
    coordinator_free(sim->reference);
    for (size_t i = 0; i < cluster->log_count; i++) {
        batch_free(cluster->log[i]);
    }
    free(cluster->log);
    free(cluster->hashes);
    free(cluster);
    sim->cluster = NULL;
}
