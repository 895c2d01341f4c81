#include "tests/scenarios/runner/commands.h"

#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/codec.h"
#include "server/core/gateway/import_waits.h"
#include "server/core/gateway/offset_sync_requests.h"
#include "server/core/group/worker/worker_requests.h"
#include "server/core/state/records/record.h"
#include "server/core/state/state.h"
#include "server/core/topics/shard_requests.h"
#include "server/kafka/api_versions.h"
#include "tests/scenarios/runner/parse.h"
#include "tests/scenarios/runner/print.h"

/* The line as a command reads it. */
struct command {
    struct world *w;
    struct parser p;
    int node; /* that it is for */
};

typedef void command_fn(struct command *cmd);

static const char *cstr(struct command *cmd, struct span word)
{
    char *text = arena_alloc(cmd->p.arena, word.len + 1);
    memcpy(text, word.data == NULL ? (const void *)"" : word.data, word.len);
    return text;
}

static int64_t number(struct command *cmd)
{
    int64_t value = 0;
    struct span word = parse_word(&cmd->p);
    if (!parse_is_number(word, &value)) {
        parse_fail(&cmd->p, "a number is missing");
    }
    return value;
}

static int node_of(struct command *cmd, struct span word)
{
    for (int i = 0; i < WORLD_NODES; i++) {
        if (span_equal(word, span_from_cstr(cmd->w->nodes[i].name))) {
            return i;
        }
    }
    parse_fail(&cmd->p, "a node is missing");
    return 0;
}

static struct coordinator *coordinator_of(const struct command *cmd)
{
    return cmd->w->nodes[cmd->node].coordinator;
}

/* ---- Requests ---- */

static const struct {
    const char *name;
    int16_t key;
} requests[] = {
    {"join", API_JoinGroup},
    {"sync", API_SyncGroup},
    {"heartbeat", API_Heartbeat},
    {"leave", API_LeaveGroup},
    {"commit", API_OffsetCommit},
    {"fetch", API_OffsetFetch},
    {"offset_delete", API_OffsetDelete},
    {"describe", API_DescribeGroups},
    {"list", API_ListGroups},
    {"delete_groups", API_DeleteGroups},
    {"create_topics", API_CreateTopics},
    {"delete_topics", API_DeleteTopics},
    {"create_partitions", API_CreatePartitions},
    {"consumer_heartbeat", API_ConsumerGroupHeartbeat},
    {"consumer_describe", API_ConsumerGroupDescribe},
    {"create_acls", API_CreateAcls},
    {"delete_acls", API_DeleteAcls},
    {"split", SHARD_REQUEST_ShardSplit},
    {"merge", SHARD_REQUEST_ShardMerge},
    {"seal", SHARD_REQUEST_ShardSeal},
    {"end", SHARD_REQUEST_ShardEnd},
    {"worker_heartbeat", WORKER_REQUEST_WorkerHeartbeat},
    {"delete", WORKER_REQUEST_WorkerLeave},
    {"shards", SHARD_REQUEST_ShardDescribe},
    {"holders", SHARD_REQUEST_ShardHolders},
    {"names", SHARD_REQUEST_ShardNames},
    {"start", SHARD_REQUEST_GroupStart},
    {"sync_shards", SHARD_REQUEST_ShardSync},
    {"policy", SHARD_REQUEST_GroupPolicy},
    {"seek", SHARD_REQUEST_GroupSeek},
    {"seek_status", SHARD_REQUEST_GroupSeekStatus},
    {"copy", REQUEST_OFFSET_SYNC_COPY},
    {"store_start", REQUEST_OFFSET_SYNC_START},
    {"mirrored", REQUEST_OFFSET_SYNC_MIRRORED},
    {"release", REQUEST_OFFSET_SYNC_RELEASE},
    {"learn", REQUEST_OFFSET_SYNC_TXN_OUTCOME},
    {"import_done", REQUEST_OFFSET_SYNC_IMPORT_DONE},
    {"txn_check", REQUEST_OFFSET_SYNC_TXN_CHECK},
    {"txn_mark", REQUEST_OFFSET_SYNC_TXN_MARK},
};

