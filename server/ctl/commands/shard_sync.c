/* `shard sync` and `shard sync-stream` send the list that a command prints, as the libraries do.
 * The leader works out what changes. The workers' port serves these requests too. */
#include <stdlib.h>
#include <sys/random.h>
#include <unistd.h>

#include "rpc/base/ensure.h"
#include "server/ctl/cli/interrupt.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/cli/time_limit.h"
#include "server/ctl/client/client.h"
#include "server/ctl/commands/list_command.h"
#include "server/ctl/commands/list_review.h"

enum {
    ATTEMPTS_MAX = 5,
    BACKOFF_MS = 50, /* it doubles with each conflict */
    SYNC_MS = 25000, /* how long the leader may take for a large list */
};

struct shard_sync {
    struct ctl *ctl;
    struct client *client;
    const char *topic;
    char **command;
    struct list_review list; /* of the latest attempt */
};

/* A missing topic has version 0. */
static enum ctl_status read_version(const struct shard_sync *sync, json_int_t *version)
{
    json_t *page;
    char *path = client_path("/v1/topics/", sync->topic, "/shards?limit=1");
    enum ctl_status status = client_request_ignoring(sync->client, "GET", path, NULL,
                                                     "UNKNOWN_TOPIC_OR_PARTITION", &page);
    *version = ctl_integer(page, "version");
    json_decref(page);
    free(path);
    return status;
}

/* After a conflict, the result is CTL_OK without a [*response]. */
static enum ctl_status try_sync(struct shard_sync *sync, json_t **response)
{
    /* The version is read before the list. A shard that is newer than the list has then changed the
     * version, and cannot be unlisted for being absent from it. */
    json_int_t version;
    enum ctl_status status = read_version(sync, &version);
    if (status != CTL_OK) {
        return status;
    }
    list_review_close(&sync->list);
    if (!list_command_run(sync->command, &sync->list.text)) {
        return CTL_USAGE;
    }
    /* The version also covers the shards that this reads. */
    json_t *items = NULL;
    status = list_review_run(&sync->list, sync->ctl, sync->topic, &items);
    if (status != CTL_OK) {
        return status;
    }

    const char *field = sync->list.format == LIST_OF_NAMES ? "names" : "stream_shards";
    json_t *body = json_pack("{sI so}", "if_version", version, field, items);
    char *path = client_path("/v1/topics/", sync->topic, "/shards");
    status = client_put_conditional(sync->client, path, body, SYNC_MS, response);
    free(path);
    json_decref(body);
    return status;
}

/* The jitter keeps two machines from conflicting again. */
static void back_off(int conflicts)
{
    unsigned random;
    ensure(getrandom(&random, sizeof random, 0) == sizeof random);
    unsigned max_ms = (unsigned)BACKOFF_MS << conflicts;
    usleep(random % max_ms * 1000);
}

static enum ctl_status sync_with_retries(struct shard_sync *sync, json_t **response)
{
    for (int attempt = 1;; attempt++) {
        enum ctl_status status = try_sync(sync, response);
        if (status != CTL_OK || *response != NULL) {
            return status;
        }
        if (attempt == ATTEMPTS_MAX) {
            ctl_error("the shards have changed during each of %d attempts; it is safe to retry",
                      ATTEMPTS_MAX);
            return CTL_REJECTED;
        }
        back_off(attempt);
    }
}

static size_t count_of(const json_t *response, const char *list)
{
    return json_array_size(json_object_get(response, list));
}

static void print(const struct ctl *ctl, const char *topic, const json_t *response)
{
    if (ctl->is_json) {
        ctl_print_json(response);
        return;
    }
    size_t created = count_of(response, "created");
    terminal_print("topic %s: %zu shard%s created, %zu relisted, %zu unlisted", topic, created,
                   terminal_plural(created), count_of(response, "relisted"),
                   count_of(response, "unlisted"));
    if (count_of(response, "deferred") > 0) {
        terminal_print(", %zu still being deleted", count_of(response, "deferred"));
    }
    if (ctl_integer(response, "requires_changed_count") > 0) {
        terminal_print(", %s with changed requirements",
                       ctl_text(response, "requires_changed_count"));
    }
    terminal_print("\n");
}

static enum ctl_status run(struct ctl *ctl, char **argv, enum list_format format)
{
    struct shard_sync sync = {.ctl = ctl,
                              .client = ctl->client,
                              .topic = argv[0],
                              .command = argv + 1,
                              .list.format = format};
    if (!time_limit_is_set()) {
        client_set_timeout(ctl->client, CLIENT_TIMEOUT_MS + SYNC_MS);
    }
    interrupt_set_advice("the list may be partially applied; it is safe to retry");

    json_t *response = NULL;
    enum ctl_status status = sync_with_retries(&sync, &response);
    if (status == CTL_OK) {
        print(ctl, sync.topic, response);
    }
    if (sync.list.doubtful_count > 0) {
        list_review_report(&sync.list, /*is_applied=*/status == CTL_OK);
        status = status == CTL_OK ? CTL_REJECTED : status;
    }
    if (status == CTL_UNKNOWN) {
        interrupt_print_advice();
    }
    list_review_close(&sync.list);
    json_decref(response);
    return status;
}

enum ctl_status shard_sync_names(struct ctl *ctl, int argc, char **argv)
{
    (void)argc;
    return run(ctl, argv, LIST_OF_NAMES);
}

enum ctl_status shard_sync_stream(struct ctl *ctl, int argc, char **argv)
{
    (void)argc;
    return run(ctl, argv, LIST_OF_STREAM_SHARDS);
}
