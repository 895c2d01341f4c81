/* Decisions that need no I/O: how a node starts, clocks, states that differ, and options. */
#include <criterion/criterion.h>

#include "raftlog/peer/hello.h"
#include "raftlog/replication/divergence.h"
#include "raftlog/startup/options.h"
#include "raftlog/startup/startup.h"
#include "raftlog/wall_clock.h"
#include "tests/unit/rpc/leaks.h"

TestSuite(startup, .fini = leaks_abort);
TestSuite(wall_clock, .fini = leaks_abort);
TestSuite(divergence, .fini = leaks_abort);
TestSuite(options, .fini = leaks_abort);

/* The states of the other nodes, one letter each: ? unknown, p empty, f fresh, v voter, r
 * rejoining, o a voter of a cluster that leaves this node out. Their terms are 1, 2, 3 ... in this
 * order. */
static enum startup_step decide(const struct startup_state *state,
                                const char *others,
                                uint64_t *term)
{
    static const char letters[] = "pfvr";
    struct peer items[8] = {{.id = 0}};
    struct peers peers = {.items = items, .count = strlen(others)};
    for (size_t i = 0; i < peers.count; i++) {
        items[i].is_known = others[i] != '?';
        items[i].id = i + 2;
        items[i].term = i + 1;
        items[i].excludes_us = others[i] == 'o';
        if (items[i].excludes_us) {
            items[i].join_state = HELLO_VOTER;
        } else if (items[i].is_known) {
            items[i].join_state = (enum hello_join_state)(strchr(letters, others[i]) - letters);
        }
    }
    struct startup_values values = {0};
    enum startup_step step = startup_decide(state, 1, &peers, &values);
    *term = values.term;
    return step;
}

static enum startup_step decide_as(enum hello_join_state join_state, const char *others)
{
    uint64_t term = 0;
    return decide(&(struct startup_state){.join_state = join_state}, others, &term);
}

Test(startup, pristine_bootstraps_only_if_nobody_knows_more)
{
    cr_assert_eq(decide_as(HELLO_EMPTY, ""), STARTUP_BOOTSTRAP);
    cr_assert_eq(decide_as(HELLO_EMPTY, "pp"), STARTUP_BOOTSTRAP);
    cr_assert_eq(decide_as(HELLO_EMPTY, "pf"), STARTUP_BOOTSTRAP);
    cr_assert_eq(decide_as(HELLO_EMPTY, "ffff"), STARTUP_BOOTSTRAP);
    cr_assert_eq(decide_as(HELLO_EMPTY, "p?"), STARTUP_WAIT);
    cr_assert_eq(decide_as(HELLO_EMPTY, "f?"), STARTUP_WAIT);
    cr_assert_eq(decide_as(HELLO_EMPTY, "pr"), STARTUP_WAIT);
}

Test(startup, the_lowest_id_draws_the_identity_and_the_others_take_it)
{
    const struct startup_state empty = {.join_state = HELLO_EMPTY};
    struct peer items[] = {{.id = 2, .is_known = true}, {.id = 4, .is_known = true}};
    struct peers peers = {.items = items, .count = 2};
    struct startup_values values;
    cr_assert_eq(startup_decide(&empty, 3, &peers, &values), STARTUP_WAIT);
    cr_assert_eq(startup_decide(&empty, 1, &peers, &values), STARTUP_BOOTSTRAP);
    cr_assert_eq(values.identity, 0);
    items[0].join_state = HELLO_BOOTSTRAPPED;
    items[0].identity = 7;
    for (uint64_t id = 1; id <= 3; id += 2) {
        cr_assert_eq(startup_decide(&empty, id, &peers, &values), STARTUP_BOOTSTRAP);
        cr_assert_eq(values.identity, 7);
    }
    items[1].join_state = HELLO_VOTER;
    items[1].identity = 7;
    cr_assert_eq(startup_decide(&empty, 3, &peers, &values), STARTUP_TAKE_TERM);
    items[1].identity = 8;
    cr_assert_eq(startup_decide(&empty, 3, &peers, &values), STARTUP_WAIT);
}

Test(startup, emptied_disk_rejoins_and_never_bootstraps)
{
    cr_assert_eq(decide_as(HELLO_EMPTY, "v?"), STARTUP_WAIT);
    cr_assert_eq(decide_as(HELLO_EMPTY, "vp"), STARTUP_WAIT);
    cr_assert_eq(decide_as(HELLO_EMPTY, "vr"), STARTUP_WAIT);
    uint64_t term = 0;
    struct startup_state pristine = {.join_state = HELLO_EMPTY};
    cr_assert_eq(decide(&pristine, "vv", &term), STARTUP_TAKE_TERM);
    cr_assert_eq(term, 3, "one above all others");
    cr_assert_eq(decide(&pristine, "vf", &term), STARTUP_TAKE_TERM);
}