static int16_t request_key(struct span word)
{
    for (size_t i = 0; i < sizeof requests / sizeof requests[0]; i++) {
        if (span_equal(word, span_from_cstr(requests[i].name))) {
            return requests[i].key;
        }
    }
    return -1;
}

static void set_defaults(int16_t key, const struct kafka_schema *schema, void *request)
{
    codec_set_defaults(schema, request);
    if (key == API_JoinGroup) {
        struct join_group_request *join = request;
        join->session_timeout_ms = 10000;
        join->rebalance_timeout_ms = 60000;
        join->protocol_type = SPAN_LITERAL("consumer");
    }
}

static int version_of(struct command *cmd, const struct api *api)
{
    struct span word = parse_peek(&cmd->p);
    int64_t version = api->max_version;
    if (word.len > 1 && word.data[0] == 'v' &&
        parse_is_number(span_of(word.data + 1, word.len - 1), &version)) {
        parse_word(&cmd->p);
    }
    if (!api_has_version(api, (int)version)) {
        parse_fail(&cmd->p, "%s has no version %d", api->name, (int)version);
    }
    return (int)version;
}

static void run_request(struct command *cmd, int16_t key)
{
    const struct api *api = world_api(key);
    struct span label = parse_word(&cmd->p);
    struct world_request *req = world_new_request(cmd->w, cstr(cmd, label), cmd->node);
    void *request = arena_alloc(&req->arena, api->request()->size);
    cmd->p.version = version_of(cmd, api);
    for (bool any = true; any;) {
        any = parse_prefix(&cmd->p, "client=");
        if (any) {
            req->req.client_id = arena_copy(&req->arena, parse_text(&cmd->p));
        } else if (parse_prefix(&cmd->p, "host=")) {
            req->req.client_host = arena_copy(&req->arena, parse_text(&cmd->p));
            any = true;
        } else if (parse_prefix(&cmd->p, "user=")) {
            req->req.principal = world_principal(cmd->w, parse_text(&cmd->p));
            any = true;
        } else if (parse_prefix(&cmd->p, "library=")) {
            struct api_versions_request named = {.client_software_name = parse_text(&cmd->p)};
            req->req.library = api_versions_library(&named);
            any = true;
        } else if (parse_prefix(&cmd->p, "leaves_topics")) {
            req->req.leaves_topics = true;
            any = true;
        }
    }
    req->req.is_operator = span_equal(req->req.client_id, SPAN_LITERAL("operator"));
    set_defaults(key, api->request(), request);
    parse_struct(&cmd->p, api->request(), request);
    req->req.api_key = key;
    req->req.api_version = (int16_t)cmd->p.version;
    req->req.body = request;
    if (cmd->p.error[0] == 0) {
        world_send(cmd->w, cmd->node, req);
    }
}

/* ---- Commands ---- */

static void run_at(struct command *cmd)
{
    int64_t at_ms = number(cmd);
    if (at_ms < cmd->w->now_ms) {
        parse_fail(&cmd->p, "time does not go back");
        return;
    }
    world_advance(cmd->w, at_ms);
}

static void run_topic(struct command *cmd)
{
    struct buf records = BUF_EMPTY;
    struct record_topic_created record = {.name = parse_word(&cmd->p)};
    struct world_request *req = world_new_request(cmd->w, "", cmd->node); /* for its entropy */
    record.partitions = (int32_t)number(cmd);
    memcpy(record.uuid.bytes, req->req.entropy, sizeof record.uuid.bytes);
    req->has_response = true;
    record_append(&records, RECORD_TOPIC_CREATED, &record);
    world_append(cmd->w, buf_span(&records));
    buf_close(&records);
}

