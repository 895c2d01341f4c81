/* Builds the response to a worker heartbeat. A shard's owner epoch is the assignment version at
 * which the worker gained it, so any leader can compute a delta from the state alone. */
#include "rpc/base/minmax.h"
#include "rpc/base/yield.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/consumer/member/consumer_session.h"
#include "server/core/group/worker/shard_id.h"
#include "server/core/group/worker/worker_heartbeat.h"
#include "server/core/state/group/position.h"

enum {
    SHARDS_AT_ONCE = 16, /* a response with more is built in a task that can yield */
    BUCKETS_MAX = 1024,  /* for narrow() */
};

/* The base version of the delta; 0: a full response. A version before first_version belongs to an
 * earlier member with the same id. */
static uint64_t since_of(const struct worker_heartbeat *hb)
{
    const struct consumer_worker *worker = hb->member->consumer->worker;
    uint64_t known = (uint64_t)hb->request->version;
    bool is_own_version = known >= worker->first_version && known <= worker->version;
    if (!hb->request->delta || !is_own_version) {
        return 0;
    }
    return known;
}

/* Divides the versions in (update->version, *last] into buckets, and advances [update] over the
 * buckets that fit into the response. Lowers [*last] to the last version that may still fit. */
static void narrow(struct assigned_ranges owned, struct assignment_update *update, uint64_t *last)
{
    uint64_t first = update->version + 1;
    int shift = 0; /* a bucket has 2^shift versions */
    while (((*last - first) >> shift) >= BUCKETS_MAX) {
        shift++;
    }
    size_t buckets = (size_t)((*last - first) >> shift) + 1;

    int32_t counts[BUCKETS_MAX]; /* of the shards that were gained at a bucket's versions */
    memset(counts, 0, buckets * sizeof *counts);
    for (int32_t i = 0; i < owned.count; i++) {
        uint64_t owner_epoch = owned.at[i].owner_epoch;
        if (owner_epoch >= first && owner_epoch <= *last) {
            counts[(owner_epoch - first) >> shift] += owned.at[i].count;
        }
    }

    for (size_t i = 0; i < buckets; i++) {
        bool is_last = i + 1 == buckets;
        uint64_t end = is_last ? *last : first + ((i + 1) << shift) - 1;
        if (update->shards + counts[i] > LIMIT_HEARTBEAT_SHARDS) {
            *last = end - 1;
            return;
        }
        *update = (struct assignment_update){end, update->shards + counts[i]};
    }
}

/* Finds the highest version whose new shards fit into one response. The shards of a single version
 * always fit, so each response makes progress. */
struct assignment_update worker_respond_update(const struct worker_heartbeat *hb)
{
    const struct consumer_worker *worker = hb->member->consumer->worker;
    uint64_t last = worker->version;
    if (last == (uint64_t)hb->request->version) {
        return (struct assignment_update){last, 0};
    }
    struct assignment_update update = {since_of(hb), 0};
    if (update.version < worker->first_version) {
        update.version = worker->first_version - 1; /* it has gained nothing before */
    }
    /* The shards are not sorted by version. Each pass narrows the search to one bucket instead. */
    while (update.version < last) {
        narrow(consumer_owned(hb->member), &update, &last);
    }
    return update;
}

/* ---- Shard lists. Building long ones yields, and the state may change meanwhile ---- */

static uint64_t assignment_hash_of(const struct member *member)
{
    return member->consumer->current == NULL ? 0 : member->consumer->current->hash;
}

/* Looks the worker up again. Returns false if its assignment has changed. */
static bool refresh(struct worker_heartbeat *hb)
{
    const struct group_slot *slot = state_group(hb->c->state, hb->request->group_id);
    if (slot == NULL) {
        hb->group = NULL;
        hb->member = NULL;
        return false;
    }
    hb->group = slot->committed;
    hb->member = group_member_by_id(slot->committed, hb->renewed);
    return hb->member != NULL && assignment_hash_of(hb->member) == hb->assignment_hash;
}

/* Adds a shard to one of the lists, and returns how many bytes that took. */
typedef size_t add_fn(const struct worker_heartbeat *hb, struct shard_id id, int64_t owner_epoch);

static struct worker_offset offset_of(const struct worker_heartbeat *hb, struct shard_id id)
{
    struct position position = position_of(hb->group, id.topic, id.partition, hb->req->arena);
    struct offset_metadata metadata = offset_metadata_decode(position.metadata);
    return (struct worker_offset){
        .shard = shard_id_write(hb->req->arena, id),
        .offset = max(position.offset, 0),
        .time_ms = metadata.time_ms,
        .text = metadata.text,
    };
}

static size_t add_owned(const struct worker_heartbeat *hb, struct shard_id id, int64_t owner_epoch)
{
    struct worker_offset item = offset_of(hb, id);
    item.owner_epoch = owner_epoch;
    hb->response->shards[hb->response->shards_count++] = item;
    return item.shard.len + item.text.len;
}

static size_t add_release(const struct worker_heartbeat *hb,
                          struct shard_id id,
                          int64_t owner_epoch)
{
    struct worker_shard item = {shard_id_write(hb->req->arena, id), owner_epoch};
    hb->response->release[hb->response->release_count++] = item;
    return item.shard.len;
}