Test(startup, fresh_waits_until_all_are_or_somebody_votes)
{
    cr_assert_eq(decide_as(HELLO_BOOTSTRAPPED, ""), STARTUP_VOTE);
    cr_assert_eq(decide_as(HELLO_BOOTSTRAPPED, "ff"), STARTUP_VOTE);
    cr_assert_eq(decide_as(HELLO_BOOTSTRAPPED, "fp"), STARTUP_WAIT);
    cr_assert_eq(decide_as(HELLO_BOOTSTRAPPED, "f?"), STARTUP_WAIT);
    cr_assert_eq(decide_as(HELLO_BOOTSTRAPPED, "v?"), STARTUP_VOTE);
    cr_assert_eq(decide_as(HELLO_BOOTSTRAPPED, "r?"), STARTUP_VOTE);
    cr_assert_eq(decide_as(HELLO_BOOTSTRAPPED, "oo"), STARTUP_WAIT);
}

Test(startup, voter_starts_and_rejoining_takes_a_term_first)
{
    cr_assert_eq(decide_as(HELLO_VOTER, "??"), STARTUP_START);
    cr_assert_eq(decide_as(HELLO_REJOINING, "??"), STARTUP_START);
    uint64_t term = 0;
    struct startup_state lost = {.join_state = HELLO_REJOINING, .needs_term = true, .term = 9};
    cr_assert_eq(decide(&lost, "v?", &term), STARTUP_WAIT);
    cr_assert_eq(decide(&lost, "vr", &term), STARTUP_WAIT);
    cr_assert_eq(decide(&lost, "vv", &term), STARTUP_TAKE_TERM);
    cr_assert_eq(term, 10, "one above its own");
}

static struct wall_clock clock_of(size_t nodes, const int64_t *offsets_ms, size_t n)
{
    struct wall_clock clock;
    wall_clock_init(&clock, nodes);
    for (size_t i = 0; i < n; i++) {
        wall_clock_add(&clock, offsets_ms[i]);
    }
    return clock;
}

Test(wall_clock, a_step_is_followed_and_a_jump_is_not)
{
    struct wall_clock_filter filter;
    wall_clock_filter_init(&filter, 1000000, 10);
    for (int64_t sign = -1; sign <= 1; sign += 2) {
        int64_t limit_ms = 1000005 + sign * WALL_CLOCK_STEP_MS_MAX;
        cr_assert_eq(wall_clock_filter_read_ms(&filter, limit_ms, 15), limit_ms);
        cr_assert_eq(wall_clock_filter_read_ms(&filter, limit_ms + sign, 15), 1000005);
    }
}

Test(wall_clock, a_jump_that_lasts_is_accepted_but_does_not_advance_expiry)
{
    const int64_t cases[][2] = {
        {90000, 90000}, {-90000, 90000}, {900000000, WALL_CLOCK_HOLD_MS_MAX}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        int64_t jump_ms = cases[i][0];
        int64_t at_ms = cases[i][1];
        struct wall_clock_filter filter;
        wall_clock_filter_init(&filter, 0, 0);
        cr_assert_eq(wall_clock_filter_update(&filter, jump_ms + at_ms - 1, at_ms - 1), jump_ms);
        cr_assert_eq(wall_clock_filter_update(&filter, jump_ms + at_ms, at_ms), 0);
        cr_assert_eq(wall_clock_filter_read_ms(&filter, jump_ms + at_ms, at_ms), jump_ms + at_ms);
        cr_assert_eq(filter.lowest_offset_ms, jump_ms < 0 ? jump_ms : 0);
    }
}

Test(wall_clock, a_leader_that_is_behind_stamps_with_the_median)
{
    struct wall_clock clock = clock_of(3, (int64_t[]){60000, 60000}, 2);
    cr_assert_eq(wall_clock_stamp_ms(&clock, 1000, 0, 0), 1000);
    clock = clock_of(3, (int64_t[]){60001, 60001}, 2);
    cr_assert_eq(wall_clock_stamp_ms(&clock, 1000, 0, 0), 61001);
}

