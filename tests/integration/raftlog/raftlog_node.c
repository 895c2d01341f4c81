/* A process with a raftlog and a very simple state machine: the list of the 8-byte ids at the start
 * of all committed proposals, in order. Tests run several such processes, kill them, and compare
 * their lists.
 *
 *   raftlog_node id=1 dir=D nodes=1@127.0.0.1:22001,2@127.0.0.1:22002 [name=value ...]
 *
 *   load=N size=B      keep N proposals of B bytes outstanding while leading
 *   acks=1             print "ack ID" for each own proposal that was applied
 *   threshold=B trailing=B free_min=B election=MS heartbeat=MS secret=TEXT cluster=TEXT bind=HOST
 *   noise=1            proposals cannot be compressed
 *   diverge_at=N       change the state at the N-th id (tests the divergence alarm)
 *
 * Commands on stdin: "status", "dump FILE" (ids, one a line), "load N SIZE", "transfer MS",
 * "propose ID", "quit". Responses and events go to stdout, log lines to stderr. Each begins with
 * the wall clock in milliseconds. */
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "id_list.h"
#include "node_settings.h"
#include "raftlog/raftlog.h"
#include "rpc/base/ensure.h"

enum { LINE_BYTES_MAX = 512, READ_AHEAD_STEPS = 5 };

/* In how many loop iteration something has happened. */
struct turns {
    uint64_t last;
    uint64_t count;
};

struct node {
    struct raftlog *log;
    struct node_settings settings;
    struct id_list state;
    uint64_t next_id;
    uint64_t outstanding;
    bool is_elected;
    uint64_t own_applied;
    uv_prepare_t turner;
    uint64_t turn;
    struct turns applying;
    struct turns reading;
    size_t steps; /* of reading a snapshot ahead, which is only pretended */
    uint8_t payload[NODE_SETTINGS_PROPOSAL_BYTES_MAX];
    uv_pipe_t input;
    char line[LINE_BYTES_MAX];
    size_t line_len;
    char chunk[LINE_BYTES_MAX];
};

static int64_t wall_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void print_line(const char *format, ...) __attribute__((format(printf, 1, 2)));
static void print_line(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    printf("%" PRId64 " ", wall_ms());
    vprintf(format, args);
    printf("\n");
    fflush(stdout);
    va_end(args);
}

static void on_turn(uv_prepare_t *turner)
{
    struct node *node = turner->data;
    node->turn++;
}

static void count_turn(const struct node *node, struct turns *turns)
{
    turns->count += turns->last != node->turn;
    turns->last = node->turn;
}

/* ---- What the log tells ---- */

static enum raftlog_error propose(struct node *node, uint64_t id)
{
    memcpy(node->payload, &id, sizeof id);
    enum raftlog_error error =
        raftlog_propose(node->log, id, span_of(node->payload, node->settings.size));
    node->outstanding += error == RAFTLOG_OK;
    return error;
}

static void fill(struct node *node)
{
    bool is_accepted = node->is_elected;
    while (is_accepted && node->outstanding < node->settings.load) {
        is_accepted = propose(node, node->next_id++) == RAFTLOG_OK;
    }
}

static void on_apply(void *ctx, const struct raftlog_entry *entry)
{
    struct node *node = ctx;
    uint64_t id = 0;
    count_turn(node, &node->applying);
    if (entry->data.len >= sizeof id) {
        memcpy(&id, entry->data.data, sizeof id);
        id_list_add(&node->state, id);
        if (node->settings.diverge_at != 0 && node->state.count == node->settings.diverge_at) {
            node->state.hash++;
        }
    }
    if (entry->own) {
        node->own_applied++;
        node->outstanding--;
        if (node->settings.prints_acks) {
            print_line("ack %" PRIu64, entry->number);
        }
    }
    fill(node);
}

static void on_winning(void *ctx, uint64_t term)
{
    struct node *node = ctx;
    node->is_elected = false;
    print_line("winning term=%" PRIu64, term);
}

static void on_elected(void *ctx, uint64_t term)
{
    struct node *node = ctx;
    node->is_elected = true;
    node->outstanding = 0;
    print_line("elected term=%" PRIu64, term);
    fill(node);
}

static void on_deposed(void *ctx)
{
    struct node *node = ctx;
    node->is_elected = false;
    print_line("deposed");
}

static void on_leader(void *ctx, uint64_t node_id)
{
    (void)ctx;
    print_line("leader node=%" PRIu64, node_id);
}

static void on_peer_registration(void *ctx, uint64_t node_id, struct span registration)
{
    (void)ctx;
    print_line("registration node=%" PRIu64 " '%.*s'", node_id, (int)registration.len,
               (const char *)registration.data);
}

static void *on_freeze(void *ctx, uint64_t bytes_max)
{
    (void)bytes_max;
    const struct node *node = ctx;
    return id_list_copy(&node->state);
}

static void on_encode(void *frozen, struct buf *out)
{
    id_list_encode(frozen, out);
}

static void on_release(void *ctx, void *frozen)
{
    (void)ctx;
    id_list_free(frozen);
}

static bool on_read_ahead(void *ctx, struct span snapshot, size_t bytes)
{
    struct node *node = ctx;
    if (span_is_null(snapshot) || bytes == SIZE_MAX) {
        node->steps = 0;
        return false;
    }
    count_turn(node, &node->reading);
    return ++node->steps < READ_AHEAD_STEPS;
}

