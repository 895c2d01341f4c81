#include "server/ctl/commands/restore.h"

#include <string.h>
#include <unistd.h>

#include "rpc/base/minmax.h"
#include "server/ctl/cli/interrupt.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/cli/time_limit.h"
#include "server/ctl/client/client.h"
#include "server/ctl/commands/backup.h"
#include "server/system/clock.h"

/* Without --timeout the operator has this long to start the nodes. */
enum { WAIT_MS = 3600 * 1000, PAUSE_US = 500000 };
enum { FRESH_MS = 2 * 24 * 3600 * 1000 }; /* an id is of today or yesterday */

struct restore {
    struct ctl *ctl;
    struct buf bytes;
    struct backup_file file;
    char id[CLUSTER_ID_BYTES_MAX + 1]; /* of the nodes that name this backup; "": none was seen */
    enum restore_kind kind;
    bool is_served[NODES_MAX]; /* the node's cluster id names this backup */
    size_t missing;            /* how many nodes are not served */
    size_t sent;               /* uploads so far */
};

void restore_suggest(struct client *client,
                     const struct backup_file *file,
                     char text[CLUSTER_ID_BYTES_MAX + 1])
{
    struct cluster_id id;
    cluster_id_parse(ctl_text(file->about, "cluster_id"), &id);
    for (size_t i = 0; client_node(client, i) != NULL; i++) {
        struct cluster_id other;
        json_t *log = client_probe_at(client, i, "/node/log");
        cluster_id_parse(ctl_text(log, "cluster_id"), &other);
        id.restores = max(id.restores, other.restores);
        json_decref(log);
    }
    id.restores++;
    id.day_ms = clock_wall_ms();
    static_assert(sizeof id.backup == sizeof file->id, "a cluster's id has all of the backup's");
    memcpy(id.backup, file->id, sizeof id.backup);
    cluster_id_format(&id, text);
}

static enum ctl_status upload(struct restore *restore, size_t node, const struct cluster_id *id)
{
    struct span bytes = buf_span(&restore->bytes);
    if (clock_wall_ms() - id->day_ms > FRESH_MS && !restore->ctl->is_forced) {
        char next[CLUSTER_ID_BYTES_MAX + 1];
        restore_suggest(restore->ctl->client, &restore->file, next);
        ctl_error(
            "%s is a stale cluster id. If a cluster has already run with it, its generations would "
            "be reused; use cluster.id=%s, or add --force",
            restore->id, next);
        return CTL_REJECTED;
    }

    enum ctl_status status = client_transfer(restore->ctl->client, node, "/node/backup", &bytes);
    const char *result = "has not accepted";
    if (status == CTL_OK) {
        result = "has accepted";
    } else if (status == CTL_UNKNOWN) {
        result = "may have accepted";
    }
    terminal_print_to(stderr, "%s %s the backup\n", client_node(restore->ctl->client, node),
                      result);
    restore->sent++;
    return status;
}

/* Uploads the backup if the node is waiting for it. [log]: the node's log status, or NULL. */
static enum ctl_status serve(struct restore *restore, size_t node, const json_t *log)
{
    const char *address = client_node(restore->ctl->client, node);
    const char *text = ctl_text(log, "cluster_id");
    struct cluster_id id;
    cluster_id_parse(text, &id);
    restore->is_served[node] = strcmp(id.backup, restore->file.id) == 0;
    bool old_cluster_has_leader =
        !restore->is_served[node] && json_is_integer(json_object_get(log, "leader_id"));
    if (restore->kind == RESTORE_RECOVERY && old_cluster_has_leader) {
        ctl_error("%s has a leader again, so the backup is stale; keep the old cluster.id",
                  address);
        return CTL_REJECTED;
    }
    if (!restore->is_served[node]) {
        restore->missing++;
        return CTL_OK;
    }
    if (restore->id[0] != '\0' && strcmp(restore->id, text) != 0) {
        ctl_error(
            "%s has cluster.id=%s, but another node has %s; use the same id on all nodes, with a "
            "higher restore counter",
            address, text, restore->id);
        return CTL_REJECTED;
    }
    snprintf(restore->id, sizeof restore->id, "%s", text);
    if (!ctl_is_true(log, "awaits_backup")) {
        return CTL_OK;
    }
    return upload(restore, node, &id);
}

