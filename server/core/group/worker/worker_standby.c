/* The fields of a worker that is a standby (group/consumer/placement/standbys.h). */
#include "server/core/group/worker/worker_heartbeat.h"
#include "server/core/state/topic/shard_names.h"

static struct worker_session *worker_of(const struct worker_heartbeat *hb)
{
    return hb->session->consumer->worker;
}

/* The shards of `standby_ready` with this value. The worker is authorized only for its topics. */
static struct range_set reported(const struct worker_heartbeat *hb, bool is_ready)
{
    const struct worker_heartbeat_request *request = hb->request;
    if (request->standby_ready_count == 0) {
        return (struct range_set){0};
    }
    struct range *shards =
        arena_alloc_raw(hb->scratch, (size_t)request->standby_ready_count * sizeof *shards);
    int32_t count = 0;
    for (int32_t i = 0; i < request->standby_ready_count; i++) {
        if (request->standby_ready[i].is_ready != is_ready) {
            continue;
        }
        struct shard_id id = shard_id_read(hb->c->state, request->standby_ready[i].shard);
        if (id.topic != nullptr && consumer_subscribes_by_name(hb->member, id.topic->name)) {
            shards[count++] = (struct range){id.topic->id, id.partition, 1};
        }
    }
    return range_set_of_unsorted(hb->scratch, shards, count);
}

void worker_standby_report(const struct worker_heartbeat *hb)
{
    if (hb->member->consumer->worker->prepare_ms == 0 || hb->request->standby_version == 0) {
        return;
    }
    struct standby_report report = {
        .version = hb->request->standby_version,
        .ready = reported(hb, true),
        .not_ready = reported(hb, false),
    };
    standbys_report(hb->c, hb->session, hb->member, &report);
}

bool worker_standby_has_news(const struct worker_heartbeat *hb)
{
    const struct worker_session *worker = worker_of(hb);
    if (worker->standby == nullptr) {
        /* Only once, since a worker that does not know standbys never accepts. */
        return !worker->sent_invitation && standbys_invite(hb->group, hb->member, worker);
    }
    return worker->standby->version != hb->request->standby_version ||
           hb->request->standby_fetch_count > 0;
}

/* The worker reports its whole list in one heartbeat, which must not exceed the limit of a request
 * even beside its offsets. */
static void add_list(const struct worker_heartbeat *hb, struct standby_copies copies)
{
    struct worker_heartbeat_response *response = hb->response;
    size_t bytes = 0;
    response->has_standby_shards = true;
    response->standby_shards =
        arena_alloc(hb->req->arena, (size_t)copies.count * sizeof *response->standby_shards);
    for (int32_t i = 0; i < copies.count; i++) {
        const struct standby_copy *copy = &copies.at[i];
        const struct topic *topic = state_topic_by_id(hb->c->state, copy->topic);
        bool exists = topic != nullptr && shard_names_exists(topic, copy->partition);
        if (!exists || !standby_copy_is_listed(copy)) {
            continue;
        }
        struct span id = shard_id_write(hb->req->arena, (struct shard_id){topic, copy->partition});
        bytes += id.len + strlen("\"\":false,");
        if (bytes > LIMIT_STANDBY_BYTES) {
            return;
        }
        response->standby_shards[response->standby_shards_count++].shard = id;
    }
}

static void add_positions(const struct worker_heartbeat *hb, struct standby_copies copies)
{
    const struct worker_heartbeat_request *request = hb->request;
    struct worker_heartbeat_response *response = hb->response;
    response->standby_positions = arena_alloc_raw(
        hb->req->arena, (size_t)request->standby_fetch_count * sizeof *response->standby_positions);
    for (int32_t i = 0; i < request->standby_fetch_count; i++) {
        struct shard_id id = shard_id_read(hb->c->state, request->standby_fetch[i].shard);
        if (id.topic == nullptr) {
            continue;
        }
        const struct standby_copy *copy = standby_copies_find(copies, id.topic->id, id.partition);
        if (copy != nullptr && standby_copy_is_listed(copy)) {
            response->standby_positions[response->standby_positions_count++] =
                worker_response_position(hb, id);
        }
    }
}

static void invite(const struct worker_heartbeat *hb)
{
    struct worker_session *worker = worker_of(hb);
    if (!standbys_invite(hb->group, hb->member, worker)) {
        return;
    }
    hb->response->standby_version = STANDBYS_FIRST_VERSION;
    hb->response->standby_refresh_ms = standbys_refresh_ms(hb->group);
    if (!worker->sent_invitation) {
        worker->sent_invitation = true;
        standbys_request(hb->c, hb->runtime); /* it has no copies, which a job may have awaited */
    }
}

void worker_standby_respond(const struct worker_heartbeat *hb)
{
    const struct standby_session *standby = worker_of(hb)->standby;
    if (standby == nullptr) {
        invite(hb);
        return;
    }
    if (standby->version != hb->request->standby_version) {
        hb->response->standby_version = standby->version;
        hb->response->standby_refresh_ms = standbys_refresh_ms(hb->group);
        if (standby->is_known) {
            add_list(hb, standby->copies);
        }
    }
    if (hb->request->standby_fetch_count > 0) {
        add_positions(hb, standby->copies);
    }
}
