/* L11 (shared memory): the real library has loaded a file, and a message that is stuck in the
 * network outlives the entries that it holds. The sanitizer sees what is freed too early. */
#include <criterion/criterion.h>
#include <string.h>

#include "raftlog/replication/entry_cache.h"
#include "tests/unit/rpc/leaks.h"

/* The file has the entries up to LOADED. The message has those from HELD on. */
enum { LOADED = 5, HELD = LOADED, BYTES = 64 };

static struct raft raft;
static struct raft_io io;
static struct entry_cache entry_cache;
static raft_io_recv_cb receive;
static raft_io_tick_cb tick;
static raft_time now_ms;
static struct {
    struct raft_io_send *request;
    raft_io_send_cb done;
    const uint8_t *bytes;
} stuck;
static struct raft_io_append *writing;
static raft_io_append_cb written;
static struct raft_io_snapshot_put *putting;
static raft_io_snapshot_put_cb put;

static int init(struct raft_io *unused, raft_id id, const char *address)
{
    (void)unused, (void)id, (void)address;
    return 0;
}

static void fill_voters(struct raft_configuration *voters)
{
    raft_configuration_init(voters);
    raft_configuration_add(voters, 1, "1", RAFT_VOTER);
    raft_configuration_add(voters, 2, "2", RAFT_VOTER);
    raft_configuration_add(voters, 3, "3", RAFT_VOTER);
}

/* As in libraft's own loader, all entries point into the bytes of their file. */
static int load(struct raft_io *unused,
                raft_term *term,
                raft_id *vote,
                struct raft_snapshot **snapshot,
                raft_index *first,
                struct raft_entry **entries,
                size_t *count)
{
    struct raft_configuration voters;
    struct raft_buffer encoded;
    (void)unused;
    fill_voters(&voters);
    cr_assert(raft_configuration_encode(&voters, &encoded) == 0 && encoded.len <= BYTES);
    uint8_t *file = memset(raft_malloc(LOADED * BYTES), 'x', LOADED * BYTES);
    *entries = raft_calloc(LOADED, sizeof **entries);
    for (size_t i = 0; i < LOADED; i++) {
        (*entries)[i] = (struct raft_entry){1, RAFT_COMMAND, {file + i * BYTES, BYTES}, file};
    }
    (*entries)[0].type = RAFT_CHANGE;
    memcpy(file, encoded.base, encoded.len);
    raft_free(encoded.base);
    raft_configuration_close(&voters);
    *term = *first = 1;
    *vote = 0;
    *snapshot = NULL;
    *count = LOADED;
    return 0;
}

static int start(struct raft_io *unused, unsigned ms, raft_io_tick_cb ticks, raft_io_recv_cb gets)
{
    (void)unused, (void)ms;
    tick = ticks;
    receive = gets;
    return 0;
}

/* Replaces set_term(), set_vote() and truncate(). */
static int store(struct raft_io *unused, unsigned long long number)
{
    (void)unused, (void)number;
    return 0;
}

static int send_message(struct raft_io *unused,
                        struct raft_io_send *request,
                        const struct raft_message *message,
                        raft_io_send_cb done)
{
    const struct raft_append_entries *append = &message->append_entries;
    (void)unused;
    if (message->type == RAFT_IO_APPEND_ENTRIES && append->n_entries > 0) {
        cr_assert(stuck.request == NULL && append->prev_log_index + 1 == HELD);
        stuck.request = request;
        stuck.done = done;
        stuck.bytes = append->entries[0].buf.base;
    } else if (done != NULL) {
        done(request, 0);
    }
    return 0;
}

static int append(struct raft_io *unused,
                  struct raft_io_append *request,
                  const struct raft_entry entries[],
                  unsigned count,
                  raft_io_append_cb done)
{
    (void)unused, (void)entries, (void)count;
    writing = request;
    written = done;
    return 0;
}

static int put_snapshot(struct raft_io *unused,
                        unsigned trailing,
                        struct raft_io_snapshot_put *request,
                        const struct raft_snapshot *snapshot,
                        raft_io_snapshot_put_cb done)
{
    (void)unused, (void)trailing, (void)snapshot;
    putting = request;
    put = done;
    return 0;
}

