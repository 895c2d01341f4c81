#include "tests/unit/server/core/harness.h"

#include <stdlib.h>

#include "rpc/base/ensure.h"
#include "server/core/group/consumer/target/job.h"
#include "tests/unit/server/core/limits.h"

enum { NODE = 1 };

static void propose(struct harness *harness, const struct effect *effect)
{
    if (harness->waiting_count == harness->waiting_cap) {
        harness->waiting_cap = harness->waiting_cap * 2 + 16;
        harness->waiting =
            realloc(harness->waiting, harness->waiting_cap * sizeof *harness->waiting);
        ensure(harness->waiting != NULL);
    }
    struct harness_entry *entry = &harness->waiting[harness->waiting_count++];
    *entry = (struct harness_entry){.number = effect->number, .is_read = effect->is_read};
    buf_append(&entry->records, effect->records.data, effect->records.len);
}

void harness_drain(struct harness *harness)
{
    struct effects *effects = coordinator_effects(harness->core);
    for (struct effect *effect; (effect = effects_next(effects)) != NULL;) {
        if (effect->kind == EFFECT_RESPONSE) {
            harness->response(effect->req, effect->response);
        } else if (effect->kind == EFFECT_PROPOSE) {
            propose(harness, effect);
        } else if (effect->kind == EFFECT_LOG && harness->log != NULL) {
            harness->log(effect->line);
        } else if (effect->kind == EFFECT_COMPUTE) {
            ensure(effect->job->kind != JOB_PATTERNS);
            job_assign(effect->job);
            coordinator_computed(harness->core, effect->job, harness->now_ms);
        }
    }
    effects_reset(effects);
}

void harness_init(struct harness *harness,
                  void (*response)(struct request *req, const void *response))
{
    *harness = (struct harness){
        .core = coordinator_new(&test_limits, NODE),
        .now_ms = 1000,
        .response = response,
    };
    harness_elect(harness);
}

void harness_elect(struct harness *harness)
{
    harness->term++;
    coordinator_winning(harness->core, harness->term, harness->now_ms);
    coordinator_elected(harness->core, harness->term, harness->now_ms);
    harness_drain(harness);
}

void harness_close(struct harness *harness)
{
    coordinator_check(harness->core);
    coordinator_free(harness->core);
    for (size_t i = 0; i < harness->waiting_count; i++) {
        buf_close(&harness->waiting[i].records);
    }
    free(harness->waiting);
}

void harness_request(struct harness *harness, struct request *req)
{
    coordinator_request(harness->core, req, harness->now_ms);
    harness_drain(harness);
}

void harness_registration(struct harness *harness, uint64_t node_id, struct span registration)
{
    coordinator_node(harness->core, node_id, registration, harness->now_ms);
    harness_drain(harness);
}

void harness_depose(struct harness *harness)
{
    coordinator_deposed(harness->core, harness->now_ms);
    harness_drain(harness);
}

void harness_tick(struct harness *harness, int64_t to_ms)
{
    ensure(to_ms >= harness->now_ms);
    harness->now_ms = to_ms;
    while (coordinator_next_deadline(harness->core) <= to_ms) {
        coordinator_tick(harness->core, to_ms, to_ms);
        harness_drain(harness);
    }
}

void harness_commit_round(struct harness *harness)
{
    size_t count = harness->waiting_count;
    for (size_t i = 0; i < count; i++) {
        if (harness->waiting[i].is_read) {
            coordinator_confirmed(harness->core, harness->waiting[i].number, harness->now_ms);
            harness_drain(harness);
            continue;
        }
        struct buf records = harness->waiting[i].records;
        struct applied applied = {
            .index = ++harness->index,
            .term = harness->term,
            .number = harness->waiting[i].number,
            .own = true,
            .stamp_ms = harness->now_ms,
            .records = buf_span(&records),
        };
        coordinator_apply(harness->core, &applied, harness->now_ms);
        buf_close(&records);
        harness_drain(harness); /* may add to what waits */
    }
    harness->waiting_count -= count;
    for (size_t i = 0; i < harness->waiting_count; i++) {
        harness->waiting[i] = harness->waiting[count + i];
    }
}

void harness_commit(struct harness *harness)
{
    while (harness->waiting_count > 0) {
        harness_commit_round(harness);
    }
}
