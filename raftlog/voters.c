#include "raftlog/voters.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "raftlog/internal.h"
#include "rpc/ensure.h"

/* The library knows a node by an "address", for which we take the text of its id. Where the node
 * is, peer_transport.h finds out at each connect. */
enum { ADDRESS_LEN = 24, IDS_LEN = 400 };

/* Voters are listed by ascending id, so that every node bootstraps with the same entry. */
int raftlog_voters_list(const struct raftlog *log, struct raft_configuration *to)
{
    uint64_t after = 0;
    for (size_t n = 0; n < log->options.peers_count; n++) {
        uint64_t id = UINT64_MAX;
        for (size_t i = 0; i < log->options.peers_count; i++) {
            uint64_t candidate = log->options.peers[i].id;
            id = candidate > after && candidate < id ? candidate : id;
        }
        char address[ADDRESS_LEN];
        snprintf(address, sizeof address, "%" PRIu64, id);
        int rv = raft_configuration_add(to, id, address, RAFT_VOTER);
        if (rv != 0) {
            return rv;
        }
        after = id;
    }
    return 0;
}

/* The library's form is: version u8, count u64, and for each server an id u64, an address that ends
 * with a NUL, and a role u8. */
static size_t encoded_len(const struct raft_configuration *configuration)
{
    size_t len = 9;
    for (unsigned i = 0; i < configuration->n; i++) {
        len += 8 + strlen(configuration->servers[i].address) + 2;
    }
    return len;
}

void raftlog_voters_encode(struct raftlog *log)
{
    struct raft_configuration configuration;
    raft_configuration_init(&configuration);
    ensure(raftlog_voters_list(log, &configuration) == 0);
    ensure(raft_configuration_encode(&configuration, &log->configuration) == 0);
    log->configuration.len = encoded_len(&configuration);
    raft_configuration_close(&configuration);
}

/* Both lists are sorted. */
static bool is_same(const struct raft_configuration *a, const struct raft_configuration *b)
{
    bool is_same = a->n == b->n;
    for (unsigned i = 0; is_same && i < a->n; i++) {
        is_same = a->servers[i].id == b->servers[i].id;
    }
    return is_same;
}

static void write_ids(const struct raft_configuration *configuration, char text[IDS_LEN])
{
    size_t at = 0;
    for (unsigned i = 0; i < configuration->n && at < IDS_LEN; i++) {
        int n = snprintf(text + at, IDS_LEN - at, "%s%llu", i == 0 ? "" : ",",
                         configuration->servers[i].id);
        at += n > 0 ? (size_t)n : 0;
    }
}

bool raftlog_voters_fit(const struct raftlog *log, char *message, size_t len)
{
    const struct raft_configuration *logged = &log->raft.configuration;
    struct raft_configuration configured;
    raft_configuration_init(&configured);
    ensure(raftlog_voters_list(log, &configured) == 0);
    bool fits = logged->n == 0 || is_same(logged, &configured);
    if (!fits) {
        char then[IDS_LEN];
        char now[IDS_LEN];
        write_ids(logged, then);
        write_ids(&configured, now);
        snprintf(
            message, len,
            "the log in %s belongs to a cluster whose nodes are %s, but the configuration "
            "names the nodes %s; a cluster keeps its nodes for ever: name the former ones "
            "again, and do not remove this directory, which may hold the only copy of the data",
            log->data.raft_dir, then, now);
    }
    raft_configuration_close(&configured);
    return fits;
}
