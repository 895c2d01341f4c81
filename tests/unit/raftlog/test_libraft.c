/* The end of the real library, on a real loop and directory. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <unistd.h>

#include "raftlog/raftlog_state.h"
#include "tests/unit/raftlog/directory.h"

TestSuite(library, .init = directory_new, .fini = directory_remove, .timeout = 600);

static struct raftlog node;
static int ends;

static int init_transport(struct raft_uv_transport *transport, raft_id id, const char *address)
{
    (void)transport;
    (void)id;
    (void)address;
    return 0;
}

static void close_transport(struct raft_uv_transport *transport, raft_uv_transport_close_cb closed)
{
    closed(transport);
}

static void on_appended(struct raft_io_append *request, int status)
{
    cr_assert_eq(status, 0);
    *(bool *)request->data = true;
}

/* Leaves libraft with an open segment, and with no work in the pool. */
static void append_one_entry(void)
{
    uint64_t word = 0;
    struct raft_entry entry = {.term = 1, .type = RAFT_COMMAND, .buf = {&word, sizeof word}};
    bool is_done = false;
    struct raft_io_append request = {.data = &is_done};
    cr_assert_eq(node.io.append(&node.io, &request, &entry, 1, on_appended), 0);
    while (!is_done || node.loop->active_reqs.count > 0) {
        uv_run(node.loop, UV_RUN_ONCE);
    }
}

static void on_end(void *log)
{
    cr_assert_eq(log, &node);
    ends++;
}

Test(library, ends_once_though_its_last_segment_is_complete_before_its_handles_close)
{
    uv_loop_t loop;
    cr_assert_eq(uv_loop_init(&loop), 0);
    node.loop = &loop;
    node.options.node_id = 1;
    node.transport.raft =
        (struct raft_uv_transport){.init = init_transport, .close = close_transport};
    snprintf(node.data.raft_dir, sizeof node.data.raft_dir, "%s", directory);
    node.fsm.library = &node.raft;
    fsm_init(&node.fsm);
    char message[200];
    cr_assert(raftlog_libraft_open(&node, message, sizeof message), "%s", message);
    append_one_entry();

    raftlog_libraft_close(&node, on_end);
    usleep(200 * 1000); /* the loop's thread loses its CPU, and the pool's continues */
    uv_run(&loop, UV_RUN_DEFAULT);
    cr_assert_eq(ends, 1);
    cr_assert_eq(uv_loop_close(&loop), 0);
}