static void run_untopic(struct command *cmd)
{
    struct buf records = BUF_EMPTY;
    const struct state *state = coordinator_state(cmd->w->nodes[0].coordinator);
    const struct topic *topic = state_topic(state, parse_word(&cmd->p));
    if (topic == NULL) {
        parse_fail(&cmd->p, "there is no such topic");
        return;
    }
    struct record_topic_deleted record = {.topic = topic->id};
    record_append(&records, RECORD_TOPIC_DELETED, &record);
    world_append(cmd->w, buf_span(&records));
    buf_close(&records);
}

static void on_import_wait(void *ctx)
{
    (void)ctx;
}

static void on_move(void *ctx, const struct group *group)
{
    (void)ctx;
    (void)group;
}

static void run_kafka(struct command *cmd)
{
    struct buf records = BUF_EMPTY;
    struct record_kafka_topic topic = {.name = parse_word(&cmd->p)};
    struct world_request *req = world_new_request(cmd->w, "", cmd->node); /* for its entropy */
    topic.partitions = (int32_t)number(cmd);
    memcpy(topic.uuid.bytes, req->req.entropy, sizeof topic.uuid.bytes);
    req->has_response = true;
    record_append(&records, RECORD_KAFKA_CLUSTER,
                  &(struct record_kafka_cluster){.cluster_id = SPAN_LITERAL("kafka")});
    record_append(&records, RECORD_KAFKA_TOPIC, &topic);
    world_append(cmd->w, buf_span(&records));
    buf_close(&records);
    for (int i = 0; i < WORLD_NODES; i++) {
        import_waits_observe(cmd->w->nodes[i].coordinator,
                             &(struct import_waits_observer){on_import_wait, on_move, NULL});
    }
}

static void run_import_waits(struct command *cmd)
{
    static const char *const kinds[] = {"none", "take",  "learn", "visit",          "erase",
                                        "copy", "merge", "adopt", "start_earliest", "start_latest"};
    struct import_spec order;
    for (enum import_queue queue = 0; queue < IMPORT_QUEUES; queue++) {
        while (import_waits_next(coordinator_of(cmd), queue, cmd->w->now_ms, &order)) {
            print_format(&cmd->w->out, "%" PRId64 " import %" PRIu64 " %s %s%s\n", cmd->w->now_ms,
                         order.number, kinds[order.kind], cstr(cmd, order.group),
                         queue == IMPORT_QUEUE_IDLE ? " idle" : "");
        }
    }
}

static void run_rules(struct command *cmd)
{
    cmd->w->limits.access = (struct access_policy){.is_on = true, .super_users = "User:root"};
    cmd->w->limits.propagation_ms = 100;
    if (cmd->w->is_started) {
        parse_fail(&cmd->p, "it is too late");
    }
}

static void append_acl(struct command *cmd, enum acl_permission permission, bool is_deleted)
{
    char principal[64];
    struct buf records = BUF_EMPTY;
    struct acl acl = {.permission = (int8_t)permission, .host = ACL_WILDCARD};
    snprintf(principal, sizeof principal, "User:%s", cstr(cmd, parse_word(&cmd->p)));
    acl.principal = span_from_cstr(principal);
    acl.operation = acl_value(ACL_FIELD_OPERATION, parse_word(&cmd->p));
    acl.pattern = acl_value(ACL_FIELD_PATTERN, parse_word(&cmd->p));
    acl.resource = acl_value(ACL_FIELD_RESOURCE, parse_word(&cmd->p));
    acl.name = parse_word(&cmd->p);
    if (acl_validate(&acl) != NULL) {
        parse_fail(&cmd->p, "%s", acl_validate(&acl));
        return;
    }
    record_append(&records, RECORD_ACL,
                  &(struct record_acl){.is_deleted = is_deleted, ACL_FIELDS(&acl)});
    world_append(cmd->w, buf_span(&records));
    buf_close(&records);
}

static void run_allow(struct command *cmd)
{
    append_acl(cmd, ACL_ALLOW, false);
}

static void run_deny(struct command *cmd)
{
    append_acl(cmd, ACL_DENY, false);
}

