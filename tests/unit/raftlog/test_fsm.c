/* Committed entries, and snapshots that are taken or rejected. */
#include <criterion/criterion.h>

#include "raftlog/replication/fsm.h"
#include "tests/unit/rpc/leaks.h"

TestSuite(fsm, .fini = leaks_abort);

static bool is_freezable = true;

static void *on_freeze(void *ctx, uint64_t bytes_max)
{
    (void)bytes_max;
    (void)ctx;
    return is_freezable ? &is_freezable : NULL;
}

static uint64_t on_state_hash(void *ctx)
{
    (void)ctx;
    return 0;
}

/* ---- Leadership that is lost while entries are applied ---- */

static struct fsm machine;
static bool is_own;

static void on_stepped_down(void *ctx)
{
    (void)ctx;
    machine.session = 0; /* as leadership.c does */
}

static void on_apply(void *ctx, const struct raftlog_entry *entry)
{
    (void)ctx;
    is_own = entry->own;
}

static bool apply(uint64_t session)
{
    struct buf body = BUF_EMPTY;
    struct buf entry = BUF_EMPTY;
    batch_put(&body, 1, SPAN_LITERAL("a"));
    batch_seal(&(struct batch_header){.origin = 1, .session = session, .term = 5, .count = 1},
               buf_span(&body), &entry);
    void *result;
    struct raft_buffer buffer = {.base = entry.data, .len = entry.len};
    cr_assert_eq(machine.raft.apply(&machine.raft, &buffer, &result), 0);
    machine.library->last_applied++;
    buf_close(&body);
    buf_close(&entry);
    return is_own;
}

/* libraft may step down and then apply an entry within one of its functions. Whoever made the
 * proposal has heard by then that its outcome is unknown. */
Test(fsm, an_entry_is_not_our_own_any_more)
{
    static const struct guard_events guard_events = {.stepped_down = on_stepped_down};
    static const struct raftlog_events events = {.apply = on_apply, .state_hash = on_state_hash};
    static const struct report report = {.events = &events};
    static struct raft library = {.state = RAFT_LEADER, .current_term = 5};
    static struct guard guard = {.raft = &library, .events = &guard_events, .leading_term = 5};
    machine = (struct fsm){.library = &library,
                           .guard = &guard,
                           .report = &report,
                           .node_id = 1,
                           .session = 9,
                           .threshold_bytes = 1 << 20};
    fsm_init(&machine);
    cr_assert(apply(9));
    cr_assert_not(apply(8), "of an earlier leadership");
    library.state = RAFT_FOLLOWER;
    cr_assert_not(apply(9));
    fsm_close(&machine);
}

/* Whether a snapshot is due when an entry has brought the proposals to [replay_bytes]. */
static bool is_due(uint64_t replay_bytes, uint64_t state_bytes, size_t threshold_bytes)
{
    static const struct raftlog_events events = {.apply = on_apply, .state_hash = on_state_hash};
    static const struct report report = {.events = &events};
    static struct raft library;
    static struct guard guard = {.raft = &library};
    machine = (struct fsm){.library = &library,
                           .guard = &guard,
                           .report = &report,
                           .threshold_bytes = threshold_bytes,
                           .replay_bytes = replay_bytes - BATCH_ITEM_LEN - 1,
                           .state_bytes = state_bytes};
    fsm_init(&machine);
    fsm_set_thresholds(&machine);
    apply(1);
    fsm_close(&machine);
    return library.snapshot.threshold == 1;
}

Test(fsm, a_start_replays_a_third_of_what_it_restores)
{
    for (uint64_t less = 0; less <= 1; less++) {
        cr_assert_eq(is_due(FSM_REPLAY_BYTES_MIN - less, 0, 1 << 20), less == 0);
        cr_assert_eq(is_due((10 << 20) - less, 30 << 20, 64 << 20), less == 0);
        cr_assert_eq(is_due((25 << 20) - less, 30 << 20, 200 << 20), less == 0);
    }
}

/* ---- Restoring ---- */

static int restores;

static int on_restore(void *ctx, struct span snapshot)
{
    (void)ctx;
    (void)snapshot;
    restores++;
    return 0;
}

static int errors;

static void on_log(void *ctx, enum raftlog_level level, const char *line)
{
    (void)ctx;
    errors += level == RAFTLOG_ERROR;
    (void)line;
}

