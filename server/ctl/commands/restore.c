#include "server/ctl/commands/restore.h"

#include <string.h>
#include <unistd.h>

#include "rpc/base/minmax.h"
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
    bool is_recovery;
    bool is_served[NODES_MAX];
    size_t missing;
    size_t sent;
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
    _Static_assert(sizeof id.backup == sizeof file->id, "a cluster's id has all of the backup's");
    memcpy(id.backup, file->id, sizeof id.backup);
    cluster_id_format(&id, text);
}

static enum ctl_status upload(struct restore *r, size_t node, const struct cluster_id *id)
{
    struct span bytes = buf_span(&r->bytes);
    if (clock_wall_ms() - id->day_ms > FRESH_MS && !r->ctl->is_forced) {
        char next[CLUSTER_ID_BYTES_MAX + 1];
        restore_suggest(r->ctl->client, &r->file, next);
        ctl_error(
            "%s is a stale cluster id. If a cluster has already run with it, its generations would "
            "be reused; use cluster.id=%s, or add --force",
            r->id, next);
        return CTL_REJECTED;
    }
    enum ctl_status status = client_transfer(r->ctl->client, node, "/node/backup", &bytes);
    const char *result = "has not accepted";
    if (status == CTL_OK) {
        result = "has accepted";
    } else if (status == CTL_UNKNOWN) {
        result = "may have accepted";
    }
    fprintf(stderr, "%s %s the backup\n", client_node(r->ctl->client, node), result);
    r->sent++;
    return status;
}

/* [log]: the node's log status, or NULL. */
static enum ctl_status serve(struct restore *r, size_t node, const json_t *log)
{
    const char *address = client_node(r->ctl->client, node);
    const char *text = ctl_text(log, "cluster_id");
    struct cluster_id id;
    cluster_id_parse(text, &id);
    r->is_served[node] = strcmp(id.backup, r->file.id) == 0;
    if (!r->is_served[node] && r->is_recovery && json_is_integer(json_object_get(log, "leader"))) {
        ctl_error("%s has a leader again, so the backup is stale; keep the old cluster.id",
                  address);
        return CTL_REJECTED;
    }
    if (!r->is_served[node]) {
        r->missing++;
        return CTL_OK;
    }
    if (r->id[0] != '\0' && strcmp(r->id, text) != 0) {
        ctl_error(
            "%s has cluster.id=%s, but another node has %s; use the same id on all nodes, with a "
            "higher restore counter",
            address, text, r->id);
        return CTL_REJECTED;
    }
    snprintf(r->id, sizeof r->id, "%s", text);
    return json_is_true(json_object_get(log, "awaits_backup")) ? upload(r, node, &id) : CTL_OK;
}

/* All nodes are queried each time, since one that restarts forgets the backup. */
static enum ctl_status serve_all(struct restore *r)
{
    enum ctl_status status = CTL_OK;
    r->missing = 0;
    for (size_t i = 0; status == CTL_OK && client_node(r->ctl->client, i) != NULL; i++) {
        json_t *log = client_probe_at(r->ctl->client, i, "/node/log");
        status = serve(r, i, log);
        json_decref(log);
    }
    return status;
}

static void print_missing(const struct restore *r, const char *before)
{
    fputs(before, stderr);
    for (size_t i = 0; client_node(r->ctl->client, i) != NULL; i++) {
        if (!r->is_served[i]) {
            fprintf(stderr, " %s", client_node(r->ctl->client, i));
        }
    }
    fputc('\n', stderr);
}

static enum ctl_status execute(struct restore *r)
{
    char next[CLUSTER_ID_BYTES_MAX + 1];
    int64_t until_ms = clock_monotonic_ms() + min(time_limit_left_ms(), WAIT_MS);
    enum ctl_status status = serve_all(r);
    restore_suggest(r->ctl->client, &r->file, next);
    /* A node that there was no time to ask may already have used the suggested id. */
    if (status == CTL_OK && r->missing > 0 && time_limit_read_ms() > 0) {
        fprintf(stderr,
                "Stop all nodes of the old cluster. Then start all nodes of the new one with\n\n"
                "    cluster.id=%s\n\n",
                r->id[0] != '\0' ? r->id : next);
        print_missing(r, "Waiting for");
    }
    while (status == CTL_OK && r->missing > 0) {
        if (clock_monotonic_ms() >= until_ms) {
            print_missing(
                r,
                "rosterctl: timed out; run rosterctl backup restore when these nodes use that id:");
            return CTL_UNREACHABLE;
        }
        usleep(PAUSE_US);
        status = serve_all(r);
    }
    if (status == CTL_OK && r->sent == 0) {
        restore_suggest(r->ctl->client, &r->file, next); /* the nodes may have other ids by now */
        fprintf(stderr,
                "All nodes already have this backup. To restore it again, use cluster.id=%s\n",
                next);
    } else if (status == CTL_OK) {
        fputs(
            "The cluster forms when all its nodes have the backup; rosterctl cluster status shows "
            "it.\n",
            stderr);
    }
    return status;
}

enum ctl_status restore_file(struct ctl *ctl, const char *name, bool is_recovery)
{
    struct restore r = {.ctl = ctl, .is_recovery = is_recovery};
    enum ctl_status status = backup_load(name, &r.bytes, &r.file);
    if (status == CTL_OK) {
        backup_warn_if_empty(&r.file);
        status = execute(&r);
    }
    json_decref(r.file.about);
    buf_close(&r.bytes);
    return status;
}

enum ctl_status restore_run(struct ctl *ctl, int argc, char **argv)
{
    (void)argc;
    return restore_file(ctl, argv[0], false);
}
