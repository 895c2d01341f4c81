/* What the crash back-off does to an application during an incident. The bounds are those of
 * docs/guides/deploys.md. `--verbose` shows the measurements. */
#include <criterion/criterion.h>
#include <criterion/logging.h>

#include "rpc/base/minmax.h"
#include "server/core/group/consumer/failures/strikes.h"
#include "tests/unit/server/core/group/worker/fleet.h"

TestSuite(crash_loops, .init = fixture_init, .fini = fixture_close);

enum { INCIDENT_MS = 10 * MINUTE_MS, WAIT_MAX_MS = 15000 };

#define COUNT(array) (sizeof(array) / sizeof *(array))

static const char *const CLIENT_NAMES[FLEET_CLIENTS] = {
    [FLEET_WORKER] = "workers",
    [FLEET_SILENT_WORKER] = "workers without a watchdog",
    [FLEET_CONSUMER] = "consumers",
    [FLEET_RANGE_CONSUMER] = "consumers with range",
};

/* Each incident happens to these groups: with processes to spare, with a limit that one process
 * could just meet, soon after a deploy and long after it, and after scaling out from one process.
 */
static const struct fleet_options GROUPS[] = {
    {.processes = 3, .shards = 3, .crash_ms = 58000, .healthy_ms = 20000},
    {.processes = 3, .shards = 6, .crash_ms = 1000, .healthy_ms = 20000},
    {.processes = 3, .shards = 6, .crash_ms = 20000, .healthy_ms = 20000, .max_shards = 6},
    {.processes = 3, .shards = 6, .crash_ms = 58000, .healthy_ms = 300000},
    {.processes = 4, .shards = 16, .crash_ms = 5000, .healthy_ms = 300000},
    {.processes = 8, .shards = 6, .crash_ms = 5000, .healthy_ms = 20000},
    {.processes = 8, .shards = 32, .crash_ms = 20000, .healthy_ms = 20000},
    {.processes = 6, .old = 1, .shards = 12, .crash_ms = 5000, .healthy_ms = 20000},
    {.processes = 6,
     .old = 1,
     .shards = 12,
     .crash_ms = 20000,
     .healthy_ms = 60000,
     .max_shards = 4},
};

/* Returns the worst result of all groups. [faulty] 0: half of the processes, rounded up. */
static struct fleet_result run_incident(enum fleet_client client,
                                        enum fleet_fault fault,
                                        int32_t faulty)
{
    struct fleet_result worst = {.running = 1};
    for (size_t i = 0; i < COUNT(GROUPS); i++) {
        struct fleet_options options = GROUPS[i];
        options.client = client;
        options.faulty = faulty > 0 ? faulty : (options.processes + 1) / 2;
        fleet_start(options);
        struct fleet_result result = fleet_run(fault, INCIDENT_MS);
        cr_assert_gt(result.crashes, 0, "group %zu has had no incident", i);
        worst.crashes = max(worst.crashes, result.crashes);
        worst.longest_wait_ms = max(worst.longest_wait_ms, result.longest_wait_ms);
        worst.running = min(worst.running, result.running);
    }
    cr_log_info("%s, %s: waited %lld ms, %.0f %% running, %d crashes", criterion_current_test->name,
                CLIENT_NAMES[client], (long long)worst.longest_wait_ms, 100 * worst.running,
                worst.crashes);
    return worst;
}

static void expect_short_waits(enum fleet_fault fault, int32_t faulty)
{
    for (enum fleet_client client = 0; client < FLEET_CLIENTS; client++) {
        int64_t wait_ms = run_incident(client, fault, faulty).longest_wait_ms;
        cr_expect_leq(wait_ms, WAIT_MAX_MS, "%s: a shard has waited for %lld ms",
                      CLIENT_NAMES[client], (long long)wait_ms);
    }
}

Test(crash_loops, no_shard_waits_for_one_bad_worker)
{
    expect_short_waits(FLEET_BAD_WORKERS, 1);
}

Test(crash_loops, no_shard_waits_for_two_bad_workers)
{
    expect_short_waits(FLEET_BAD_WORKERS, 2);
}

Test(crash_loops, no_shard_waits_for_a_host_on_which_all_work_crashes)
{
    expect_short_waits(FLEET_BROKEN_HOST, 0);
}

Test(crash_loops, a_poison_shard_is_contained_and_its_neighbors_run)
{
    for (enum fleet_client client = 0; client < FLEET_CLIENTS; client++) {
        struct fleet_result worst = run_incident(client, FLEET_POISON, 0);
        cr_expect_leq(worst.crashes, 12, "%s", CLIENT_NAMES[client]);
        cr_expect_gt(worst.running, 0.75, "%s", CLIENT_NAMES[client]);
        if (client == FLEET_RANGE_CONSUMER) {
            /* `range` assigns a block of partitions together, so they share their strikes. */
            cr_expect_leq(worst.longest_wait_ms, 3 * MINUTE_MS);
        } else {
            cr_expect_leq(worst.longest_wait_ms, 12000, "%s", CLIENT_NAMES[client]);
        }
    }
}

/* Whenever both shards of the crashed worker return to one member, they crash together again. */
Test(crash_loops, a_poison_shard_is_separated_from_its_only_neighbor)
{
    for (int64_t crash_ms = 5000; crash_ms < MINUTE_MS; crash_ms += 10000) {
        fleet_start((struct fleet_options){
            .processes = 2, .shards = 3, .crash_ms = crash_ms, .healthy_ms = MINUTE_MS});
        cr_expect_gt(fleet_run(FLEET_POISON, INCIDENT_MS).running, 0.9);
    }
}

