/* The raft_io that libraft sees: a disk (sim_disk.c) that sometimes fails, and a network whose
 * messages the faults stop, delay, lose and double. */
#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "sim_state.h"

static int io_init(struct raft_io *io, raft_id id, const char *address)
{
    (void)io;
    (void)id;
    (void)address;
    return 0;
}

static void io_close(struct raft_io *io, raft_io_close_cb cb)
{
    cb(io);
}

static int io_load(struct raft_io *io,
                   raft_term *term,
                   raft_id *vote,
                   struct raft_snapshot **snapshot,
                   raft_index *first,
                   struct raft_entry *entries[],
                   size_t *n)
{
    const struct sim_node *node = io->impl;
    *term = node->term;
    *vote = node->vote;
    *snapshot = node->snapshot == NULL ? NULL : sim_copy_snapshot(node->snapshot);
    *first = node->log_first;
    *entries = sim_copy_to_raft(node->log, node->log_count);
    *n = node->log_count;
    return 0;
}

static int io_start(struct raft_io *io, unsigned ms, raft_io_tick_cb tick, raft_io_recv_cb recv)
{
    struct sim_node *node = io->impl;
    node->tick_ms = ms;
    node->tick = tick;
    node->recv = recv;
    sim_at(sim_now + ms * SIM_MS, SIM_EVENT_TICK, node, NULL, 0);
    return 0;
}

static int io_bootstrap(struct raft_io *io, const struct raft_configuration *configuration)
{
    struct sim_node *node = io->impl;
    if (node->term != 0 || node->log_count != 0) {
        return RAFT_CANTBOOTSTRAP;
    }
    struct raft_buffer bytes;
    ensure(raft_configuration_encode(configuration, &bytes) == 0);
    node->term = 1;
    node->log =
        sim_copy_from_raft(&(struct raft_entry){.term = 1, .type = RAFT_CHANGE, .buf = bytes}, 1);
    node->log_count = 1;
    node->log_first = 1;
    node->may_vote = true;
    raft_free(bytes.base);
    return 0;
}

static int io_recover(struct raft_io *io, const struct raft_configuration *configuration)
{
    (void)io;
    (void)configuration;
    return RAFT_INVALID;
}

static bool has_disk_error(struct sim_node *node)
{
    bool is_error = !sim.is_healed && (sim.setting.faults & SIM_DISK) != 0 &&
                    sim_chance(sim.setting.hostile != 0 ? 1500 : 200);
    node->disk_errors += is_error;
    return is_error;
}

static int io_set_term(struct raft_io *io, raft_term term)
{
    struct sim_node *node = io->impl;
    if (has_disk_error(node)) {
        return RAFT_IOERR;
    }
    node->term = term;
    node->vote = 0;
    return 0;
}

static int io_set_vote(struct raft_io *io, raft_id vote)
{
    struct sim_node *node = io->impl;
    if (has_disk_error(node)) {
        return RAFT_IOERR;
    }
    node->vote = vote;
    return 0;
}

static struct sim_message *copy_message(const struct sim_node *from,
                                        const struct raft_message *message,
                                        const struct sim_node *to)
{
    struct sim_message *copy = calloc(1, sizeof *copy);
    ensure(copy != NULL);
    *copy = (struct sim_message){.raft = *message, .from = from->id, .to_epoch = to->epoch};
    memcpy(copy->address, from->address, sizeof copy->address);
    if (message->type == RAFT_IO_APPEND_ENTRIES) {
        copy->n = message->append_entries.n_entries;
        copy->entries = sim_copy_from_raft(message->append_entries.entries, copy->n);
    } else if (message->type == RAFT_IO_INSTALL_SNAPSHOT) {
        struct raft_buffer data = message->install_snapshot.data;
        copy->snapshot = sim_copy_snapshot(&(struct raft_snapshot){
            .configuration = message->install_snapshot.conf, .bufs = &data, .n_bufs = 1});
    }
    return copy;
}

/* The size of a message, in small entries. */
static uint64_t size_of(const struct raft_message *message)
{
    enum { LARGE_EVERY = 16, LARGE_SIZE = 20, SNAPSHOT_SIZE = 100 };
    if (message->type == RAFT_IO_INSTALL_SNAPSHOT) {
        return SNAPSHOT_SIZE;
    }
    if (message->type != RAFT_IO_APPEND_ENTRIES) {
        return 0;
    }
    const struct raft_append_entries *append = &message->append_entries;
    uint64_t size = 0;
    for (unsigned i = 1; i <= append->n_entries; i++) {
        bool is_large = (append->prev_log_index + i) % LARGE_EVERY == 0;
        size += is_large ? LARGE_SIZE : 1;
    }
    return size;
}

/* Queues the message for its link, and returns when it has left the sender. */
static uint64_t transmit(const struct sim_node *from,
                         const struct sim_node *to,
                         const struct raft_message *message)
{
    uint64_t *free_at = &sim.free_at[from->i][to->i];
    *free_at = max(*free_at, sim_now) + size_of(message) * sim.setting.entry_us;
    return *free_at;
}

static uint64_t delivery_time(const struct sim_node *from, const struct sim_node *to, uint64_t sent)
{
    uint64_t time = sent + 200 + sim_below(sim.latency);
    if (from->is_slow || to->is_slow) {
        time += sim_below(300 * SIM_MS);
    }
    uint64_t *last = &sim.last_delivery[from->i][to->i];
    if (sim.is_fifo && time <= *last) {
        time = *last + 1;
    }
    *last = time;
    return time;
}

