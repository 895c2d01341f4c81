/* log_writer DIR CLUSTER_ID PEER_PORT: appends records to the log of node 1, which must be stopped
 * and the only member of its cluster. DIR is the folder "raft" of its data directory.
 *
 * It is the server's log and state without the coordinator. So it writes any record on request, and
 * nothing ends a state that a leader would leave at once, such as half of a split proposal.
 *
 * Each line of standard input is a record (record_json.h), and gets a line of JSON with the apply
 * result. After the last one it takes a snapshot, and appends one empty entry. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "raftlog/raftlog.h"
#include "rpc/base/ensure.h"
#include "rpc/build.h"
#include "server/core/state/state.h"
#include "tests/compatibility/releases/record_json.h"

enum { MESSAGE_BYTES = 4096, MIB = 1 << 20 };

struct writer {
    struct raftlog *log;
    struct state *state;
    bool is_leader;
    uint64_t proposals;
    bool is_applied;            /* of the latest proposal */
    struct apply_result result; /* of the same */
    bool wants_snapshot;
    bool has_snapshot;
};

static void on_apply(void *ctx, const struct raftlog_entry *entry)
{
    struct writer *writer = ctx;
    int records = state_apply(writer->state, entry->index, entry->term, entry->stamp_ms,
                              entry->data, &writer->result, 1);
    ensure(records >= 0);
    state_check(writer->state);
    writer->is_applied = entry->own;
}

static void on_elected(void *ctx, uint64_t term)
{
    (void)term;
    struct writer *writer = ctx;
    writer->is_leader = true;
}

/* The log asks after every entry, since its threshold is one byte. */
static void *on_freeze(void *ctx, uint64_t bytes_max)
{
    (void)bytes_max;
    struct writer *writer = ctx;
    if (!writer->wants_snapshot) {
        return NULL;
    }
    writer->wants_snapshot = false;
    return state_freeze(writer->state);
}

static void on_release(void *ctx, void *frozen)
{
    struct writer *writer = ctx;
    state_release(writer->state, frozen);
    writer->has_snapshot = true;
}

static int on_restore(void *ctx, struct span snapshot)
{
    struct writer *writer = ctx;
    return state_restore(writer->state, snapshot);
}

static uint64_t on_state_hash(void *ctx)
{
    const struct writer *writer = ctx;
    return state_totals(writer->state)->hash;
}

static void on_fatal(void *ctx, const char *message)
{
    (void)ctx;
    fprintf(stderr, "log_writer: %s\n", message);
    _Exit(1);
}

static void on_deposed(void *ctx)
{
    struct writer *writer = ctx;
    writer->is_leader = false;
}

static void on_closed(void *ctx)
{
    struct writer *writer = ctx;
    state_free(writer->state);
}

static void ignore_number(void *ctx, uint64_t number)
{
    (void)ctx;
    (void)number;
}

static void ignore_registration(void *ctx, uint64_t node_id, struct span registration)
{
    (void)ctx;
    (void)node_id;
    (void)registration;
}

static void ignore_log(void *ctx, enum raftlog_level level, const char *line)
{
    (void)ctx;
    (void)level;
    (void)line;
}

static const struct raftlog_events events = {
    .apply = on_apply,
    .winning = ignore_number,
    .elected = on_elected,
    .deposed = on_deposed,
    .leader = ignore_number,
    .peer_registration = ignore_registration,
    .freeze = on_freeze,
    .encode = state_encode,
    .release = on_release,
    .restore = on_restore,
    .state_hash = on_state_hash,
    .log = ignore_log,
    .fatal = on_fatal,
};

static void run_until(const bool *condition)
{
    while (!*condition) {
        uv_run(uv_default_loop(), UV_RUN_ONCE);
    }
}

static void commit(struct writer *writer, struct span records)
{
    /* Each entry gets a timestamp of its own, so that stored times can be told apart. */
    uv_sleep(2);

    writer->is_applied = false;
    enum raftlog_error error = raftlog_propose(writer->log, ++writer->proposals, records);
    ensure(error == RAFTLOG_OK);
    run_until(&writer->is_applied);
}

static void commit_line(struct writer *writer, const char *line)
{
    json_t *record = json_loads(line, 0, NULL);
    ensure(record != NULL);
    struct buf bytes = BUF_EMPTY;
    record_json_append(&bytes, record);
    commit(writer, buf_span(&bytes));
    buf_close(&bytes);
    json_decref(record);

    const struct state_totals *totals = state_totals(writer->state);
    printf("{\"error\":%d,\"id\":%" PRIu64 ",\"index\":%" PRIu64 ",\"topics_version\":%" PRIu64
           ",\"owner_epoch\":%" PRIu64 ",\"next_id\":%" PRIu64 ",\"feature_level\":%d}\n",
           writer->result.error, writer->result.id, totals->index, totals->topics_version,
           totals->owner_epoch, state_next_id(writer->state), totals->feature_level);
    fflush(stdout);
}

static void write_log(struct writer *writer)
{
    char *line = NULL;
    size_t capacity = 0;
    while (getline(&line, &capacity, stdin) > 0) {
        commit_line(writer, line);
    }
    free(line);

    writer->wants_snapshot = true;
    commit(writer, SPAN_EMPTY);
    run_until(&writer->has_snapshot);

    /* `rosterd --backup-to` needs an entry before which it stops. */
    commit(writer, SPAN_EMPTY);
}

int main(int argc, char **argv)
{
    if (argc != 4) {
        fprintf(stderr, "usage: log_writer DIR CLUSTER_ID PEER_PORT\n");
        return 2;
    }
    struct raftlog_peer self = {
        .id = 1, .host = "127.0.0.1", .port = (uint16_t)strtoul(argv[3], NULL, 10)};
    struct raftlog_options options = {
        .loop = uv_default_loop(),
        .release = ROSTER_VERSION,
        .dir = argv[1],
        .cluster_id = argv[2],
        .node_id = self.id,
        .peers = &self,
        .peers_count = 1,
        .election_timeout_ms = 60000,
        .heartbeat_ms = 10,
        .proposal_bytes_max = MIB,
        .batch_bytes_max = MIB,
        .queue_bytes_max = 2 * MIB,
        .snapshot_threshold_bytes = 1,
        .snapshot_trailing_bytes = MIB,
    };
    struct writer writer = {.state = state_new()};
    char message[MESSAGE_BYTES];
    enum raftlog_error error =
        raftlog_open(&writer.log, &options, &events, &writer, message, sizeof message);
    if (error != RAFTLOG_OK) {
        on_fatal(&writer, message);
    }

    run_until(&writer.is_leader);
    write_log(&writer);
    raftlog_close(writer.log, on_closed);
    uv_run(options.loop, UV_RUN_DEFAULT);
    return 0;
}