/* ---- One old process, and five new ones of which one keeps crashing ---- */

static const struct fleet_options SCALED_OUT = {.processes = 6,
                                                .old = 1,
                                                .faulty = 1,
                                                .shards = 12,
                                                .prefers_range = true,
                                                .healthy_ms = 20000};

Test(crash_loops, range_keeps_using_healthy_young_members)
{
    for (enum fleet_client client = 0; client < FLEET_CLIENTS; client++) {
        for (int64_t crash_ms = 5000; crash_ms < MINUTE_MS; crash_ms += 15000) {
            struct fleet_options options = SCALED_OUT;
            options.client = client;
            options.crash_ms = crash_ms;
            fleet_start(options);
            struct fleet_result result = fleet_run(FLEET_BAD_WORKERS, INCIDENT_MS);
            /* The five healthy processes share twelve shards. */
            cr_expect_leq(result.most_shards, 3, "%s: one has run %d shards", CLIENT_NAMES[client],
                          result.most_shards);
            cr_expect_leq(result.longest_wait_ms, WAIT_MAX_MS, "%s", CLIENT_NAMES[client]);
        }
    }
}

/* The old process is at its limit. The healthy new ones are young beside it, but have room. */
Test(crash_loops, no_shard_waits_while_the_oldest_member_is_full)
{
    for (int32_t shards = 4; shards <= 10; shards++) {
        fleet_start((struct fleet_options){.processes = 6,
                                           .old = 1,
                                           .faulty = 1,
                                           .shards = shards,
                                           .max_shards = (shards + 4) / 5,
                                           .crash_ms = 5000,
                                           .healthy_ms = 20000});
        int64_t wait_ms = fleet_run(FLEET_BAD_WORKERS, INCIDENT_MS).longest_wait_ms;
        cr_expect_leq(wait_ms, WAIT_MAX_MS, "%d shards: one has waited for %lld ms", shards,
                      (long long)wait_ms);
    }
}

/* ---- Groups of any size, down to a single worker ---- */

static const struct fleet_options SIZES[] = {
    {.processes = 1, .shards = 1},  {.processes = 1, .shards = 4},  {.processes = 2, .shards = 3},
    {.processes = 2, .shards = 6},  {.processes = 2, .shards = 40}, {.processes = 3, .shards = 12},
    {.processes = 8, .shards = 64},
};
static const int64_t CRASH_MS[] = {250, 3000, 15000};

/* Returns the longest recovery after [runs] outages of each size. */
static int64_t longest_recovery_ms(enum fleet_client client, size_t runs)
{
    int64_t longest_ms = 0;
    for (size_t i = 0; i < COUNT(SIZES); i++) {
        for (size_t run = 0; run < runs; run++) {
            struct fleet_options options = SIZES[i];
            options.client = client;
            options.crash_ms = CRASH_MS[run % COUNT(CRASH_MS)];
            options.healthy_ms = WAIT_MAX_MS;
            if (run % 2 == 1) {
                options.max_shards = options.shards / options.processes + 1;
            }
            fleet_start(options);
            fleet_run(FLEET_OUTAGE, 2 * MINUTE_MS + (int64_t)run * 2750);
            int64_t recovery_ms = fleet_recover();
            longest_ms = max(longest_ms, recovery_ms);
        }
    }
    cr_log_info("outage, %s: recovered in %lld ms", CLIENT_NAMES[client], (long long)longest_ms);
    return longest_ms;
}

Test(crash_loops, all_shards_run_soon_after_an_outage)
{
    for (enum fleet_client client = 0; client < FLEET_CLIENTS; client++) {
        size_t runs = client == FLEET_WORKER ? 12 : 3;
        cr_expect_leq(longest_recovery_ms(client, runs), WAIT_MAX_MS, "%s", CLIENT_NAMES[client]);
    }
}

Test(crash_loops, a_poison_shard_is_contained_until_the_strikes_are_reset)
{
    for (size_t i = 0; i < COUNT(SIZES); i++) {
        for (size_t run = 0; run < COUNT(CRASH_MS) && SIZES[i].processes > 1; run++) {
            struct fleet_options options = SIZES[i];
            options.crash_ms = CRASH_MS[run];
            options.healthy_ms = WAIT_MAX_MS;
            fleet_start(options);
            struct fleet_result result = fleet_run(FLEET_POISON, INCIDENT_MS);
            cr_expect(result.running > 0.9 && result.crashes <= 20,
                      "size %zu, run %zu: %f running, %d crashes", i, run, result.running,
                      result.crashes);
            struct coordinator *core = fixture.harness.core;
            strikes_reset(core, state_group(core->state, SPAN_LITERAL("g"))->runtime, 0, -1);
            cr_expect_leq(fleet_recover(), FLEET_RESTART_MS);
        }
    }
}

Test(crash_loops, a_repaired_worker_gets_its_share_again)
{
    for (enum fleet_client client = 0; client < FLEET_CLIENTS; client++) {
        fleet_start((struct fleet_options){.client = client,
                                           .processes = 3,
                                           .shards = 6,
                                           .faulty = 1,
                                           .crash_ms = 5000,
                                           .healthy_ms = MINUTE_MS});
        fleet_run(FLEET_BAD_WORKERS, 2 * MINUTE_MS);
        fleet_recover();
        fleet_run(FLEET_HEALTHY, 2 * LIMIT_CRASH_RESET_MS + WAIT_MAX_MS);
        cr_expect_eq(fleet_shards_of(0), 2, "%s", CLIENT_NAMES[client]);
    }
}
