/* Every transition of protocol.md, "Reconciliation", and R13 (lost responses). The tests write sets
 * of partitions as text: digits are partitions of one topic, letters those of another. */
#include <criterion/criterion.h>
#include <ctype.h>

#include "server/core/group/consumer/member/reconcile.h"

enum { OLD = 10, NEW = 11 };

static struct arena arena;
static const char *held_by_others;

static void set_up(void)
{
    arena_init(&arena, SIZE_MAX);
    held_by_others = "";
}

static void tear_down(void)
{
    arena_close(&arena);
}

TestSuite(reconcile, .init = set_up, .fini = tear_down);

static struct range_set set_of(const char *text)
{
    struct range ranges[64];
    int32_t count = 0;
    for (const char *at = text; at != NULL && *at != 0; at++) {
        ranges[count++] =
            isdigit(*at) ? (struct range){1, *at - '0', 1} : (struct range){2, *at - 'a', 1};
    }
    return range_set_of_unsorted(&arena, ranges, count);
}

static bool is_free(void *ctx, uint64_t topic, int32_t partition, int32_t *end)
{
    (void)ctx;
    *end = partition + 1;
    for (const char *at = held_by_others; *at != 0; at++) {
        bool is_it = isdigit(*at) ? topic == 1 && *at - '0' == partition
                                  : topic == 2 && *at - 'a' == partition;
        if (is_it) {
            return false;
        }
    }
    return true;
}

static bool is_set(const struct range_set *set, const char *text)
{
    struct range_set expected = set_of(text);
    return range_set_is_subset(set, &expected) && range_set_is_subset(&expected, set);
}

static struct reconcile_outcome step(struct reconcile_input input,
                                     const char *owned_text,
                                     const char *target_text)
{
    input.owned = set_of(owned_text);
    input.target = set_of(target_text);
    return reconcile(&input, &arena);
}

/* A member at epoch OLD. If [reported] is NULL, the request does not name the client's
 * partitions. */
static struct reconcile_outcome from(enum consumer_state state,
                                     const char *owned,
                                     const char *revoking,
                                     const char *target,
                                     int32_t target_epoch,
                                     const char *reported)
{
    struct reconcile_input input = {
        .epoch = OLD,
        .state = state,
        .revoking = set_of(revoking),
        .target_epoch = target_epoch,
        .is_reported = reported != NULL,
        .reported = set_of(reported),
        .is_free = is_free,
    };
    return step(input, owned, target);
}

static void expect(struct reconcile_outcome outcome,
                   enum consumer_state state,
                   int32_t epoch,
                   const char *owned,
                   const char *revoking)
{
    cr_assert(outcome.is_changed);
    cr_assert_eq(outcome.state, state);
    cr_assert_eq(outcome.epoch, epoch);
    cr_assert(is_set(&outcome.owned, owned));
    cr_assert(is_set(&outcome.revoking, revoking));
}

/* ---- From STABLE ---- */

Test(reconcile, stable_stays_where_nothing_is_new)
{
    cr_assert_not(from(CONSUMER_STABLE, "12", "", "12", OLD, NULL).is_changed);
    cr_assert_not(from(CONSUMER_STABLE, "12", "", "12", OLD, "").is_changed);
    cr_assert_not(from(CONSUMER_STABLE, "", "", "", OLD, "").is_changed);
}

Test(reconcile, stable_takes_the_epoch_of_an_equal_target)
{
    expect(from(CONSUMER_STABLE, "12a", "", "12a", NEW, NULL), CONSUMER_STABLE, NEW, "12a", "");
}

Test(reconcile, stable_gains_what_is_free)
{
    struct reconcile_outcome outcome = from(CONSUMER_STABLE, "12", "", "123a", NEW, NULL);
    expect(outcome, CONSUMER_STABLE, NEW, "123a", "");
    cr_assert(outcome.is_reassigned);
}

Test(reconcile, stable_gives_up_before_it_gains)
{
    expect(from(CONSUMER_STABLE, "123", "", "34", NEW, NULL), CONSUMER_UNREVOKED, OLD, "3", "12");
    expect(from(CONSUMER_STABLE, "123", "", "34", NEW, "123"), CONSUMER_UNREVOKED, OLD, "3", "12");
    expect(from(CONSUMER_STABLE, "123", "", "34", NEW, "23"), CONSUMER_UNREVOKED, OLD, "3", "12");
}