/* All nodes are queried each time, since one that restarts forgets the backup. */
static enum ctl_status serve_all(struct restore *restore)
{
    enum ctl_status status = CTL_OK;
    restore->missing = 0;
    for (size_t i = 0; status == CTL_OK && client_node(restore->ctl->client, i) != NULL; i++) {
        json_t *log = client_probe_at(restore->ctl->client, i, "/node/log");
        status = serve(restore, i, log);
        json_decref(log);
    }
    return status;
}

static void print_missing(const struct restore *restore, const char *before)
{
    terminal_print_to(stderr, "%s", before);
    for (size_t i = 0; client_node(restore->ctl->client, i) != NULL; i++) {
        if (!restore->is_served[i]) {
            terminal_print_to(stderr, " %s", client_node(restore->ctl->client, i));
        }
    }
    terminal_print_to(stderr, "\n");
}

/* Serves the nodes as the operator starts them. */
static enum ctl_status await_missing(struct restore *restore, int64_t until_ms)
{
    enum ctl_status status = CTL_OK;
    while (status == CTL_OK && restore->missing > 0) {
        if (clock_monotonic_ms() >= until_ms) {
            print_missing(
                restore,
                "rosterctl: timed out; run rosterctl backup restore when these nodes use that id:");
            return CTL_UNREACHABLE;
        }
        usleep(PAUSE_US);
        status = serve_all(restore);
    }
    return status;
}

static enum ctl_status execute(struct restore *restore)
{
    char next[CLUSTER_ID_BYTES_MAX + 1];
    int64_t until_ms = clock_monotonic_ms() + min(time_limit_left_ms(), WAIT_MS);
    interrupt_set_advice("some nodes may lack the backup; continue with rosterctl backup restore");
    enum ctl_status status = serve_all(restore);
    restore_suggest(restore->ctl->client, &restore->file, next);
    if (status != CTL_OK) {
        return status;
    }

    /* A node that there was no time to ask may already have used the suggested id. */
    bool has_asked_all = time_limit_read_ms() > 0;
    if (restore->missing > 0 && has_asked_all) {
        terminal_print_to(
            stderr,
            "Stop all nodes of the old cluster. Then start all nodes of the new one with\n\n"
            "    cluster.id=%s\n\n",
            restore->id[0] != '\0' ? restore->id : next);
        print_missing(restore, "Waiting for");
    }
    status = await_missing(restore, until_ms);
    if (status != CTL_OK) {
        return status;
    }

    if (restore->sent == 0) {
        /* The nodes may have other ids by now. */
        restore_suggest(restore->ctl->client, &restore->file, next);
        terminal_print_to(
            stderr, "All nodes already have this backup. To restore it again, use cluster.id=%s\n",
            next);
    } else {
        terminal_print_to(
            stderr,
            "The cluster forms when all its nodes have the backup; rosterctl cluster status shows "
            "it.\n");
    }
    return CTL_OK;
}

enum ctl_status restore_file(struct ctl *ctl, const char *name, enum restore_kind kind)
{
    struct restore restore = {.ctl = ctl, .kind = kind};
    enum ctl_status status = backup_load(name, &restore.bytes, &restore.file);
    if (status == CTL_OK) {
        backup_warn_if_empty(&restore.file);
        status = execute(&restore);
    }
    json_decref(restore.file.about);
    buf_close(&restore.bytes);
    return status;
}

enum ctl_status restore_run(struct ctl *ctl, int argc, char **argv)
{
    (void)argc;
    return restore_file(ctl, argv[0], RESTORE_BACKUP);
}
