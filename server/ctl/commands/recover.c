/* rosterctl cluster recover: makes a backup of the best log that is left, and restores it. */
#include <string.h>

#include "server/ctl/cli/terminal.h"
#include "server/ctl/cli/time_limit.h"
#include "server/ctl/client/client.h"
#include "server/ctl/commands/backup.h"
#include "server/ctl/commands/restore.h"

/* Compares two logs as a Raft election does. NULL counts as an empty log. */
static bool is_ahead(const json_t *a, const json_t *b)
{
    if (ctl_integer(a, "last_term") != ctl_integer(b, "last_term")) {
        return ctl_integer(a, "last_term") > ctl_integer(b, "last_term");
    }
    return ctl_integer(a, "last_index") > ctl_integer(b, "last_index");
}

/* Prints the state of a node's log. Returns false if it rules out a recovery. */
static bool check_node_log(const char *address, const json_t *log, const json_t *best)
{
    if (ctl_integer(log, "last_index") == 0) {
        terminal_print_to(stderr, "%s %s\n", address,
                          log == NULL ? "is unreachable" : "has no log");
        return true;
    }
    long long term = ctl_integer(log, "last_term"); /* upper half: configuration epoch */
    terminal_print_to(stderr,
                      "%s has a log up to term %lld, index %s, in configuration epoch %lld\n",
                      address, term & UINT32_MAX, ctl_text(log, "last_index"), term >> 32);
    if (ctl_integer(log, "leader_id") != 0) {
        ctl_error("node %s is the leader, so the cluster has a quorum and needs no recovery",
                  ctl_text(log, "leader_id"));
        return false;
    }
    if (best != NULL && !ctl_text_is(log, "cluster_id", ctl_text(best, "cluster_id"))) {
        ctl_error("these nodes belong to different clusters; correct --bootstrap");
        return false;
    }
    return true;
}

static bool has_node(const json_t *logs, json_int_t id)
{
    for (size_t i = 0; i < json_array_size(logs); i++) {
        if (ctl_integer(json_array_get(logs, i), "node_id") == id) {
            return true;
        }
    }
    return false;
}

/* False: commits that survivors have, or will make, could be missing in the best of these logs. */
static bool check_final(const json_t *logs)
{
    for (size_t i = 0; i < json_array_size(logs); i++) {
        const json_t *log = json_array_get(logs, i);
        const json_t *peers = json_object_get(log, "hears");
        if (ctl_is_true(log, "hears_majority")) {
            ctl_error(
                "node %s can reach a quorum, which should elect a leader; wait for that, or add "
                "--force",
                ctl_text(log, "node_id"));
            return false;
        }
        for (size_t k = 0; k < json_array_size(peers); k++) {
            json_int_t id = json_integer_value(json_array_get(peers, k));
            if (!has_node(logs, id)) {
                ctl_error(
                    "node %lld is running and may have a newer log; add it to --bootstrap, with an "
                    "admin.listen that this machine reaches, or add --force",
                    (long long)id);
                return false;
            }
        }
    }
    return true;
}

/* Appends the log status of each node that responds to [logs], and sets [*chosen] to the node whose
 * log is the most up to date. */
static enum ctl_status find_best_log(struct client *client, json_t *logs, size_t *chosen)
{
    const json_t *best = NULL;
    for (size_t i = 0; client_node(client, i) != NULL; i++) {
        json_t *log = client_probe_at(client, i, "/node/log");
        json_array_append_new(logs, log);
        if (!check_node_log(client_node(client, i), log, best)) {
            return CTL_REJECTED;
        }
        if (is_ahead(log, best)) {
            best = log;
            *chosen = i;
        }
    }

    if (best == NULL) {
        ctl_error(
            "no node with a log is reachable; start those that still have their data, or restore a "
            "backup");
        return CTL_UNREACHABLE;
    }
    /* A node that was not given the time to respond may have the best log. */
    if (time_limit_has_passed()) {
        ctl_error("timed out while asking the nodes for their logs; use a longer --timeout");
        return CTL_UNREACHABLE;
    }
    return CTL_OK;
}

static enum ctl_status choose(const struct ctl *ctl, size_t *chosen)
{
    json_t *logs = json_array();
    enum ctl_status status = find_best_log(ctl->client, logs, chosen);
    if (status == CTL_OK && !ctl->is_forced) {
        if (!check_final(logs)) {
            status = CTL_REJECTED;
        }
    }
    json_decref(logs);
    return status;
}

enum ctl_status recover_run(struct ctl *ctl, int argc, char **argv)
{
    size_t node = 0;
    (void)argc;
    enum ctl_status status = choose(ctl, &node);
    if (status != CTL_OK) {
        return status;
    }
    terminal_print_to(stderr,
                      "Using the log of %s. Entries stored only on lost nodes are not recovered.\n",
                      client_node(ctl->client, node));
    status = backup_fetch(ctl, node, "/node/backup", argv[0]);
    fflush(stdout);
    if (status == CTL_UNREACHABLE) {
        terminal_print_to(stderr,
                          "If that node has logged the event crashed, follow 'An entry crashes "
                          "every node' in the runbook.\n");
    }
    /* A backup that went to standard output cannot be read back. */
    if (status != CTL_OK || strcmp(argv[0], "-") == 0) {
        return status;
    }
    return restore_file(ctl, argv[0], RESTORE_RECOVERY);
}
