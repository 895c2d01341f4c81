#include "raftlog/membership/voters.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "raftlog/membership/members.h"
#include "raftlog/raftlog_state.h"
#include "rpc/base/ensure.h"

static void list_configured(const struct raftlog_options *options, struct config_epoch *epoch)
{
    *epoch = (struct config_epoch){.number = 0};
    for (size_t i = 0; i < options->peers_count; i++) {
        const struct raftlog_peer *peer = &options->peers[i];
        config_epoch_add(
            epoch, &(struct config_epoch_node){
                       .id = peer->id,
                       .address = config_epoch_address_of(span_from_cstr(peer->host), peer->port)});
    }
}

void raftlog_voters_from_options(struct raftlog *log)
{
    list_configured(&log->options, &log->epoch);
    raftlog_members_rebuild(log);
}

void raftlog_voters_encode(struct raftlog *log)
{
    struct raft_buffer encoded;
    size_t len = 9; /* without the padding that libraft adds */
    raft_configuration_close(&log->initial_voters);
    raft_configuration_init(&log->initial_voters);
    for (size_t i = 0; i < log->epoch.initial_voters_count; i++) {
        guard_epoch_add_server(&log->initial_voters, log->epoch.initial_voters[i], RAFT_VOTER);
        len += 8 + strlen(log->initial_voters.servers[i].address) + 2;
    }
    ensure(len <= VOTERS_BYTES_MAX &&
           raft_configuration_encode(&log->initial_voters, &encoded) == 0);
    memcpy(log->configuration, encoded.base, len);
    raft_free(encoded.base);
    log->transport.configuration = span_of(log->configuration, len);
}

/* Returns what the operator must do, or NULL if the node may start. */
static const char *find_recovery_hint(const struct raftlog *log,
                                      const struct config_epoch *configured)
{
    const struct config_epoch *epoch = &log->epoch;
    bool is_strict = !log->options.allows_unknown_nodes &&
                     config_epoch_find(epoch, log->options.node_id) != NULL;
    for (size_t i = 0; i < epoch->count; i++) {
        /* A node that names only itself would form a new cluster if it lost its disk. */
        if (config_epoch_find(configured, epoch->nodes[i].id) == NULL &&
            ((epoch->number == 0 && is_strict) || configured->count == 1)) {
            return "restore the previous list (use rosterctl cluster remove to remove a node)";
        }
    }
    for (size_t i = 0; is_strict && i < configured->count; i++) {
        if (!config_epoch_knows(epoch, configured->nodes[i].id)) {
            return "restore the previous list, or set cluster.nodes.strict=false and add the "
                   "others with rosterctl cluster add";
        }
    }
    return NULL;
}

bool raftlog_voters_check_options(const struct raftlog *log, char *message, size_t len)
{
    struct config_epoch configured;
    char logged[CONFIG_EPOCH_IDS_TEXT_BYTES];
    char named[CONFIG_EPOCH_IDS_TEXT_BYTES];
    list_configured(&log->options, &configured);
    config_epoch_format_ids(&log->epoch, logged);
    config_epoch_format_ids(&configured, named);
    const char *recovery_hint = find_recovery_hint(log, &configured);
    if (recovery_hint != NULL) {
        snprintf(message, len,
                 "the log in %s belongs to a cluster whose nodes are %s, but the configuration "
                 "names the nodes %s; %s, and do not remove this directory, which may hold the "
                 "only copy of the data",
                 log->data.raft_dir, logged, named, recovery_hint);
    } else if (strcmp(logged, named) != 0) {
        report_log(&log->report, RAFTLOG_WARN,
                   "raftlog_nodes_differ config_epoch=%" PRIu64
                   " nodes=%s configured=%s: the stored membership applies; correct cluster.nodes, "
                   "or change the nodes with rosterctl cluster add or remove",
                   log->epoch.number, logged, named);
    }
    return recovery_hint == NULL;
}