static int restore(uint64_t state_hash)
{
    struct buf out = BUF_EMPTY;
    struct log_snapshot_header header = {.index = 7, .state_hash = state_hash};
    log_snapshot_encode(&header, SPAN_LITERAL("state"), &out);
    struct raft_buffer buffer = {.base = raft_malloc(out.len), .len = out.len};
    memcpy(buffer.base, out.data, out.len);
    buf_close(&out);
    int rv = machine.raft.restore(&machine.raft, &buffer);
    if (rv != 0) {
        raft_free(buffer.base); /* else the state machine has freed it */
    }
    return rv;
}

Test(fsm, a_state_with_another_hash_is_rejected)
{
    static const struct raftlog_events events = {
        .restore = on_restore, .state_hash = on_state_hash, .log = on_log};
    static const struct report report = {.events = &events};
    static struct raft library;
    machine = (struct fsm){.library = &library, .report = &report, .recovery_hint = "REMEDY"};
    fsm_init(&machine);
    cr_assert_eq(restore(1), RAFT_CORRUPT);
    cr_assert_not_null(strstr(machine.failure, "does not match the saved one"));
    cr_assert_null(strstr(machine.failure, "REMEDY"), "its checksums are correct");
    cr_assert_eq(restore(0), 0);
    cr_assert_eq(machine.index, 7);
    fsm_close(&machine);
}

static const uint8_t *read_ahead; /* what the owner has begun to read */
static int kept;                  /* restores that could use it */

static bool on_read_ahead(void *ctx, struct span snapshot, size_t bytes)
{
    (void)ctx, (void)bytes;
    read_ahead = snapshot.data;
    return false;
}

static int on_restore_ahead(void *ctx, struct span snapshot)
{
    cr_assert(read_ahead == NULL || read_ahead == snapshot.data);
    kept += read_ahead != NULL;
    return on_restore(ctx, snapshot);
}

/* libraft offers the snapshot of restore() after this one was read ahead. */
static int restore_after(uint64_t index, uint64_t state_hash, size_t missing)
{
    struct buf stored = BUF_EMPTY;
    struct log_snapshot_header header = {.index = index, .state_hash = state_hash};
    log_snapshot_encode(&header, SPAN_LITERAL("state"), &stored);
    fsm_unpack_ahead(&machine, span_of(stored.data, stored.len - missing));
    fsm_read_ahead(&machine, SIZE_MAX);
    int rv = restore(state_hash);
    buf_close(&stored);
    cr_assert_null(read_ahead);
    return rv;
}

Test(fsm, a_snapshot_read_ahead_counts_only_if_it_is_valid_and_the_librarys)
{
    static const struct raftlog_events events = {.read_ahead = on_read_ahead,
                                                 .restore = on_restore_ahead,
                                                 .state_hash = on_state_hash,
                                                 .log = on_log};
    static const struct report report = {.events = &events};
    static struct raft library;
    machine = (struct fsm){.library = &library, .report = &report, .recovery_hint = "REMEDY"};
    fsm_init(&machine);
    cr_assert(restore_after(7, 0, 0) == 0 && kept == 1 && machine.index == 7);
    cr_assert(restore(0) == 0 && kept == 1, "a leader may send the same one later");
    cr_assert(restore_after(8, 0, 0) == 0 && kept == 1 && machine.index == 7);
    cr_assert(restore_after(7, 0, 1) == 0 && kept == 1 && restores == 4);
    cr_assert_eq(restore_after(7, 1, 0), RAFT_CORRUPT);
    fsm_close(&machine);
}

static int disposed;

static void on_dispose(void *ctx, void *memory)
{
    (void)ctx;
    disposed++;
    free(memory);
}

Test(fsm, the_loop_does_not_free_a_large_snapshot_of_the_leader)
{
    static const struct raftlog_events events = {
        .restore = on_restore, .state_hash = on_state_hash, .log = on_log};
    static const struct report report = {.events = &events};
    static struct raft library;
    struct buf state = BUF_EMPTY;
    struct buf out = BUF_EMPTY;
    for (uint64_t noise = 1; state.len < 1 << 20; noise = noise * 6364136223846793005 + 1) {
        buf_put_u8(&state, (uint8_t)(noise >> 56));
    }
    log_snapshot_encode(&(struct log_snapshot_header){.index = 7}, buf_span(&state), &out);
    buf_close(&state);
    machine = (struct fsm){
        .library = &library, .report = &report, .dispose = on_dispose, .is_started = true};
    fsm_init(&machine);
    cr_assert(restore(0) == 0 && disposed == 0);
    cr_assert_eq(machine.raft.restore(&machine.raft, &(struct raft_buffer){out.data, out.len}), 0);
    cr_assert_eq(disposed, 2, "as it came, and unpacked");
    fsm_close(&machine);
}