Test(reconcile, stable_need_not_give_up_what_the_client_does_not_have)
{
    expect(from(CONSUMER_STABLE, "123", "", "34", NEW, "3"), CONSUMER_STABLE, NEW, "34", "");
    expect(from(CONSUMER_STABLE, "123", "", "", NEW, ""), CONSUMER_STABLE, NEW, "", "");
}

Test(reconcile, stable_waits_for_what_others_hold)
{
    held_by_others = "4";
    expect(from(CONSUMER_STABLE, "12", "", "1234", NEW, NULL), CONSUMER_UNRELEASED, NEW, "123", "");
    held_by_others = "34";
    expect(from(CONSUMER_STABLE, "12", "", "1234", NEW, NULL), CONSUMER_UNRELEASED, NEW, "12", "");
    expect(from(CONSUMER_STABLE, "12", "", "34", NEW, ""), CONSUMER_UNRELEASED, NEW, "", "");
}

/* ---- From UNREVOKED ---- */

Test(reconcile, unrevoked_waits_for_the_client)
{
    const char *const reports[] = {NULL, "123", "23", "2"};
    for (int i = 0; i < 4; i++) {
        cr_assert_not(from(CONSUMER_UNREVOKED, "3", "12", "34", NEW, reports[i]).is_changed);
    }
}

Test(reconcile, unrevoked_waits_whatever_the_target_has_become)
{
    struct reconcile_outcome outcome = from(CONSUMER_UNREVOKED, "3", "12", "12", NEW, "123");
    cr_assert_not(outcome.is_changed);
    cr_assert(is_set(&outcome.owned, "3"));
}

Test(reconcile, unrevoked_goes_on_when_the_client_has_given_up)
{
    expect(from(CONSUMER_UNREVOKED, "3", "12", "34", NEW, "3"), CONSUMER_STABLE, NEW, "34", "");
    expect(from(CONSUMER_UNREVOKED, "3", "12", "3", OLD, ""), CONSUMER_STABLE, OLD, "3", "");
    held_by_others = "4";
    expect(from(CONSUMER_UNREVOKED, "3", "12", "34", NEW, "3"), CONSUMER_UNRELEASED, NEW, "3", "");
}

Test(reconcile, unrevoked_gives_up_more_for_a_newer_target)
{
    expect(from(CONSUMER_UNREVOKED, "34", "12", "4", NEW, "34"), CONSUMER_UNREVOKED, OLD, "4", "3");
}

Test(reconcile, unrevoked_gets_back_what_it_gave_up)
{
    struct reconcile_outcome outcome = from(CONSUMER_UNREVOKED, "3", "12", "123", NEW, "3");
    expect(outcome, CONSUMER_STABLE, NEW, "123", "");
}

/* ---- From UNRELEASED ---- */

Test(reconcile, unreleased_tries_each_time)
{
    held_by_others = "4";
    cr_assert_not(from(CONSUMER_UNRELEASED, "3", "", "34", OLD, NULL).is_changed);
    held_by_others = "";
    expect(from(CONSUMER_UNRELEASED, "3", "", "34", OLD, NULL), CONSUMER_STABLE, OLD, "34", "");
    held_by_others = "5";
    expect(from(CONSUMER_UNRELEASED, "3", "", "345", OLD, NULL), CONSUMER_UNRELEASED, OLD, "34",
           "");
}

Test(reconcile, unreleased_goes_to_a_newer_target)
{
    held_by_others = "4";
    expect(from(CONSUMER_UNRELEASED, "3", "", "3", NEW, NULL), CONSUMER_STABLE, NEW, "3", "");
    expect(from(CONSUMER_UNRELEASED, "3", "", "34", NEW, NULL), CONSUMER_UNRELEASED, NEW, "3", "");
    expect(from(CONSUMER_UNRELEASED, "3", "", "4", NEW, NULL), CONSUMER_UNREVOKED, OLD, "", "3");
    expect(from(CONSUMER_UNRELEASED, "3", "", "5", NEW, ""), CONSUMER_STABLE, NEW, "5", "");
}

Test(reconcile, unreleased_is_stable_when_the_rest_of_its_target_is_gone)
{
    expect(from(CONSUMER_UNRELEASED, "3", "", "3", OLD, NULL), CONSUMER_STABLE, OLD, "3", "");
}

/* ---- Subscriptions ---- */

Test(reconcile, stable_gives_up_what_it_ceases_to_subscribe_to)
{
    expect(from(CONSUMER_STABLE, "12ab", "", "12", OLD, NULL), CONSUMER_UNREVOKED, OLD, "12", "ab");
    expect(from(CONSUMER_STABLE, "12ab", "", "12", OLD, "12"), CONSUMER_STABLE, OLD, "12", "");
}