static int on_restore(void *ctx, struct span snapshot)
{
    struct node *node = ctx;
    return id_list_decode(&node->state, snapshot);
}

static uint64_t on_state_hash(void *ctx)
{
    const struct node *node = ctx;
    return node->state.hash;
}

static void on_log(void *ctx, enum raftlog_level level, const char *line)
{
    (void)ctx;
    fprintf(stderr, "%" PRId64 " %c %s\n", wall_ms(), "DIWE"[level], line);
}

static void on_fatal(void *ctx, const char *message)
{
    on_log(ctx, RAFTLOG_ERROR, message);
    _exit(70);
}

static const struct raftlog_events events = {
    .apply = on_apply,
    .winning = on_winning,
    .elected = on_elected,
    .deposed = on_deposed,
    .leader = on_leader,
    .peer_registration = on_peer_registration,
    .freeze = on_freeze,
    .encode = on_encode,
    .release = on_release,
    .read_ahead = on_read_ahead,
    .restore = on_restore,
    .state_hash = on_state_hash,
    .log = on_log,
    .fatal = on_fatal,
};

/* ---- Commands ---- */

static void on_transferred(void *ctx, bool transferred)
{
    (void)ctx;
    print_line("transferred %d", transferred);
}

static void on_closed(void *ctx)
{
    struct node *node = ctx;
    uv_close((uv_handle_t *)&node->input, NULL);
    uv_close((uv_handle_t *)&node->turner, NULL);
}

static void status(struct node *node)
{
    struct raftlog_stats stats;
    raftlog_stats(node->log, &stats);
    print_line("status term=%" PRIu64 " leader=%" PRIu64 " index=%" PRIu64
               " count=%zu hash=%" PRIx64 " own=%" PRIu64 " batches=%" PRIu64 " taken=%" PRIu64
               " installed=%" PRIu64 " rejoining=%d log_bytes=%" PRIu64 " rejected=%" PRIu64
               " elected=%d applying_iterations=%" PRIu64 " reading_iterations=%" PRIu64,
               stats.term, stats.leader_id, stats.applied_index, node->state.count,
               node->state.hash, node->own_applied, stats.batches_submitted, stats.snapshots_taken,
               stats.snapshots_installed, stats.rejoining, stats.log_bytes, stats.peers_rejected,
               node->is_elected, node->applying.count, node->reading.count);
}

static void command(struct node *node, const char *line)
{
    char path[LINE_BYTES_MAX];
    uint64_t number = 0;
    unsigned timeout_ms = 0;
    size_t size = 0;
    if (strcmp(line, "status") == 0) {
        status(node);
    } else if (sscanf(line, "dump %511s", path) == 1) {
        id_list_dump(&node->state, path);
        print_line("dumped %zu", node->state.count);
    } else if (sscanf(line, "load %" SCNu64 " %zu", &number, &size) == 2 &&
               size <= NODE_SETTINGS_PROPOSAL_BYTES_MAX) {
        node->settings.load = number;
        node->settings.size = size;
        fill(node);
    } else if (sscanf(line, "transfer %u", &timeout_ms) == 1) {
        raftlog_transfer(node->log, timeout_ms, on_transferred, node);
    } else if (sscanf(line, "propose %" SCNu64, &number) == 1) {
        print_line("proposed %d", (int)propose(node, number));
    } else if (strcmp(line, "quit") == 0) {
        raftlog_close(node->log, on_closed);
    } else {
        print_line("unknown command");
    }
}

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    (void)suggested;
    struct node *node = handle->data;
    *buf = uv_buf_init(node->chunk, sizeof node->chunk);
}

static void on_input(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct node *node = stream->data;
    if (n < 0) {
        _exit(0);
    }
    for (ssize_t i = 0; i < n; i++) {
        char c = buf->base[i];
        if (c == '\n') {
            node->line[node->line_len] = '\0';
            node->line_len = 0;
            command(node, node->line);
        } else if (node->line_len + 1 < sizeof node->line) {
            node->line[node->line_len++] = c;
        }
    }
}

int main(int argc, char **argv)
{
    struct node *node = calloc(1, sizeof *node);
    ensure(node != NULL);
    uv_loop_t *loop = uv_default_loop();
    node_settings_parse(&node->settings, argc, argv);
    node->settings.options.loop = loop;
    node->next_id = (uint64_t)getpid() << 40 | node->settings.options.node_id << 36;
    for (size_t i = 0; node->settings.has_noise && i < sizeof node->payload; i++) {
        node->payload[i] = (uint8_t)random();
    }
    setvbuf(stderr, NULL, _IOLBF, 4096);
    char message[512];
    if (raftlog_open(&node->log, &node->settings.options, &events, node, message, sizeof message) !=
        RAFTLOG_OK) {
        fprintf(stderr, "cannot open: %s\n", message);
        uv_run(loop, UV_RUN_DEFAULT);
        free(node->state.ids);
        free(node);
        return 69;
    }
    ensure(uv_prepare_init(loop, &node->turner) == 0);
    node->turner.data = node;
    uv_prepare_start(&node->turner, on_turn);
    ensure(uv_pipe_init(loop, &node->input, 0) == 0);
    ensure(uv_pipe_open(&node->input, 0) == 0);
    node->input.data = node;
    ensure(uv_read_start((uv_stream_t *)&node->input, on_alloc, on_input) == 0);
    uv_run(loop, UV_RUN_DEFAULT);
    uv_loop_close(loop);
    free(node->state.ids);
    free(node);
    return 0;
}