/* ---- A state that is too large ---- */

static size_t state_bytes = 1;

static void on_encode(void *frozen, struct buf *out)
{
    (void)frozen;
    for (uint64_t noise = 1; out->len < state_bytes; noise = noise * 6364136223846793005 + 1) {
        buf_put_u8(out, (uint8_t)(noise >> 56));
    }
}

static void on_release(void *ctx, void *frozen)
{
    (void)ctx;
    cr_assert_not_null(frozen);
}

static int take_snapshot(void)
{
    struct raft_buffer *bufs;
    unsigned n_bufs;
    int rv = machine.raft.snapshot(&machine.raft, &bufs, &n_bufs);
    if (rv == 0) {
        rv = machine.raft.snapshot_async(&machine.raft, &bufs, &n_bufs);
        machine.raft.snapshot_finalize(&machine.raft, &bufs, &n_bufs);
    }
    return rv;
}

Test(fsm, goes_on_if_the_state_is_too_large)
{
    static const struct raftlog_events events = {.freeze = on_freeze,
                                                 .encode = on_encode,
                                                 .release = on_release,
                                                 .state_hash = on_state_hash,
                                                 .log = on_log};
    static const struct report report = {.events = &events};
    static struct raft library;
    static struct guard guard = {.is_ending = true};
    machine = (struct fsm){.library = &library, .guard = &guard, .report = &report};
    fsm_init(&machine);
    cr_assert_eq(take_snapshot(), RAFT_BUSY, "it could hold the closing entry of an epoch");
    guard.is_ending = false;
    is_freezable = false;
    cr_assert_eq(take_snapshot(), RAFT_BUSY, "any other error ends a follower");
    is_freezable = true;
    machine.snapshot_bytes_max = LOG_SNAPSHOT_HEADER_LEN + LOG_SNAPSHOT_FRAME_HEADER_LEN;
    cr_assert_eq(take_snapshot(), RAFT_TOOBIG);
    machine.snapshot_bytes_max++;
    cr_assert_eq(take_snapshot(), 0);
    cr_assert_eq(errors, 2);
    cr_assert_eq(machine.snapshots_taken, 1);
    fsm_close(&machine);
}

Test(fsm, no_snapshot_is_taken_before_the_replay_is_checked)
{
    static const struct raftlog_events events = {.apply = on_apply,
                                                 .freeze = on_freeze,
                                                 .encode = on_encode,
                                                 .release = on_release,
                                                 .state_hash = on_state_hash,
                                                 .log = on_log};
    static const struct report report = {.events = &events};
    static struct raft library;
    static struct guard guard = {.raft = &library};
    machine = (struct fsm){.library = &library,
                           .guard = &guard,
                           .report = &report,
                           .threshold_bytes = 1,
                           .replay_check = {.release = "2", .expected = {2, 0, "1"}}};
    fsm_init(&machine);
    apply(1);
    cr_assert_eq(take_snapshot(), RAFT_BUSY);
    cr_assert_eq(library.snapshot.threshold, 1, "it is still due");
    apply(1);
    cr_assert_eq(take_snapshot(), 0);
    fsm_close(&machine);
}

Test(fsm, the_loop_does_not_free_a_large_snapshot_of_its_own)
{
    static const struct raftlog_events events = {.freeze = on_freeze,
                                                 .encode = on_encode,
                                                 .release = on_release,
                                                 .state_hash = on_state_hash,
                                                 .log = on_log};
    static const struct report report = {.events = &events};
    static struct raft library;
    static struct guard guard;
    machine = (struct fsm){.library = &library, .guard = &guard, .report = &report};
    machine.dispose = on_dispose;
    machine.is_started = true;
    fsm_init(&machine);
    cr_assert(take_snapshot() == 0 && disposed == 0);
    state_bytes = 1 << 20;
    cr_assert(take_snapshot() == 0 && disposed == 1);
    fsm_close(&machine);
}
