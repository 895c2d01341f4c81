#include "server/gateway/offsets/mover.h"

#include <stdlib.h>

#include "rpc/errors.h"
#include "server/core/coordinator.h"
#include "server/core/store/editions.h"
#include "server/gateway/offsets/errands.h"
#include "server/gateway/offsets/ledger.h"

enum { TICK_MS = 50 };

static void look_soon(struct mover *mover)
{
    runners_set(mover, &mover->tick, 0);
}

/* ---- Wishes ---- */

struct wished {
    uint64_t number;
    enum wish_kind kind;
};

static const struct {
    int32_t places;
    int64_t gap_ms;
} QUEUES[WISH_QUEUES] = {
    [WISHES_KNOWN] = {MOVER_WISHES, 0},
    [WISHES_TAKING] = {MOVER_TAKEOVERS, MOVER_TAKEOVER_GAP_MS},
    [WISHES_IDLE] = {MOVER_IDLE_WISHES, MOVER_IDLE_GAP_MS},
};

static bool fulfil(struct runner *r, enum wish_kind kind)
{
    struct endpoint any;
    switch (kind) {
        case WISH_LEARN:
            return learn_offsets(r, LEARN_KAFKAS);
        case WISH_VISIT:
            return upstream_pick(r->mover->upstream, &any) && visit_group(r, false);
        case WISH_ERASE:
            return import_to_erase(r);
        default:
            return import_group(r, kind == WISH_TAKE);
    }
}

static void run_wish(struct runner *r)
{
    const struct wished *wished = r->data;
    struct move_request grant = {.wish = (int64_t)wished->number, .has_failed = true};
    if (ward_lock(r)) {
        grant.has_failed = !fulfil(r, wished->kind);
        r->ward->is_locked = false;
    }
    runner_call(r, CALL_MOVE_GRANT, &grant);
    look_soon(r->mover);
}

static bool begin_wish(struct mover *mover, enum wish_queue queue)
{
    struct wish_order order;
    if (!wishes_next(mover->server->driver.coordinator, queue, runners_now_ms(mover), &order)) {
        return false;
    }
    struct runner *r = runner_new(mover, ward_hold(mover, order.group), run_wish);
    struct wished *wished = r->data = arena_alloc(&r->arena, sizeof *wished);
    *wished = (struct wished){order.number, order.kind};
    r->place = &mover->wishes[queue];
    ++*r->place;
    r->call.principal = order.principal == NULL ? NULL : principal_hold(order.principal);
    r->call.client_host = arena_copy(&r->arena, order.client_host);
    return true;
}

/* Returns when to look at the queue again. */
static int64_t begin_wishes(struct mover *mover, enum wish_queue queue, int64_t now_ms)
{
    int64_t *next_ms = &mover->next_ms[queue];
    while (mover->wishes[queue] < QUEUES[queue].places && now_ms >= *next_ms &&
           begin_wish(mover, queue)) {
        *next_ms = now_ms + QUEUES[queue].gap_ms;
    }
    return *next_ms > now_ms ? *next_ms - now_ms : TICK_MS;
}

/* ---- Rounds ---- */

static void run_round(struct runner *r)
{
    struct ward *ward = r->ward;
    if (ward_lock(r)) {
        unsigned needs = ward->needs;
        ward->needs = 0;
        if ((needs & WARD_LEARN) != 0) {
            learn_offsets(r, LEARN_PENDING);
        }
        if ((needs & WARD_WRITE) != 0) {
            mirror_write(r, MIRROR_OWED);
        }
        if ((needs & (WARD_VISIT | WARD_AUDIT)) != 0 &&
            !visit_group(r, (needs & WARD_AUDIT) != 0)) {
            ward_queue(r->mover, ward, needs & (WARD_VISIT | WARD_AUDIT));
        }
        ward->is_locked = false;
    } else {
        ward_queue(r->mover, ward, 0);
    }
    look_soon(r->mover);
}

static void begin_rounds(struct mover *mover, int64_t now_ms)
{
    struct ward *ward;
    for (int n = 0; n < MOVER_SLICE_GROUPS && mover->rounds < MOVER_ROUNDS &&
                    (ward = ward_next_due(mover, now_ms)) != NULL;
         n++) {
        if (ward->needs != 0) {
            mover->rounds++;
            runner_new(mover, ward, run_round)->place = &mover->rounds;
        } else {
            ward_release(mover, ward);
        }
    }
}

/* ---- Leadership ---- */

