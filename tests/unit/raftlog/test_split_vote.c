/* G14 (split votes): node 1 of three is silent. The other two are the real library. They always
 * draw the same timeout, so they campaign in the same tick, and their requests cross. */
#include <criterion/criterion.h>

#include "raftlog/guard/guard.h"
#include "tests/unit/rpc/leaks.h"

enum { TIMEOUT_MS = 300, DRAWN_MS = 450, TICK_MS = 50, START_MS = 1000, MAIL_MAX = 16 };

static struct node {
    struct raft raft;
    struct raft_io io;
    struct guard guard;
    raft_io_tick_cb tick;
    raft_io_recv_cb receive;
    size_t entries;
    raft_term last_term;
    bool drops_input;
} nodes[4]; /* by id */

static struct letter {
    raft_id to;
    struct raft_message message;
} mail[MAIL_MAX];
static size_t mail_count;
static raft_time now_ms = START_MS;

static int init(struct raft_io *io, raft_id id, const char *address)
{
    (void)io, (void)id, (void)address;
    return 0;
}

static int load(struct raft_io *io,
                raft_term *term,
                raft_id *vote,
                struct raft_snapshot **snapshot,
                raft_index *first,
                struct raft_entry **entries,
                size_t *count)
{
    struct node *node = io->impl;
    struct raft_configuration voters;
    raft_configuration_init(&voters);
    for (raft_id id = 1; id <= 3; id++) {
        guard_epoch_add_server(&voters, id, RAFT_VOTER);
    }
    *entries = raft_calloc(node->entries, sizeof **entries);
    (*entries)[0] = (struct raft_entry){.term = 1, .type = RAFT_CHANGE};
    cr_assert_eq(raft_configuration_encode(&voters, &(*entries)[0].buf), 0);
    raft_configuration_close(&voters);
    for (size_t i = 1; i < node->entries; i++) {
        (*entries)[i] = (struct raft_entry){.term = node->last_term, .type = RAFT_BARRIER};
    }
    *term = 5;
    *first = 1;
    *vote = 0;
    *snapshot = NULL;
    *count = node->entries;
    return 0;
}

static int start(struct raft_io *io, unsigned ms, raft_io_tick_cb tick, raft_io_recv_cb receive)
{
    struct node *node = io->impl;
    (void)ms;
    node->tick = tick;
    node->receive = receive;
    return 0;
}

/* Replaces set_term() and set_vote(). */
static int store(struct raft_io *io, unsigned long long number)
{
    (void)io, (void)number;
    return 0;
}

/* Only what belongs to an election arrives. */
static int post(struct raft_io *io,
                struct raft_io_send *request,
                const struct raft_message *message,
                raft_io_send_cb done)
{
    struct node *node = io->impl;
    if (message->type == RAFT_IO_REQUEST_VOTE || message->type == RAFT_IO_REQUEST_VOTE_RESULT) {
        cr_assert_lt(mail_count, MAIL_MAX);
        mail[mail_count] = (struct letter){message->server_id, *message};
        mail[mail_count++].message.server_id = node->raft.id;
    }
    done(request, 0);
    return 0;
}

static raft_time time_ms(struct raft_io *io)
{
    (void)io;
    return now_ms;
}

static int draw(struct raft_io *io, int min, int max)
{
    (void)io, (void)min, (void)max;
    return DRAWN_MS;
}

static void close_io(struct raft_io *io, raft_io_close_cb done)
{
    done(io);
}

static void on_number(void *ctx, unsigned long long number)
{
    (void)ctx, (void)number;
}

static void begin(raft_id id, unsigned rules, bool has_pre_vote, size_t entries, raft_term term)
{
    static const struct guard_events events = {.stepped_up = on_number, .leader = on_number};
    static struct raft_fsm fsm = {.version = 1};
    struct node *node = &nodes[id];
    node->entries = entries;
    node->last_term = term;
    node->io = (struct raft_io){.version = 1,
                                .impl = node,
                                .init = init,
                                .close = close_io,
                                .load = load,
                                .start = start,
                                .set_term = store,
                                .set_vote = store,
                                .send = post,
                                .time = time_ms,
                                .random = draw};
    cr_assert_eq(raft_init(&node->raft, &node->io, &fsm, id, "any"), 0);
    raft_set_election_timeout(&node->raft, TIMEOUT_MS);
    raft_set_pre_vote(&node->raft, has_pre_vote);
    guard_attach(&node->guard, &node->raft, &node->io, rules, false, &events, NULL);
    cr_assert_eq(raft_start(&node->raft), 0);
}