static void run_revoke(struct command *cmd)
{
    append_acl(cmd, ACL_ALLOW, true);
}

static void run_noop(struct command *cmd)
{
    world_append(cmd->w, SPAN_EMPTY);
}

static void run_hold(struct command *cmd)
{
    cmd->w->is_holding = true;
}

static void run_commit(struct command *cmd)
{
    int64_t count = INT64_MAX;
    if (!span_is_null(parse_peek(&cmd->p))) {
        count = number(cmd);
    }
    size_t held = cmd->w->held_count; /* proposals that are made meanwhile stay held */
    world_commit(cmd->w, (size_t)count < held ? (size_t)count : held);
}

static void run_lose(struct command *cmd)
{
    world_lose(cmd->w);
}

static void run_batch(struct command *cmd)
{
    struct world *w = cmd->w;
    w->batch_index = w->log_count + 1;
    world_commit(w, w->held_count);
    w->batch_index = 0;
}

static void run_flow(struct command *cmd)
{
    cmd->w->is_holding = false;
}

/* "compute hold" holds jobs back from now on, "compute" runs those that are held, and "compute
 * flow" runs all jobs at once again. */
static void run_compute(struct command *cmd)
{
    struct span how = parse_word(&cmd->p);
    if (span_equal(how, SPAN_LITERAL("hold"))) {
        cmd->w->is_holding_jobs = true;
    } else if (span_equal(how, SPAN_LITERAL("flow"))) {
        cmd->w->is_holding_jobs = false;
    } else {
        world_compute(cmd->w);
    }
}

static void run_reject(struct command *cmd)
{
    struct span why = parse_word(&cmd->p);
    cmd->w->reject = span_equal(why, SPAN_LITERAL("full")) ? 1 : 2;
}

static void run_depose(struct command *cmd)
{
    world_depose(cmd->w);
}

static void run_win(struct command *cmd)
{
    world_win(cmd->w, node_of(cmd, parse_word(&cmd->p)));
}

static void run_elected(struct command *cmd)
{
    world_elected(cmd->w);
}

static void run_failover(struct command *cmd)
{
    int node = node_of(cmd, parse_word(&cmd->p));
    world_depose(cmd->w);
    world_win(cmd->w, node);
    world_elected(cmd->w);
}

static void run_leader(struct command *cmd)
{
    struct span word = parse_word(&cmd->p);
    bool is_none = span_equal(word, SPAN_LITERAL("none"));
    coordinator_leader(coordinator_of(cmd), is_none ? 0 : cmd->w->nodes[node_of(cmd, word)].id,
                       cmd->w->term, cmd->w->now_ms);
}

static void run_suspend(struct command *cmd)
{
    if (!span_is_null(parse_peek(&cmd->p))) {
        /* no deadline fires meanwhile, because the process does not run */
        int64_t ms = number(cmd);
        cmd->w->now_ms += ms;
        coordinator_no_contact(coordinator_of(cmd), ms);
    }
    coordinator_suspended(coordinator_of(cmd), cmd->w->now_ms);
}

static void run_stop(struct command *cmd)
{
    coordinator_stopping(coordinator_of(cmd), cmd->w->now_ms);
}

static void notify_request(struct command *cmd,
                           void (*input)(struct coordinator *, struct request *, int64_t))
{
    struct world_request *req = world_find_request(cmd->w, parse_word(&cmd->p));
    if (req == NULL || req->has_response) {
        parse_fail(&cmd->p, "no pending request has this label");
        return;
    }
    input(cmd->w->nodes[req->node].coordinator, &req->req, cmd->w->now_ms);
}

static void run_gone(struct command *cmd)
{
    notify_request(cmd, coordinator_disconnected);
}

static void run_end_poll(struct command *cmd)
{
    notify_request(cmd, coordinator_end_long_poll);
}