Test(wall_clock, stamp_never_goes_back)
{
    struct wall_clock clock = clock_of(1, NULL, 0);
    cr_assert_eq(wall_clock_stamp_ms(&clock, 1000, 0, 0), 1000);
    cr_assert_eq(wall_clock_stamp_ms(&clock, 1000, 2000, 0), 2000);
}

Test(wall_clock, stamp_is_bound_to_the_majoritys_median)
{
    const int64_t behind[] = {-100000, -100000}; /* our clock is 100 s ahead of both others */
    struct wall_clock clock = clock_of(3, behind, 2);
    cr_assert_eq(wall_clock_stamp_ms(&clock, 1000000, 0, 0), 960000);
    cr_assert_not(wall_clock_is_trusted(&clock));
    const int64_t limit[] = {-60000, -60000};
    clock = clock_of(3, limit, 2);
    cr_assert_eq(wall_clock_stamp_ms(&clock, 1000000, 0, 0), 1000000);
    cr_assert(wall_clock_is_trusted(&clock));
    const int64_t beyond[] = {-60001, -60001};
    clock = clock_of(3, beyond, 2);
    cr_assert_eq(wall_clock_stamp_ms(&clock, 1000000, 0, 0), 999999);
    cr_assert_not(wall_clock_is_trusted(&clock));
}

Test(wall_clock, without_a_majority_stamps_go_on_from_the_last_one)
{
    struct wall_clock clock = clock_of(3, NULL, 0); /* alone of three, and perhaps days ahead */
    cr_assert_eq(wall_clock_stamp_ms(&clock, 1000000, 5000, 0), 5000);
    cr_assert_eq(wall_clock_stamp_ms(&clock, 1000000, 5000, 70000), 75000);
    cr_assert_eq(wall_clock_stamp_ms(&clock, 6000, 5000, 70000), 6000, "ours is behind that");
    cr_assert_eq(wall_clock_stamp_ms(&clock, 4000, 5000, 70000), 5000);
    cr_assert_eq(wall_clock_stamp_ms(&clock, 1000000, 0, 0), 1000000, "there is no batch yet");
}

Test(wall_clock, is_trusted_while_a_majority_agrees)
{
    struct wall_clock clock = clock_of(3, NULL, 0);
    cr_assert_not(wall_clock_is_trusted(&clock), "alone of three");
    const int64_t near[] = {5};
    clock = clock_of(3, near, 1);
    cr_assert(wall_clock_is_trusted(&clock));
    const int64_t far[] = {70000};
    clock = clock_of(3, far, 1);
    cr_assert_not(wall_clock_is_trusted(&clock));
    const int64_t one_off[] = {5, 100000000};
    clock = clock_of(3, one_off, 2);
    cr_assert(wall_clock_is_trusted(&clock), "the odd one does not matter");
    cr_assert_eq(wall_clock_median_ms(&clock), 5);
}

Test(divergence, checkpoint_is_the_first_batch_of_a_second)
{
    cr_assert(divergence_is_checkpoint(999, 1000));
    cr_assert_not(divergence_is_checkpoint(1000, 1999));
    cr_assert(divergence_is_checkpoint(0, 1700000000000));
}

Test(divergence, odd_one_of_three_stops)
{
    static struct divergence divergence;
    divergence_clear(&divergence);
    divergence_record_ours(&divergence, 10, 111);
    cr_assert_eq(divergence_record_other(&divergence, 2, 10, 111), DIVERGENCE_NONE);
    cr_assert_eq(divergence_record_other(&divergence, 3, 10, 222), DIVERGENCE_ALARM,
                 "somebody differs, and it is not us");
    cr_assert_eq(divergence_record_other(&divergence, 3, 10, 222), DIVERGENCE_NONE,
                 "notified once");
    divergence_record_ours(&divergence, 11, 111);
    cr_assert_eq(divergence_record_other(&divergence, 2, 11, 222), DIVERGENCE_ALARM,
                 "not yet clear");
    cr_assert_eq(divergence_record_other(&divergence, 3, 11, 222), DIVERGENCE_MINORITY);
    cr_assert_eq(divergence_record_other(&divergence, 2, 9, 222), DIVERGENCE_NONE, "unknown index");
}

Test(divergence, two_against_two_is_not_clear)
{
    static struct divergence divergence;
    divergence_clear(&divergence);
    divergence_record_ours(&divergence, 10, 111);
    cr_assert_eq(divergence_record_other(&divergence, 2, 10, 111), DIVERGENCE_NONE);
    cr_assert_eq(divergence_record_other(&divergence, 3, 10, 222), DIVERGENCE_ALARM);
    cr_assert_eq(divergence_record_other(&divergence, 4, 10, 222), DIVERGENCE_NONE);
    cr_assert_eq(divergence_record_other(&divergence, 5, 10, 222), DIVERGENCE_MINORITY);
}