static int io_send(struct raft_io *io,
                   struct raft_io_send *request,
                   const struct raft_message *message,
                   raft_io_send_cb cb)
{
    struct sim_node *node = io->impl;
    request->cb = cb;
    sim.stats->messages++;
    if (message->server_id == 0 || message->server_id > sim.n) {
        sim_call_at(sim_now + 50, SIM_EVENT_SENT, node, request, (union sim_callback){.send = cb});
        return 0; /* the real raft_io would crash here: G7 (no message to node 0) */
    }
    struct sim_node *to = sim.nodes[message->server_id - 1];
    uint64_t sent = transmit(node, to, message);
    sim_call_at(sent + 50, SIM_EVENT_SENT, node, request, (union sim_callback){.send = cb});
    for (int copies = 1 + (!sim.is_healed && sim_chance(sim.duplicate)); copies > 0; copies--) {
        if (!sim.is_healed && sim_chance(sim.loss)) {
            continue;
        }
        struct sim_message *copy = copy_message(node, message, to);
        sim_at(delivery_time(node, to, sent), SIM_EVENT_DELIVER, to, copy, node->i);
    }
    return 0;
}

static int io_append(struct raft_io *io,
                     struct raft_io_append *request,
                     const struct raft_entry entries[],
                     unsigned n,
                     raft_io_append_cb cb)
{
    struct sim_node *node = io->impl;
    if (has_disk_error(node)) {
        return RAFT_NOSPACE;
    }
    int status = has_disk_error(node) ? RAFT_NOSPACE : 0;
    sim_disk_begin(node, (struct sim_operation){.kind = SIM_APPEND,
                                                .append = request,
                                                .append_cb = cb,
                                                .entries = sim_copy_from_raft(entries, n),
                                                .n = n,
                                                .status = status});
    return 0;
}

static int io_truncate(struct raft_io *io, raft_index index)
{
    struct sim_node *node = io->impl;
    /* the real raft_io forgets one of the two barriers: L3 (lost disk barrier) */
    if (node->puts != 0) {
        node->is_poisoned = true;
    }
    bool is_lost =
        !sim.is_healed && (sim.setting.faults & SIM_TRUNCATE_LOST) != 0 && sim_chance(100000);
    if (is_lost) {
        uint64_t wait = (uint64_t)GUARD_TRUNCATE_TICKS_MAX * SIM_HEARTBEAT_MS * SIM_MS;
        sim.truncation_lost_until = sim_now + wait;
    }
    sim_disk_begin(node,
                   (struct sim_operation){
                       .kind = SIM_TRUNCATE, .index = index, .status = is_lost ? RAFT_IOERR : 0});
    return 0;
}

static int io_snapshot_put(struct raft_io *io,
                           unsigned trailing,
                           struct raft_io_snapshot_put *request,
                           const struct raft_snapshot *snapshot,
                           raft_io_snapshot_put_cb cb)
{
    struct sim_node *node = io->impl;
    const struct raft_log *log = &node->raft.log;
    sim_check_snapshot(node, snapshot->index, snapshot->term);
    sim_check_snapshot(node, log->snapshot.last_index, log->snapshot.last_term);
    node->puts++;
    sim.stats->installs += trailing == 0;
    int status = has_disk_error(node) ? RAFT_NOSPACE : 0;
    sim_disk_begin(node, (struct sim_operation){.kind = SIM_SNAPSHOT,
                                                .put = request,
                                                .put_cb = cb,
                                                .snapshot = sim_copy_snapshot(snapshot),
                                                .trailing = trailing,
                                                .status = status});
    return 0;
}

static int io_snapshot_get(struct raft_io *io,
                           struct raft_io_snapshot_get *request,
                           raft_io_snapshot_get_cb cb)
{
    request->cb = cb;
    sim_call_at(sim_now + 100 + sim_below(sim.disk_latency), SIM_EVENT_SNAPSHOT_GET, io->impl,
                request, (union sim_callback){.snapshot_get = cb});
    return 0;
}

static raft_time io_time(struct raft_io *io)
{
    const struct sim_node *node = io->impl;
    return (raft_time)((double)sim_now * node->clock_rate / SIM_MS);
}

static int io_random(struct raft_io *io, int min, int max)
{
    (void)io;
    return min + (int)sim_below((uint64_t)(max - min));
}

static int io_async_work(struct raft_io *io,
                         struct raft_io_async_work *request,
                         raft_io_async_work_cb cb)
{
    /* Only the guard has such work, which writes the term and the vote. */
    const struct sim_node *node = io->impl;
    uint64_t time = sim_now + 100 + sim_below(3 * sim.disk_latency);
    if (node->is_slow) {
        time += sim_below(1500 * SIM_MS);
    }
    sim_call_at(time, SIM_EVENT_WORK, io->impl, request, (union sim_callback){.work = cb});
    return 0;
}

void sim_io_init(struct sim_node *node)
{
    node->io = (struct raft_io){.version = 2,
                                .impl = node,
                                .init = io_init,
                                .close = io_close,
                                .load = io_load,
                                .start = io_start,
                                .bootstrap = io_bootstrap,
                                .recover = io_recover,
                                .set_term = io_set_term,
                                .set_vote = io_set_vote,
                                .send = io_send,
                                .append = io_append,
                                .truncate = io_truncate,
                                .snapshot_put = io_snapshot_put,
                                .snapshot_get = io_snapshot_get,
                                .time = io_time,
                                .random = io_random,
                                .async_work = io_async_work};
}
