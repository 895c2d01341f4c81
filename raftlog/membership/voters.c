#include "raftlog/membership/voters.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "raftlog/membership/members.h"
#include "raftlog/raftlog_state.h"
#include "rpc/base/ensure.h"

/* In libraft's encoding: the version and the count; a server's id, NUL and role. */
enum { LIST_HEADER_LEN = 9, SERVER_FIXED_LEN = 10 };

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
    size_t len = LIST_HEADER_LEN; /* without the padding that libraft adds */
    raft_configuration_close(&log->initial_voters);
    raft_configuration_init(&log->initial_voters);
    for (size_t i = 0; i < log->epoch.initial_voters_count; i++) {
        guard_epoch_add_server(&log->initial_voters, log->epoch.initial_voters[i], RAFT_VOTER);
        len += SERVER_FIXED_LEN + strlen(log->initial_voters.servers[i].address);
    }
    ensure(len <= VOTERS_BYTES_MAX);

    ensure(raft_configuration_encode(&log->initial_voters, &encoded) == 0);
    memcpy(log->configuration, encoded.base, len);
    raft_free(encoded.base);
    log->transport.configuration = span_of(log->configuration, len);
}

static bool omits_member(const struct config_epoch *configured, const struct config_epoch *epoch)
{
    for (size_t i = 0; i < epoch->count; i++) {
        if (config_epoch_find(configured, epoch->nodes[i].id) == NULL) {
            return true;
        }
    }
    return false;
}

static bool names_unknown_node(const struct config_epoch *configured,
                               const struct config_epoch *epoch)
{
    for (size_t i = 0; i < configured->count; i++) {
        if (!config_epoch_knows(epoch, configured->nodes[i].id)) {
            return true;
        }
    }
    return false;
}

/* Returns what the operator must do, or NULL if the node may start. */
static const char *find_recovery_hint(const struct raftlog *log,
                                      const struct config_epoch *configured)
{
    const struct config_epoch *epoch = &log->epoch;
    bool is_strict = !log->options.allows_unknown_nodes &&
                     config_epoch_find(epoch, log->options.node_id) != NULL;

    /* After a membership change the configuration may be out of date. But a node that names only
     * itself would form a new cluster if it lost its disk. */
    bool may_be_outdated = epoch->number > 0 || !is_strict;
    bool must_name_all = !may_be_outdated || configured->count == 1;
    if (must_name_all && omits_member(configured, epoch)) {
        return "restore the previous list (use rosterctl cluster remove to remove a node)";
    }
    if (is_strict && names_unknown_node(configured, epoch)) {
        return "restore the previous list, or set cluster.nodes.strict=false and add the "
               "others with rosterctl cluster add";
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
        return false;
    }
    if (strcmp(logged, named) != 0) {
        report_log(&log->report, RAFTLOG_WARN,
                   "raftlog_nodes_differ config_epoch=%" PRIu64
                   " nodes=%s configured=%s: the stored membership applies; correct cluster.nodes, "
                   "or change the nodes with rosterctl cluster add or remove",
                   log->epoch.number, logged, named);
    }
    return true;
}
