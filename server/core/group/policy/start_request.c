/* GroupStart sets where a group starts in topics that it has not started yet, R34 (start). It
 * creates the group if there is none. A group with this setting does not expire.
 *
 * With a topic it fixes the start there instead. The import of a group does that for the topics
 * that the original had started, so that their shards without an offset still begin at 0, or at its
 * start time. */
#include "rpc/base/ensure.h"
#include "rpc/kafka/errors.h"
#include "server/core/handlers.h"
#include "server/core/request/authorize.h"
#include "server/core/request/change_set.h"
#include "server/core/request/state_quota.h"
#include "server/core/state/group/group_start.h"
#include "server/core/topics/shard_requests.h"
#include "server/core/topics/topics.h"

static void start_done(struct coordinator *c,
                       struct proposal *proposal,
                       const struct apply_result *apply_results,
                       int count)
{
    struct change_set *change_set = proposal->data;
    struct request *req = proposal->req;

    /* A record that creates the group may come first. It has no log line. */
    ensure(count >= 1);
    const struct apply_result *last = &apply_results[count - 1];
    change_set_log(change_set, last, 1);
    if (count > 1 && apply_results[0].id != 0) {
        c->counters.groups_created++;
    }
    change_set_free(change_set);
    if (req == NULL) {
        return;
    }

    if (last->error == KAFKA_UNKNOWN_MEMBER_ID) {
        request_dispatch(c, req); /* the group was deleted concurrently; create it again */
    } else {
        response_send_error(c, req, last->error);
    }
}

static void add_setting(struct coordinator *c,
                        struct change_set *change_set,
                        const struct group_start_request *request,
                        uint64_t group)
{
    struct record_group_start record = {.group = group, .at = request->at};
    struct change_event event = {AUDIT_UPDATE, "group_start", "group", request->group_id};
    change_set_add(change_set, 0, RECORD_GROUP_START, &record, event, "group=%s at=%s",
                   effect_text(&c->effects, request->group_id),
                   group_start_name((enum group_start)request->at));
}

static void add_topic_start(struct coordinator *c,
                            struct change_set *change_set,
                            const struct group_start_request *request,
                            uint64_t group,
                            const struct topic *topic)
{
    struct record_topic_start start = {
        .topic = topic->id, .is_imported = true, .imported_time_ms = request->time_ms};
    struct record_topics_started record = {.group = group, .topics = &start, .topics_count = 1};
    struct change_event event = {AUDIT_UPDATE, "group_start", "group", request->group_id};
    change_set_add(change_set, 0, RECORD_TOPICS_STARTED, &record, event,
                   "group=%s at=earliest topic=%s", effect_text(&c->effects, request->group_id),
                   effect_text(&c->effects, topic->name));
}

/* Sets [*topic] if the request names one. */
static struct request_error check(struct coordinator *c,
                                  struct request *req,
                                  const struct topic **topic)
{
    const struct group_start_request *request = req->body;
    struct request_error failure = shard_requests_check_group(c, req, request->group_id);
    if (failure.error != KAFKA_NONE || span_is_null(request->topic)) {
        return failure;
    }
    /* A group that has started a topic keeps its shards from being retired. */
    failure = authorize_item(c, req, ACL_READ, ACL_TOPIC, request->topic);
    if (failure.error != KAFKA_NONE) {
        return failure;
    }
    return topics_find_own(c, request->topic, topic);
}

void group_start_handle(struct coordinator *c, struct request *req)
{
    const struct group_start_request *request = req->body;
    const struct topic *topic = NULL;
    struct request_error failure = check(c, req, &topic);
    if (failure.error != KAFKA_NONE) {
        shard_requests_reject(c, req, failure);
        return;
    }

    const struct group_slot *slot = state_group(c->state, request->group_id);
    /* Apply copies the group's grants and starts. */
    int64_t cost = slot == NULL ? 0 : group_shards_ranges(group_shards_of(slot->committed));
    if (costly_writes_delay(c, req, cost)) {
        return;
    }

    struct change_set *change_set = change_set_new(c, req, NULL);
    if (slot == NULL) {
        struct record_group_created created = {.name = request->group_id,
                                               .creator = state_quota_account(c, req)};
        record_append(&change_set->records, RECORD_GROUP_CREATED, &created);
    }
    uint64_t group = slot == NULL ? 0 : slot->committed->id;
    if (topic == NULL) {
        add_setting(c, change_set, request, group);
    } else {
        add_topic_start(c, change_set, request, group, topic);
    }
    change_set_propose(c, change_set, req, start_done);
}

void *group_start_error(struct request *req, int16_t error)
{
    return shard_requests_error(req, topics_reject_request(error));
}
