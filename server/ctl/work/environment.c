#include "server/ctl/work/environment.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/ctl/client/credentials.h"
#include "server/ctl/work/cron_job.h"
#include "server/ctl/work/options.h"
#include "server/ctl/work/task.h"

static const char *const names[ENVIRONMENT_OWN] = {
    "ROSTER_GROUP",    "ROSTER_TOPIC",       "ROSTER_SHARD", "ROSTER_OFFSET",
    "ROSTER_METADATA", "ROSTER_OWNER_EPOCH", "ROSTER_TIME",  "ROSTER_OWNER_ADDRESS",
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

void environment_init(struct environment *environment,
                      const struct options *options,
                      const struct work_task *task)
{
    size_t at = inherited_count;
    environment->entries = memory_new_array(at + ENVIRONMENT_OWN + 1, sizeof(char *));
    memcpy(environment->entries, inherited, at * sizeof(char *));
    char **own = environment->own;
    const char *slash = strchr(task->shard, '/');
    own[0] = entry(names[0], options->group);
    own[1] = span_entry(names[1], span_of(task->shard, (size_t)(slash - task->shard)));
    own[2] = entry(names[2], slash + 1);
    own[3] = number_entry(names[3], task->offset);
    own[4] = span_entry(names[4], buf_span(&task->metadata));
    own[5] = task->is_warmup ? NULL : number_entry(names[5], task->owner_epoch);
    own[6] = options->schedule != NULL && !task->is_warmup
                 ? number_entry(names[6], cron_job_time_s(task))
                 : NULL;
    own[7] = task->is_warmup ? span_entry(names[7], buf_span(&task->owner_address)) : NULL;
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