static void tear_down(void)
{
    raft_close(&nodes[2].raft, NULL);
    raft_close(&nodes[3].raft, NULL);
    leaks_abort();
}

TestSuite(split_vote, .fini = tear_down);

/* Returns the first leader, or 0 if ten rounds give none. */
static raft_id elect(void)
{
    for (raft_time end_ms = now_ms + 10 * DRAWN_MS; now_ms < end_ms;) {
        now_ms += TICK_MS;
        nodes[2].tick(&nodes[2].io);
        nodes[3].tick(&nodes[3].io);
        for (size_t i = 0; i < mail_count; i++) {
            struct node *to = &nodes[mail[i].to];
            if (to->receive != NULL && !to->drops_input) {
                to->receive(&to->io, &mail[i].message);
            }
            if (to->raft.state == RAFT_LEADER) {
                return to->raft.id;
            }
        }
        mail_count = 0;
    }
    return 0;
}

Test(split_vote, the_library_alone_splits_the_votes_again_and_again)
{
    begin(2, 0, true, 2, 4);
    begin(3, 0, true, 2, 4);
    cr_assert_eq(elect(), 0);
    cr_assert_eq(nodes[2].raft.current_term, 15);
}

Test(split_vote, the_lower_id_wins_the_first_round)
{
    begin(2, GUARD_SPLIT_VOTE, true, 2, 4);
    begin(3, GUARD_SPLIT_VOTE, true, 2, 4);
    cr_assert_eq(elect(), 2);
    cr_assert_eq(now_ms, START_MS + DRAWN_MS);
    cr_assert_eq(nodes[2].raft.current_term, 6);
}

Test(split_vote, a_longer_log_does_not_yield_to_a_lower_id)
{
    begin(2, GUARD_SPLIT_VOTE, true, 2, 4);
    begin(3, GUARD_SPLIT_VOTE, true, 3, 4);
    cr_assert_eq(elect(), 3);
    cr_assert_eq(now_ms, START_MS + DRAWN_MS);
}

Test(split_vote, a_later_last_entry_does_not_yield_to_a_longer_log)
{
    begin(2, GUARD_SPLIT_VOTE, true, 3, 3);
    begin(3, GUARD_SPLIT_VOTE, true, 2, 4);
    cr_assert_eq(elect(), 3);
    cr_assert_eq(now_ms, START_MS + DRAWN_MS);
}

/* Without pre-votes the candidates meet only when both have voted for themselves. */
Test(split_vote, a_split_vote_costs_one_election_timeout)
{
    begin(2, GUARD_SPLIT_VOTE, false, 2, 4);
    begin(3, GUARD_SPLIT_VOTE, false, 2, 4);
    cr_assert_eq(elect(), 2);
    cr_assert_eq(now_ms, START_MS + DRAWN_MS + TIMEOUT_MS);
    cr_assert_eq(nodes[2].raft.current_term, 7);
}

Test(split_vote, a_deaf_competitor_costs_no_more_than_the_rounds_that_it_meets)
{
    begin(2, GUARD_SPLIT_VOTE, true, 2, 4);
    begin(3, GUARD_SPLIT_VOTE, true, 2, 4);
    nodes[2].drops_input = true;
    cr_assert_eq(elect(), 0);
    cr_assert_eq(nodes[3].guard.counts[GUARD_YIELDED], 10);
    nodes[2].drops_input = false;
    nodes[2].raft.candidate_state.randomized_election_timeout += TICK_MS;
    cr_assert_eq(elect(), 3);
    cr_assert_eq(now_ms, START_MS + 11 * DRAWN_MS);
}
