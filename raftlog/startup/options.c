#include "raftlog/startup/options.h"

#include <string.h>

#include "raftlog/batch.h"
#include "raftlog/peer/hello.h"

const struct raftlog_peer *options_self(const struct raftlog_options *options)
{
    for (size_t i = 0; i < options->peers_count; i++) {
        if (options->peers[i].id == options->node_id) {
            return &options->peers[i];
        }
    }
    return NULL;
}

/* Whether [text] has 1 to [len_max] bytes. */
static bool has_valid_length(const char *text, size_t len_max)
{
    if (text == NULL || text[0] == '\0') {
        return false;
    }
    return strlen(text) <= len_max;
}

static const char *check_peers(const struct raftlog_options *options)
{
    if (options->peers_count == 0 || options->peers_count > OPTIONS_PEERS_MAX) {
        return "there must be 1 to 31 nodes";
    }
    for (size_t i = 0; i < options->peers_count; i++) {
        const struct raftlog_peer *peer = &options->peers[i];
        if (peer->id == 0 || peer->id > INT32_MAX) {
            return "node ids must be 1 to 2147483647";
        }
        if (!has_valid_length(peer->host, CONFIG_EPOCH_HOST_BYTES_MAX) || peer->port == 0) {
            return "each node needs a host and a port";
        }
        for (size_t k = 0; k < i; k++) {
            if (options->peers[k].id == peer->id) {
                return "two nodes have the same id";
            }
        }
    }
    if (options_self(options) == NULL) {
        return "this node's id is not among the nodes";
    }
    return NULL;
}

static const char *check_sizes(const struct raftlog_options *options)
{
    bool is_zero = options->proposal_bytes_max == 0 || options->batch_bytes_max == 0;
    bool is_too_large = options->proposal_bytes_max > BATCH_RAW_BYTES_MAX - BATCH_ITEM_LEN ||
                        options->batch_bytes_max > BATCH_RAW_BYTES_MAX;
    if (is_zero || is_too_large) {
        return "a proposal and a batch must be 1 byte to 16 MiB";
    }
    if (options->queue_bytes_max < options->proposal_bytes_max + BATCH_ITEM_LEN) {
        return "the queue must hold at least one proposal";
    }
    if (options->snapshot_threshold_bytes == 0) {
        return "the snapshot threshold must not be 0";
    }
    return NULL;
}

static const char *check_security(const struct raftlog_security *security)
{
    if (security->secrets_count == 0 || security->secrets_count > RAFTLOG_SECRETS_MAX) {
        return "there must be 1 to 4 peer secrets";
    }
    for (size_t i = 0; i < security->secrets_count; i++) {
        if (security->secrets[i].len < OPTIONS_SECRET_BYTES_MIN) {
            return "a peer secret must have at least 16 bytes";
        }
    }
    if (security->mode != RAFTLOG_TLS_NEVER && security->tls == NULL) {
        return "TLS is missing";
    }
    return NULL;
}

const char *options_check(const struct raftlog_options *options)
{
    const char *error = check_peers(options);
    if (error != NULL) {
        return error;
    }
    if (!has_valid_length(options->cluster_id, HELLO_CLUSTER_ID_MAX) ||
        strpbrk(options->cluster_id, "\r\n") != NULL) {
        return "the cluster id must be one line of 1 to 255 bytes";
    }
    if (!has_valid_length(options->release, RAFTLOG_RELEASE_LEN_MAX)) {
        return "the name of the release must have 1 to 32 bytes";
    }
    if (options->peers_count > 1) { /* a single node has no peer connections */
        error = check_security(&options->security);
        if (error != NULL) {
            return error;
        }
    }
    if (options->registration.len > HELLO_REGISTRATION_MAX) {
        return "this node's addresses and rack are too long";
    }
    if (options->heartbeat_ms == 0 || options->election_timeout_ms < 2 * options->heartbeat_ms) {
        return "the election timeout must be at least twice the heartbeat";
    }
    return check_sizes(options);
}

const char *raftlog_recovery_hint(size_t peers_count)
{
    if (peers_count > 1) {
        return "remove this node's data directory so that it rejoins (but keep it if "
               "the cluster has no other member)";
    }
    return "no other node has a copy of the lost data: restore a backup";
}