/* A registration with one listener on this host, and the highest feature level if one follows. */
static void run_registration(struct command *cmd)
{
    int node = node_of(cmd, parse_word(&cmd->p));
    struct buf registration = BUF_EMPTY;
    struct node_listener listener = {
        .name = SPAN_LITERAL("PLAINTEXT"), .host = parse_text(&cmd->p), .port = 9092};
    struct node description = {.rack = SPAN_NULL, .listeners = &listener, .listeners_count = 1};
    if (!span_is_null(parse_peek(&cmd->p))) {
        description.feature_level = (int32_t)number(cmd);
    }
    node_encode_registration(&description, &registration);
    coordinator_node(coordinator_of(cmd), cmd->w->nodes[node].id, buf_span(&registration),
                     cmd->w->now_ms);
    buf_close(&registration);
}

static void run_nodes(struct command *cmd)
{
    const struct node *node;
    uint64_t at = 0;
    while ((node = state_next_node(coordinator_state(coordinator_of(cmd)), &at)) != NULL) {
        for (int32_t i = 0; i < node->listeners_count; i++) {
            print_format(&cmd->w->out, "%" PRId64 " node %" PRIu64 " %.*s:%" PRId32 "\n",
                         cmd->w->now_ms, node->id, (int)node->listeners[i].host.len,
                         (const char *)node->listeners[i].host.data, node->listeners[i].port);
        }
    }
}

static void run_wall(struct command *cmd)
{
    cmd->w->is_wall_off = span_equal(parse_peek(&cmd->p), SPAN_LITERAL("off"));
    if (cmd->w->is_wall_off) {
        parse_word(&cmd->p);
    } else {
        cmd->w->wall_ahead_ms = number(cmd);
    }
}

static void run_freeze(struct command *cmd)
{
    world_freeze(cmd->w, cmd->node);
}

static void run_thaw(struct command *cmd)
{
    world_thaw(cmd->w);
}

static void run_restart(struct command *cmd)
{
    world_restart(cmd->w, node_of(cmd, parse_word(&cmd->p)));
}

static void run_records(struct command *cmd)
{
    cmd->w->shows_records = span_equal(parse_word(&cmd->p), SPAN_LITERAL("on"));
}

static void run_logs(struct command *cmd)
{
    size_t len = strlen(cmd->p.at);
    cmd->w->log_events[0] = 0;
    if (len + 2 > sizeof cmd->w->log_events) {
        parse_fail(&cmd->p, "too many events");
    } else if (!span_equal(parse_peek(&cmd->p), SPAN_LITERAL("all"))) {
        snprintf(cmd->w->log_events, sizeof cmd->w->log_events, "%s ", cmd->p.at - 1);
    }
}

static void run_counters(struct command *cmd)
{
    static const struct {
        const char *name;
        size_t offset;
    } counters[] = {
#define X(name_, ...) {#name_, offsetof(struct coordinator_counters, name_)},
        {"rebalances_leave",
         offsetof(struct coordinator_counters, classic_rebalances[CAUSE_LEAVE])},
        {"rebalances_expiry",
         offsetof(struct coordinator_counters, classic_rebalances[CAUSE_SESSION])},
        COORDINATOR_COUNTERS(X, X)
#undef X
    };
    const uint8_t *values = (const void *)coordinator_counters(coordinator_of(cmd));
    print_format(&cmd->w->out, "%" PRId64 " counters", cmd->w->now_ms);
    for (struct span word; !span_is_null(word = parse_word(&cmd->p));) {
        bool is_known = false;
        for (size_t i = 0; i < sizeof counters / sizeof counters[0]; i++) {
            if (span_equal(word, span_from_cstr(counters[i].name))) {
                uint64_t value;
                memcpy(&value, values + counters[i].offset, sizeof value);
                print_format(&cmd->w->out, " %s=%" PRIu64, counters[i].name, value);
                is_known = true;
            }
        }
        if (!is_known) {
            parse_fail(&cmd->p, "no counter is called %s", cstr(cmd, word));
        }
    }
    print_format(&cmd->w->out, "\n");
}