Test(reconcile, unrevoked_gives_up_that_as_well)
{
    struct reconcile_input input = {
        .epoch = OLD,
        .state = CONSUMER_UNREVOKED,
        .revoking = set_of("1"),
        .unsubscribed = set_of("ab"),
        .target_epoch = OLD,
        .is_free = is_free,
    };
    expect(step(input, "2ab", "2"), CONSUMER_UNREVOKED, OLD, "2", "1ab");
}

Test(reconcile, a_further_revocation_frees_nothing_that_the_client_may_take_over)
{
    struct reconcile_input input = {
        .epoch = OLD,
        .state = CONSUMER_UNREVOKED,
        .revoking = set_of("12"),
        .unacknowledged = set_of("1"),
        .is_reported = true,
        .reported = set_of("34"),
        .target_epoch = NEW,
        .is_free = is_free,
    };
    expect(step(input, "34", "4"), CONSUMER_UNREVOKED, OLD, "4", "13");
}

/* ---- R13: incarnations ---- */

static struct reconcile_outcome born(const char *revoking, const char *target)
{
    struct reconcile_input input = {
        .epoch = 0,
        .state = CONSUMER_STABLE,
        .revoking = set_of(revoking),
        .target_epoch = NEW,
        .is_reported = true,
        .is_free = is_free,
    };
    return step(input, "", target);
}

Test(reconcile, a_new_member_always_gets_the_epoch_of_the_target)
{
    expect(born("", ""), CONSUMER_STABLE, NEW, "", "");
    expect(born("", "12"), CONSUMER_STABLE, NEW, "12", "");
    held_by_others = "2";
    expect(born("", "12"), CONSUMER_UNRELEASED, NEW, "1", "");
}

Test(reconcile, a_new_incarnation_takes_its_target_and_frees_nothing)
{
    struct reconcile_outcome outcome = born("123", "14");
    expect(outcome, CONSUMER_UNREVOKED, NEW, "14", "23");
}

Test(reconcile, the_rest_is_let_go_when_it_has_responded)
{
    struct reconcile_input input = {
        .epoch = NEW,
        .state = CONSUMER_UNREVOKED,
        .revoking = set_of("23"),
        .target_epoch = NEW,
        .is_free = is_free,
    };
    cr_assert_not(step(input, "14", "14").is_changed);
    input.is_revoked = true;
    expect(step(input, "14", "14"), CONSUMER_STABLE, NEW, "14", "");
}

Test(reconcile, unacknowledged_partitions_stay_revoked_until_the_client_names_the_next_epoch)
{
    struct reconcile_input input = {
        .epoch = OLD,
        .state = CONSUMER_UNREVOKED,
        .revoking = set_of("567"),
        .unacknowledged = set_of("2356"),
        .is_reported = true,
        .reported = set_of("3"),
        .target_epoch = NEW,
        .is_free = is_free,
    };
    expect(step(input, "123", "36"), CONSUMER_UNREVOKED, NEW, "36", "25");
    cr_assert(step(input, "123", "36").awaits_epoch_ack);
    input.is_revoked = true;
    expect(step(input, "123", "36"), CONSUMER_UNREVOKED, NEW, "36", "2");
}

Test(reconcile, a_list_that_lacks_a_kept_partition_releases_only_acknowledged_ones)
{
    struct reconcile_input input = {
        .epoch = OLD,
        .state = CONSUMER_STABLE,
        .unacknowledged = set_of("23"),
        .is_reported = true,
        .target_epoch = NEW,
        .is_free = is_free,
    };
    expect(step(input, "123", "3"), CONSUMER_UNREVOKED, OLD, "3", "12");
    expect(step(input, "123", "23"), CONSUMER_STABLE, NEW, "23", "");
}

Test(reconcile, unsubscribing_frees_no_unacknowledged_partition_before_the_next_target)
{
    struct reconcile_input input = {
        .epoch = OLD,
        .state = CONSUMER_UNREVOKED,
        .revoking = set_of("567"),
        .unacknowledged = set_of("2356"),
        .unsubscribed = set_of("12"),
        .is_reported = true,
        .reported = set_of("3"),
        .target_epoch = OLD,
        .is_free = is_free,
    };
    expect(step(input, "123", "36"), CONSUMER_STABLE, OLD, "236", "");
    input.reported = set_of("7");
    expect(step(input, "123", "36"), CONSUMER_UNREVOKED, OLD, "23", "1567");
}