static void end_term(struct mover *mover)
{
    mover->term = 0;
    mover->knows_all = false;
    mover->counters.lag_ms = 0;
    runners_void(mover);
    for (struct ward *ward; (ward = ward_next_due(mover, INT64_MAX)) != NULL;) {
        ward_release(mover, ward);
    }
}

static void follow_leadership(struct mover *mover)
{
    const struct driver *driver = &mover->server->driver;
    const struct state_totals *totals = state_totals(errands_state(mover));
    uint64_t term = coordinator_term(driver->coordinator);
    if (mover->term != 0 && mover->term != term) {
        end_term(mover);
    }
    if (mover->term == 0 && driver_is_leading(driver)) {
        mover->term = term;
        mover->term_index = totals->index;
        runner_new(mover, NULL, sweep_groups);
        runner_new(mover, NULL, sweep_kafka);
        runner_new(mover, NULL, sweep_lags);
    }
}

static void tick(void *ctx, struct deadline *deadline)
{
    struct mover *mover = ctx;
    int64_t now_ms = runners_now_ms(mover);
    follow_leadership(mover);
    int64_t rest_ms = TICK_MS;
    if (mover->term != 0) {
        for (enum wish_queue queue = 0; queue < WISH_QUEUES; queue++) {
            int64_t ms = begin_wishes(mover, queue, now_ms);
            rest_ms = ms < rest_ms ? ms : rest_ms;
        }
        begin_rounds(mover, now_ms);
    }
    runners_set(mover, deadline, rest_ms);
}

static void wished(void *ctx)
{
    look_soon(ctx);
}

static void moved(void *ctx, const struct group *group)
{
    ward_queue_group(ctx, group);
}

/* ---- The door ---- */

struct mover *mover_new(struct server *server, struct upstream *upstream)
{
    struct mover *mover = memory_new(sizeof *mover);
    mover->server = server;
    mover->upstream = upstream;
    TAILQ_INIT(&mover->wards.queue);
    runners_init(mover);
    deadline_init(&mover->tick, tick);
    look_soon(mover);
    wishes_observe(server->driver.coordinator, &(struct wishes_observer){wished, moved, mover});
    return mover;
}

static void free_mover(uv_handle_t *handle)
{
    free(container_of(handle, struct mover, runners.alarm.timer));
}

void mover_free(struct mover *mover)
{
    wishes_observe(mover->server->driver.coordinator, NULL);
    end_term(mover);
    runners_close(mover);
    table_close(&mover->wards.by_name);
    roll_close(&mover->wards.by_number);
    uv_close((uv_handle_t *)&mover->runners.alarm.timer, free_mover);
}

int16_t mover_check_commit(const struct call *call)
{
    const struct txn_offset_commit_request *request = call->request;
    int64_t size = 0;
    for (int32_t i = 0; i < request->topics_count; i++) {
        size += request->topics[i].partitions_count > 0 ? request->topics[i].partitions_count : 1;
        if (size > MOVER_COMMIT_PARTITIONS) {
            return KAFKA_INVALID_COMMIT_OFFSET_SIZE;
        }
        if (request->topics[i].name.len > LIMIT_TOPIC_NAME_BYTES) {
            return KAFKA_INVALID_TOPIC_EXCEPTION;
        }
        for (int32_t k = 0; k < request->topics[i].partitions_count; k++) {
            if (request->topics[i].partitions[k].committed_metadata.len > LEDGER_METADATA_BYTES) {
                return KAFKA_OFFSET_METADATA_TOO_LARGE;
            }
        }
    }
    return KAFKA_NONE;
}

void mover_commit(struct mover *mover, struct call *call, mover_done *done)
{
    follow_leadership(mover);
    txn_begin(mover, call, done);
}

const struct mover_counters *mover_counters(const struct mover *mover)
{
    return &mover->counters;
}

bool mover_knows_all(const struct mover *mover)
{
    return mover->knows_all;
}

bool mover_next_group(const struct mover *mover, uint64_t *at, struct mover_group *group)
{
    const struct ward *ward;
    do {
        ward = roll_next(&mover->wards.by_number, at);
    } while (ward != NULL && ward->owed_ms < 0 && ward->strays == 0);
    if (ward != NULL) {
        *group = (struct mover_group){
            .name = ward->name,
            .lag_ms = ward->owed_ms < 0 ? -1 : runners_now_ms(mover) - ward->owed_ms,
            .trouble = ward->trouble,
            .strays = ward->strays,
            .client_id = ward_text(&ward->client_id),
            .client_host = ward_text(&ward->client_host),
        };
    }
    return ward != NULL;
}