static void run_delayed(struct command *cmd)
{
    print_format(&cmd->w->out, "%" PRId64 " delayed %zu\n", cmd->w->now_ms,
                 coordinator_delayed_requests(coordinator_of(cmd)));
}

static void run_config(struct command *cmd)
{
    static const struct {
        const char *key;
        size_t offset;
        bool is_wide;
    } keys[] = {
#define KEY(key_, member_)                               \
    {key_, offsetof(struct coordinator_limits, member_), \
     sizeof(((struct coordinator_limits *)0)->member_) == 8}
        KEY("group.initial.rebalance.delay.ms", initial_rebalance_delay_ms),
        KEY("group.initial.rebalance.quiet.ms", initial_rebalance_quiet_ms),
        KEY("group.min.session.timeout.ms", session_timeout_min_ms),
        KEY("group.max.session.timeout.ms", session_timeout_max_ms),
        KEY("group.max.rebalances.per.minute", rebalances_per_minute_max),
        KEY("coordinator.max.percent.per.ip", percent_per_ip_max),
        KEY("coordinator.max.offsets.per.user", offsets_per_user_max),
        KEY("group.max.size", group_size_max),
        KEY("workers.append.linger.ms", worker_append_linger_ms),
        KEY("offset.metadata.max.bytes", offset_metadata_bytes_max),
        KEY("offsets.retention.ms", offsets_retention_ms),
        KEY("shards.unlisted.retention.ms", unlisted_retention_ms),
        KEY("offsets.retention.check.interval.ms", offsets_check_interval_ms),
        KEY("coordinator.max.groups", groups_max),
        KEY("coordinator.max.topics", topics_max),
        KEY("coordinator.max.partitions", partitions_max),
        KEY("coordinator.max.offsets", offsets_max),
        KEY("coordinator.max.state.bytes", state_bytes_max),
        KEY("group.max.member.metadata.bytes", member_metadata_bytes_max),
        KEY("group.consumer.max.metadata.bytes", consumer_metadata_bytes_max),
        KEY("group.max.metadata.bytes", group_metadata_bytes_max),
        KEY("group.consumer.session.timeout.ms", consumer_session_timeout_ms),
        KEY("group.consumer.heartbeat.interval.ms", consumer_heartbeat_interval_ms),
        KEY("group.consumer.max.size", consumer_group_size_max),
        KEY("group.consumer.max.member.topics", member_topics_max),
        KEY("group.consumer.max.member.partitions", member_partitions_max),
        KEY("group.consumer.max.partitions", group_partitions_max),
        KEY("group.consumer.assignment.interval.ms", consumer_assignment_interval_ms),
        KEY("group.consumer.migration.policy", consumer_migration),
        KEY("offsets.rewind.policy", rewind_policy),
        KEY("election.timeout.ms", election_timeout_ms),
#undef KEY
    };
    for (struct span word; !span_is_null(word = parse_word(&cmd->p));) {
        bool is_known = false;
        int64_t value = 0;
        if (parse_prefix(&cmd->p, "=")) {
            value = parse_enum(&cmd->p, "config", cstr(cmd, word));
        }
        for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
            if (span_equal(word, span_from_cstr(keys[i].key))) {
                uint8_t *at = (uint8_t *)&cmd->w->limits + keys[i].offset;
                int32_t narrow = (int32_t)value;
                is_known = true;
                memcpy(at, keys[i].is_wide ? (const void *)&value : (const void *)&narrow,
                       keys[i].is_wide ? sizeof value : sizeof narrow);
            }
        }
        if (span_equal(word, SPAN_LITERAL("offsets.retention.ms"))) {
            cmd->w->limits.keeps_progress = false;
        }
        if (!is_known || cmd->w->is_started) {
            parse_fail(&cmd->p, "no limit is called %s, or it is too late", cstr(cmd, word));
        }
    }
}

static void dispatch(struct command *cmd);