Test(divergence, keeps_the_latest)
{
    static struct divergence divergence;
    divergence_clear(&divergence);
    for (uint64_t i = 1; i <= DIVERGENCE_KEPT + 1; i++) {
        divergence_record_ours(&divergence, i, i);
    }
    cr_assert_eq(divergence_record_other(&divergence, 2, 1, 5), DIVERGENCE_NONE, "forgotten");
    cr_assert_eq(divergence_record_other(&divergence, 2, 2, 5), DIVERGENCE_ALARM);
    struct peer_status status;
    divergence_fill(&divergence, &status);
    cr_assert_eq(status.checkpoints_count, PEER_STATUS_CHECKPOINTS_MAX);
    cr_assert_eq(status.checkpoints[0].index, DIVERGENCE_KEPT + 1);
}

static struct raftlog_peer peers[OPTIONS_PEERS_MAX + 1];

static struct raftlog_options good_options(void)
{
    for (size_t i = 0; i <= OPTIONS_PEERS_MAX; i++) {
        peers[i] = (struct raftlog_peer){.id = i + 1, .host = "h", .port = 1};
    }
    return (struct raftlog_options){
        .release = "1.0",
        .cluster_id = "c",
        .node_id = 1,
        .peers = peers,
        .peers_count = 3,
        .security = {.secrets = {SPAN_LITERAL("0123456789abcdef")}, .secrets_count = 1},
        .election_timeout_ms = 300,
        .heartbeat_ms = 50,
        .proposal_bytes_max = 1 << 20,
        .batch_bytes_max = 1 << 18,
        .queue_bytes_max = 1 << 22,
        .snapshot_threshold_bytes = 1};
}

static bool is_good(const struct raftlog_options *options)
{
    return options_check(options) == NULL;
}

/* Correct options with a single change. */
#define OPTIONS_WITH(change) (options = good_options(), change, is_good(&options))

Test(options, limits)
{
    struct raftlog_options options;
    cr_assert(OPTIONS_WITH((void)0));
    cr_assert(OPTIONS_WITH(options.peers_count = OPTIONS_PEERS_MAX));
    cr_assert_not(OPTIONS_WITH(options.peers_count = OPTIONS_PEERS_MAX + 1));
    cr_assert_not(OPTIONS_WITH(options.peers_count = 0));
    cr_assert_not(OPTIONS_WITH(options.node_id = 4));
    cr_assert_not(OPTIONS_WITH(peers[1].id = 1));
    cr_assert_not(OPTIONS_WITH(peers[1].id = 0));
    cr_assert_not(OPTIONS_WITH(peers[1].id = (uint64_t)INT32_MAX + 1));
    cr_assert_not(OPTIONS_WITH(peers[1].host = ""));
    cr_assert_not(OPTIONS_WITH(options.security.secrets[0].len = OPTIONS_SECRET_BYTES_MIN - 1));
    cr_assert_not(OPTIONS_WITH(options.cluster_id = "two\nlines"));
    char cluster_id[HELLO_CLUSTER_ID_MAX + 2] = "";
    memset(cluster_id, 'c', HELLO_CLUSTER_ID_MAX);
    cr_assert(OPTIONS_WITH(options.cluster_id = cluster_id));
    cluster_id[HELLO_CLUSTER_ID_MAX] = 'c';
    cr_assert_not(OPTIONS_WITH(options.cluster_id = cluster_id));
    char release[RAFTLOG_RELEASE_LEN_MAX + 2] = "";
    memset(release, 'r', RAFTLOG_RELEASE_LEN_MAX);
    cr_assert(OPTIONS_WITH(options.release = release));
    release[RAFTLOG_RELEASE_LEN_MAX] = 'r';
    cr_assert_not(OPTIONS_WITH(options.release = release));
    cr_assert_not(OPTIONS_WITH(options.election_timeout_ms = 99));
    cr_assert(OPTIONS_WITH(options.election_timeout_ms = 100));
    cr_assert_not(OPTIONS_WITH(options.proposal_bytes_max = 16 << 20));
    cr_assert(OPTIONS_WITH(options.batch_bytes_max = 16 << 20));
    cr_assert_not(OPTIONS_WITH(options.batch_bytes_max = (16 << 20) + 1));
    cr_assert_not(OPTIONS_WITH(options.queue_bytes_max = 1 << 20));
}