/* Returns false if the response has become stale. */
static bool add_range(struct worker_heartbeat *hb, struct assigned_range range, add_fn *add)
{
    for (int32_t p = range.first; p < range.first + range.count; p++) {
        struct shard_id id = {state_topic_by_id(hb->c->state, range.topic), p};
        if (id.topic == NULL) {
            return false;
        }

        size_t bytes = add(hb, id, (int64_t)range.owner_epoch);
        bool has_yielded = yield_step(hb->req->yield, bytes);
        if (has_yielded) {
            if (!refresh(hb)) {
                return false;
            }
        }
    }
    return true;
}

/* Returns the complete response, or a retriable error if the assignment changes meanwhile. */
static const void *make_lists(struct coordinator *c, struct request *req)
{
    struct worker_heartbeat *hb =
        container_of(req->heartbeat.long_poll, struct worker_heartbeat, long_poll);
    struct worker_heartbeat_response *response = hb->response;
    bool is_valid = refresh(hb);
    (void)c;

    /* The task may be restarted. */
    response->shards_count = 0;
    response->release_count = 0;
    response->shards =
        arena_alloc_raw(req->arena, (size_t)hb->shards_count * sizeof *response->shards);
    response->release =
        arena_alloc_raw(req->arena, (size_t)hb->release_count * sizeof *response->release);
    /* The member is read again for each range, because it may be reallocated during a yield. */
    for (int32_t i = 0; is_valid && response->shards_count < hb->shards_count; i++) {
        struct assigned_range range = consumer_owned(hb->member).at[i];
        if (range.owner_epoch > (uint64_t)response->since &&
            range.owner_epoch <= (uint64_t)response->version) {
            is_valid = add_range(hb, range, add_owned);
        }
    }

    for (int32_t i = 0; is_valid && response->release_count < hb->release_count; i++) {
        struct assigned_range range = consumer_revoking(hb->member).at[i];
        int32_t left = hb->release_count - response->release_count;
        range.count = min(range.count, left);
        is_valid = add_range(hb, range, add_release);
    }
    if (!is_valid) {
        return req->handler->error(req, KAFKA_COORDINATOR_NOT_AVAILABLE);
    }
    return response;
}

/* ---- The response ---- */

/* Empty if the shard has no owner, or that has no address. */
static struct span copy_owner_address(const struct worker_heartbeat *hb, struct shard_id id)
{
    const struct member *owner = consumer_owner(hb->group, id.topic->id, id.partition);
    if (owner == NULL || consumer_worker_of(owner)->address.len == 0) {
        return SPAN_EMPTY;
    }
    return arena_copy(hb->req->arena, consumer_worker_of(owner)->address);
}

struct worker_prepare worker_response_position(const struct worker_heartbeat *hb,
                                               struct shard_id id)
{
    struct worker_offset item = offset_of(hb, id);
    return (struct worker_prepare){item.shard, item.offset, item.text, copy_owner_address(hb, id)};
}

static void add_prepare(const struct worker_heartbeat *hb)
{
    struct worker_heartbeat_response *response = hb->response;
    struct shard_id ids[LIMIT_PREPARE_SHARDS];
    response->prepare_count = worker_prepare_list(hb, ids);
    response->prepare = arena_alloc_raw(
        hb->req->arena, (size_t)response->prepare_count * sizeof *response->prepare);
    for (int32_t i = 0; i < response->prepare_count; i++) {
        response->prepare[i] = worker_response_position(hb, ids[i]);
    }
}

static void log_rejected(const struct worker_heartbeat *hb)
{
    struct effects *effects = &hb->c->effects;
    const struct worker_rejected_offset *first = hb->response->rejected;
    effects_log(effects, EFFECT_WARN,
                "offset_rejected group=%s member=%s host=%s count=%d shard=%s reason=%s",
                effect_text(effects, hb->group->name), effect_text(effects, hb->member->member_id),
                effect_host(effects, hb->req->client_host), hb->response->rejected_count,
                effect_text(effects, first->shard), effect_text(effects, first->reason));
}

void worker_response(struct worker_heartbeat *hb, struct assignment_update update)
{
    struct worker_heartbeat_response *response = hb->response;
    int64_t revoking = assigned_ranges_partitions(consumer_revoking(hb->member));
    bool is_cut = update.version != hb->member->consumer->worker->version ||
                  revoking > LIMIT_HEARTBEAT_SHARDS;
    if (is_cut && !hb->request->delta) {
        worker_respond_error(
            hb, response_format_error(
                    hb->req, KAFKA_INVALID_REQUEST,
                    "The member has more than %d shards, so its heartbeats must set \"delta\".",
                    LIMIT_HEARTBEAT_SHARDS));
        return;
    }

    response->version = (int64_t)update.version;
    response->valid_ms = consumer_session_lease_ms(hb->c, hb->member);
    if (response->version != hb->request->version) {
        response->has_shards = true;
        response->since = (int64_t)since_of(hb);
        hb->shards_count = update.shards;
    }

    hb->release_count = (int32_t)min(revoking, LIMIT_HEARTBEAT_SHARDS);
    hb->assignment_hash = assignment_hash_of(hb->member);
    add_prepare(hb);
    worker_standby_respond(hb);
    if (response->rejected_count > 0) {
        log_rejected(hb);
    }

    hb->c->counters.heartbeats++;
    if (hb->shards_count + hb->release_count > SHARDS_AT_ONCE) {
        /* A grant before the lists are complete would fail this heartbeat. */
        hb->session->consumer->worker->grantable_until_ms = 0;
        response_build(hb->c, hb->req, make_lists);
    } else {
        const void *complete = make_lists(hb->c, hb->req);
        response_send(hb->c, hb->req, complete);
    }
}
