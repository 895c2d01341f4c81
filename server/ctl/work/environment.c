#include "server/ctl/work/environment.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/core/state/offsets/offset_metadata.h"
#include "server/ctl/client/credentials.h"
#include "server/ctl/work/cron_job.h"
#include "server/ctl/work/options.h"
#include "server/ctl/work/task.h"

enum {
    CONTROL,
    GROUP,
    TOPIC,
    SHARD,
    OFFSET,
    TEXT,
    TIMESTAMP,
    OWNER_EPOCH,
    SCHEDULED_TIMESTAMP,
    OWNER_ADDRESS,
    CURSOR,
    START_TIMESTAMP,
    SOCKET
};

static const char *const names[ENVIRONMENT_OWN] = {
    [CONTROL] = "ROSTER_CONTROL",
    [GROUP] = "ROSTER_GROUP",
    [TOPIC] = "ROSTER_TOPIC",
    [SHARD] = "ROSTER_SHARD",
    [OFFSET] = "ROSTER_OFFSET",
    [TEXT] = "ROSTER_TEXT",
    [TIMESTAMP] = "ROSTER_TIMESTAMP_MS",
    [OWNER_EPOCH] = "ROSTER_OWNER_EPOCH",
    [SCHEDULED_TIMESTAMP] = "ROSTER_SCHEDULED_TIMESTAMP_SECONDS",
    [OWNER_ADDRESS] = "ROSTER_OWNER_ADDRESS",
    [CURSOR] = "ROSTER_CURSOR",
    [START_TIMESTAMP] = "ROSTER_START_TIMESTAMP_MS",
    [SOCKET] = "ROSTER_SOCKET",
};

static char **inherited;
static size_t inherited_count;

static bool is_own(const char *entry)
{
    for (size_t i = 0; i < ENVIRONMENT_OWN; i++) {
        size_t len = strlen(names[i]);
        if (strncmp(entry, names[i], len) == 0 && entry[len] == '=') {
            return true;
        }
    }
    return false;
}

static char *entry(const char *name, const char *value)
{
    size_t size = strlen(name) + strlen(value) + 2;
    char *text = memory_alloc(size);
    snprintf(text, size, "%s=%s", name, value);
    return text;
}

static char *number_entry(const char *name, int64_t value)
{
    char text[24];
    snprintf(text, sizeof text, "%lld", (long long)value);
    return entry(name, text);
}

/* Cuts the value at a zero byte, since an environment variable cannot hold one. */
static char *span_entry(const char *name, struct span value)
{
    char *text = memory_alloc(value.len + 1);
    memcpy(text, value.len == 0 ? (const uint8_t *)"" : value.data, value.len);
    text[value.len] = '\0';
    char *out = entry(name, text);
    free(text);
    return out;
}

void environment_capture(void)
{
    size_t count = 0;
    /* Python buffers its output to a pipe, which would hold back offset reports. */
    ensure(setenv("PYTHONUNBUFFERED", "1", 0) == 0);
    while (environ[count] != NULL) {
        count++;
    }
    inherited = memory_new_array(count + 1, sizeof(char *));
    for (size_t i = 0; i < count; i++) {
        if (!is_own(environ[i]) && !credentials_has_entry(environ[i])) {
            inherited[inherited_count++] = environ[i];
        }
    }
}

static void set_stream_position(char **own, struct offset_metadata position)
{
    if (position.text.len > 0) {
        own[CURSOR] = span_entry(names[CURSOR], position.text);
    } else if (position.time_ms >= 0) {
        own[START_TIMESTAMP] = number_entry(names[START_TIMESTAMP], position.time_ms);
    }
}

static void set_task(char **own, const struct options *options, const struct work_task *task)
{
    const char *slash = strchr(task->shard, '/');
    own[CONTROL] = entry(names[CONTROL], task->prefix.text);
    own[TOPIC] = span_entry(names[TOPIC], span_of(task->shard, (size_t)(slash - task->shard)));
    own[SHARD] = entry(names[SHARD], slash + 1);
    own[OFFSET] = number_entry(names[OFFSET], task->offset);
    struct offset_metadata position = offset_metadata_decode(buf_span(&task->metadata));
    own[TEXT] = span_entry(names[TEXT], position.text);
    if (position.time_ms >= 0) {
        own[TIMESTAMP] = number_entry(names[TIMESTAMP], position.time_ms);
    }
    /* A cron job's text is the state of its schedule, and not a cursor. */
    if (options->schedule == NULL) {
        set_stream_position(own, position);
    }
    if (task->kind != TASK_WORK) {
        own[OWNER_ADDRESS] = span_entry(names[OWNER_ADDRESS], buf_span(&task->owner_address));
    } else {
        own[OWNER_EPOCH] = number_entry(names[OWNER_EPOCH], task->owner_epoch);
        if (options->schedule != NULL) {
            own[SCHEDULED_TIMESTAMP] =
                number_entry(names[SCHEDULED_TIMESTAMP], cron_job_time_s(task));
        }
    }
}

void environment_init(struct environment *environment,
                      const struct options *options,
                      const struct work_task *task,
                      const char *socket_path)
{
    size_t at = inherited_count;
    *environment = (struct environment){0};
    environment->entries = memory_new_array(at + ENVIRONMENT_OWN + 1, sizeof(char *));
    memcpy(environment->entries, inherited, at * sizeof(char *));
    char **own = environment->own;
    own[GROUP] = entry(names[GROUP], options->group);
    if (task != NULL) {
        set_task(own, options, task);
    } else if (socket_path != NULL) {
        own[SOCKET] = entry(names[SOCKET], socket_path);
    }

    for (size_t i = 0; i < ENVIRONMENT_OWN; i++) {
        if (own[i] != NULL) {
            environment->entries[at++] = own[i];
        }
    }
}

void environment_close(struct environment *environment)
{
    for (size_t i = 0; i < ENVIRONMENT_OWN; i++) {
        free(environment->own[i]);
    }
    free(environment->entries);
}