/* Repeats the rest of the line, where % stands for 0, 1, and so on. Prints nothing. */
static void run_repeat(struct command *cmd)
{
    int64_t times = number(cmd);
    const char *pattern = cmd->p.at;
    cmd->w->is_quiet = true;
    for (int64_t i = 0; i < times && cmd->p.error[0] == 0 && cmd->w->error[0] == 0; i++) {
        char line[1024];
        size_t len = 0;
        for (const char *at = pattern; *at != 0 && len + 24 < sizeof line; at++) {
            if (*at == '%') {
                len += (size_t)snprintf(line + len, sizeof line - len, "%" PRId64, i);
            } else {
                line[len++] = *at;
            }
        }
        line[len] = 0;
        cmd->p.at = line;
        dispatch(cmd);
        world_settle(cmd->w);
    }
    cmd->p.at = "";
    cmd->w->is_quiet = false;
}

static void run_quiet(struct command *cmd)
{
    cmd->w->is_quiet = true;
    dispatch(cmd);
    world_settle(cmd->w);
    cmd->w->is_quiet = false;
}

static const struct {
    const char *name;
    command_fn *run;
} commands[] = {
    /* clang-format off */
    {"at", run_at},
    {"topic", run_topic},
    {"untopic", run_untopic},
    {"kafka", run_kafka},
    {"import_waits", run_import_waits},
    {"noop", run_noop},
    {"allow", run_allow},
    {"deny", run_deny},
    {"revoke", run_revoke},
    {"hold", run_hold},
    {"commit", run_commit},
    {"lose", run_lose},
    {"batch", run_batch},
    {"flow", run_flow},
    {"compute", run_compute},
    {"reject", run_reject},
    {"depose", run_depose},
    {"win", run_win},
    {"elected", run_elected},
    {"failover", run_failover},
    {"leader", run_leader},
    {"suspend", run_suspend},
    {"stop", run_stop},
    {"gone", run_gone},
    {"end_poll", run_end_poll},
    {"registration", run_registration},
    {"nodes", run_nodes},
    {"wall", run_wall},
    {"freeze", run_freeze},
    {"thaw", run_thaw},
    {"restart", run_restart},
    {"records", run_records},
    {"counters", run_counters},
    {"delayed", run_delayed},
    {"repeat", run_repeat},
    {"quiet", run_quiet},
    {"logs", run_logs},
    /* clang-format on */
};

/* "commit" and "commit 3" are commands, "commit c1 …" is a request. */
static bool is_request(struct command *cmd, struct span word)
{
    int64_t count;
    struct span next = parse_peek(&cmd->p);
    if (!span_equal(word, SPAN_LITERAL("commit"))) {
        return request_key(word) >= 0;
    }
    return !span_is_null(next) && !parse_is_number(next, &count);
}

static void dispatch(struct command *cmd)
{
    struct span word = parse_word(&cmd->p);
    if (span_equal(word, SPAN_LITERAL("rules"))) {
        run_rules(cmd);
        return;
    }
    if (span_equal(word, SPAN_LITERAL("config"))) {
        run_config(cmd);
        return;
    }
    if (!cmd->w->is_started) {
        world_start(cmd->w);
    }
    cmd->node = cmd->w->leader < 0 ? 0 : cmd->w->leader;
    if (word.len > 1 && word.data[word.len - 1] == ':') {
        cmd->node = node_of(cmd, span_of(word.data, word.len - 1));
        word = parse_word(&cmd->p);
    }
    if (is_request(cmd, word)) {
        run_request(cmd, request_key(word));
        return;
    }
    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++) {
        if (span_equal(word, span_from_cstr(commands[i].name))) {
            commands[i].run(cmd);
            return;
        }
    }
    parse_fail(&cmd->p, "no such command");
}

void commands_run(struct world *w, const char *line)
{
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    struct command cmd = {.w = w, .p = {.at = line, .names = w->names, .arena = &arena}};
    dispatch(&cmd);
    if (cmd.p.error[0] != 0) {
        world_fail(w, "%s", cmd.p.error);
    }
    if (w->error[0] == 0 && w->is_started) {
        world_settle(w);
    }
    arena_close(&arena);
}
