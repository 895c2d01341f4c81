#include "server/gateway/offsets/denial.h"

#include "rpc/kafka/grant.h"
#include "server/gateway/offsets/kafka_group.h"

static const struct {
    const char *operation, *resource;
    const char *key; /* of the resource's name in a log line, where "group" is taken */
} KINDS[] = {
    [DENIAL_READ_TOPIC] = {"Read", "topic", "topic"},
    [DENIAL_READ_GROUP] = {"Read", "group", "name"},
    [DENIAL_DELETE_GROUP] = {"Delete", "group", "name"},
    [DENIAL_WRITE_TRANSACTIONAL_ID] = {"Write", "transactional-id", "name"},
};

void denial_close(struct denial *denial)
{
    buf_close(&denial->name);
    buf_close(&denial->grant);
}

const char *denial_operation(enum denial_kind kind)
{
    return KINDS[kind].operation;
}

const char *denial_resource(enum denial_kind kind)
{
    return KINDS[kind].resource;
}

const char *denial_user(const struct config *config)
{
    if (config->listener[CONFIG_LISTENER_KAFKA].has_sasl) {
        return config->gateway.mechanism == CONFIG_OAUTHBEARER ? NULL
                                                               : config->gateway_sasl_username;
    }
    return config->gateway_ssl_keystore_location[0] == '\0' ? "ANONYMOUS" : NULL;
}

/* ---- Reporting ---- */

static bool has_nul(struct span name)
{
    return memchr(name.data, '\0', name.len) != NULL;
}

static void put_grant(struct sync_task *task, struct denial *denial)
{
    /* A client chooses the name. Kafka would take "*" for all names, and a NUL would cut it. */
    struct span name = buf_span(&denial->name);
    if (has_nul(name) || span_equal(name, SPAN_LITERAL("*"))) {
        return;
    }
    struct grant grant = {
        .user = denial_user(task->sync->server->config),
        .operation = denial_operation(denial->kind),
        .resource = denial_resource(denial->kind),
        .name = sync_task_format(task, "%.*s", (int)name.len, (const char *)name.data),
    };
    grant_put_command(&denial->grant, grant);
}

static void log_denial(struct sync_task *task)
{
    struct log_hints *hints = &task->sync->denial_hints;
    struct span group = task->group_sync->name;
    if (!log_hint_is_due(hints, sync_tasks_now_ms(task->sync), task->denied, group)) {
        return;
    }
    struct log_text name;
    struct log_sentence grant;
    log_limited(&hints->rate, LOG_LEVEL_WARN,
                "kafka_denied group=%s why=%s advice=\"%s\" command=\"%s\"", log_text(&name, group),
                task->denied, GRANT_ADVICE, log_command(&grant, task->grant));
}

void denial_report(struct sync_task *task, enum denial_kind kind, struct span name)
{
    if (name.len == 0) {
        return; /* the topic was deleted before the request was sent */
    }
    struct offset_sync *sync = task->sync;
    struct denial *denial = &task->group_sync->denial;
    int64_t retries_ms = OFFSET_SYNC_DENIAL_INTERVALS * sync->server->config->gateway_mirror_ms;
    denial_close(denial);
    denial->kind = kind;
    denial->until_ms = sync_tasks_now_ms(sync) + retries_ms + OFFSET_SYNC_DENIAL_MS;
    buf_append(&denial->name, name.data, name.len);
    put_grant(task, denial);

    struct log_text shown;
    task->denied = sync_task_format(task, "%s-denied %s=%s", KINDS[kind].resource, KINDS[kind].key,
                                    log_text(&shown, name));
    task->grant = arena_copy(&task->arena, buf_span(&denial->grant));
    log_denial(task);

    /* This queues no work. The reference keeps the denial, if the doctor has a group to check. */
    if (sync_task_group(task) != NULL && !sync_task_is_upstream(task)) {
        group_sync_queue(sync, task->group_sync, 0);
    }
}

const struct denial *denial_find(const struct offset_sync *sync, struct span group)
{
    const struct group_sync *group_sync = group_sync_find(sync, group);
    if (group_sync == NULL || sync_tasks_now_ms(sync) >= group_sync->denial.until_ms) {
        return NULL;
    }
    return &group_sync->denial;
}

void denial_add_caveat(struct sync_task *task)
{
    if (denial_find(task->sync, task->group_sync->name) != NULL) {
        sync_task_add_caveat(task,
                             "Kafka has just denied the gateway's user a permission, so the move "
                             "may be rejected. rosterctl doctor prints the grant.");
    }
}

/* ---- Topics that Roster does not know ---- */

static void add_suspect(struct buf *suspects, struct span topic)
{
    int32_t count = 0;
    for (size_t at = 0; at < suspects->len; count++) {
        struct span other = span_from_cstr((const char *)suspects->data + at);
        if (span_equal(other, topic)) {
            return;
        }
        at += other.len + 1;
    }
    if (count < OFFSET_SYNC_SUSPECTS) {
        buf_append(suspects, topic.data, topic.len);
        buf_put_u8(suspects, '\0');
    }
}

void denial_suspect_topic(struct offset_sync *sync, struct span group, struct span topic)
{
    bool has_valid_length = topic.len > 0 && topic.len <= LIMIT_TOPIC_NAME_BYTES;
    if (!has_valid_length || has_nul(topic)) {
        return;
    }
    struct group_sync *group_sync = group_sync_hold(sync, group);
    add_suspect(&group_sync->suspects, topic);
    group_sync_queue(sync, group_sync, GROUP_SYNC_PROBE);
    group_sync_release(sync, group_sync);
}

void denial_probe_suspects(struct sync_task *task)
{
    /* Copied, since more may be added during the request. */
    struct span topics = arena_copy(&task->arena, buf_span(&task->group_sync->suspects));
    buf_close(&task->group_sync->suspects);
    if (topics.len == 0) {
        return;
    }

    /* The mirror would take a failure of this request for one of its own. */
    const char *mirror_error = task->group_sync->error;
    struct kafka_group_offsets offsets;
    kafka_group_probe(task, topics, &offsets);
    kafka_group_offsets_close(&offsets);
    task->group_sync->error = mirror_error;
}