static raft_time time_ms(struct raft_io *unused)
{
    (void)unused;
    return now_ms;
}

static int least(struct raft_io *unused, int min, int max)
{
    (void)unused, (void)max;
    return min;
}

static void close_io(struct raft_io *closed, raft_io_close_cb done)
{
    done(closed);
}

static int apply(struct raft_fsm *unused, const struct raft_buffer *entry, void **result)
{
    (void)unused, (void)entry;
    *result = NULL;
    return 0;
}

static int restore(struct raft_fsm *unused, struct raft_buffer *snapshot)
{
    (void)unused, (void)snapshot;
    return 0;
}

static void deliver(raft_id from, struct raft_message message)
{
    message.server_id = from;
    message.server_address = from == 2 ? "2" : "3";
    receive(&io, &message);
}

/* Node 2 elects this one in term 2, lacks the last entry, and is then cut off. */
static void lead_until_a_message_is_stuck(void)
{
    now_ms = 10000;
    tick(&io);
    deliver(2, (struct raft_message){.type = RAFT_IO_REQUEST_VOTE_RESULT,
                                     .request_vote_result = {.term = 2, .vote_granted = true}});
    deliver(2, (struct raft_message){.type = RAFT_IO_APPEND_ENTRIES_RESULT,
                                     .append_entries_result = {2, LOADED, HELD - 1}});
    now_ms += raft.heartbeat_timeout;
    tick(&io);
    cr_assert_not_null(stuck.request);
}

/* Node 3 leads in term 3, and commits two entries in place of those from [first] on. */
static void be_overruled(raft_index first)
{
    uint8_t *bytes = raft_calloc(2, ENTRY_CACHE_KEPT_BYTES);
    struct raft_entry *entries = raft_calloc(2, sizeof *entries);
    for (size_t i = 0; i < 2; i++) {
        struct raft_buffer buf = {bytes + i * ENTRY_CACHE_KEPT_BYTES, ENTRY_CACHE_KEPT_BYTES};
        entries[i] = (struct raft_entry){3, RAFT_COMMAND, buf, bytes};
    }
    deliver(3, (struct raft_message){.type = RAFT_IO_APPEND_ENTRIES,
                                     .append_entries = {3, first - 1, 1, first + 1, entries, 2}});
    written(writing, 0);
    cr_assert_eq(raft.last_applied, first + 1);
}

int __real_raft_start(struct raft *started);

static void set_up(void)
{
    static struct raft_fsm fsm = {.version = 1, .apply = apply, .restore = restore};
    io = (struct raft_io){.version = 1,
                          .init = init,
                          .close = close_io,
                          .load = load,
                          .start = start,
                          .set_term = store,
                          .set_vote = store,
                          .truncate = store,
                          .send = send_message,
                          .append = append,
                          .snapshot_put = put_snapshot,
                          .time = time_ms,
                          .random = least};
    cr_assert_eq(raft_init(&raft, &io, &fsm, 1, "1"), 0);
    cr_assert_eq(__real_raft_start(&raft), 0);
    entry_cache_begin(&entry_cache, &raft);
    lead_until_a_message_is_stuck();
}

static void send_the_message(void)
{
    cr_assert_eq(stuck.bytes[0], 'x');
    stuck.done(stuck.request, 0);
    raft_close(&raft, NULL);
    entry_cache_close(&entry_cache);
}

TestSuite(loaded, .init = set_up, .fini = leaks_abort);

Test(loaded, entries_of_a_message_outlive_a_truncation_and_their_shed_neighbours)
{
    be_overruled(HELD - 1);
    entry_cache_evict(&entry_cache, &raft);
    cr_assert_geq(entry_cache.last, HELD - 2);
    send_the_message();
}

Test(loaded, entries_of_a_message_outlive_an_installed_snapshot)
{
    struct raft_message message = {
        .type = RAFT_IO_INSTALL_SNAPSHOT,
        .install_snapshot = {.term = 3, .last_index = 9, .last_term = 3, .conf_index = 1}};
    fill_voters(&message.install_snapshot.conf);
    deliver(3, message);
    put(putting, 0);
    cr_assert_eq(raft.last_applied, 9);
    send_the_message();
}
