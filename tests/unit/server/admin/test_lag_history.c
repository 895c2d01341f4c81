/* The bounds of a group's lag history, and what survives the merging of its samples. */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "server/admin/health/lag_history.h"

enum { CHECK_MS = 5000, CHECKS_PER_HOUR = LAG_HISTORY_MS / CHECK_MS };

static struct lag_history history;

static void fini(void)
{
    lag_history_close(&history);
}

TestSuite(lag_history, .fini = fini);

static void add_checks(int count, int64_t lag, int64_t progress)
{
    for (int i = 0; i < count; i++) {
        lag_history_add(&history, history.end_ms + CHECK_MS, lag, progress);
    }
}

Test(lag_history, merging_begins_at_the_limit)
{
    add_checks(LAG_HISTORY_SAMPLES, 1, 10);
    cr_assert_eq(history.count, LAG_HISTORY_SAMPLES);
    add_checks(1, 1, 10);
    cr_assert_eq(history.count, LAG_HISTORY_SAMPLES);
    cr_assert_eq(history.duration_ms, LAG_HISTORY_SAMPLES * CHECK_MS);
}

Test(lag_history, an_hour_keeps_its_peak_and_its_total_progress)
{
    add_checks(1, 9999, 10);
    add_checks(24 * CHECKS_PER_HOUR, 1, 10);
    add_checks(1, 500, 1010);
    add_checks(CHECKS_PER_HOUR / 2, 1, 10);

    int32_t total_ms = 0;
    int peaks = 0;
    double progress = 0;
    for (int32_t i = 0; i < history.count; i++) {
        const struct lag_sample *sample = &history.samples[i];
        cr_assert_leq(sample->duration_ms, 60000);
        total_ms += sample->duration_ms;
        progress += (double)sample->rate * sample->duration_ms / 1000;
        if (sample->lag != 1) {
            cr_assert_eq(sample->lag, 500);
            cr_assert_leq(abs(total_ms - LAG_HISTORY_MS / 2), 60000);
            peaks++;
        }
    }
    cr_assert_eq(peaks, 1);
    cr_assert_eq(total_ms, LAG_HISTORY_MS);
    cr_assert_float_eq(progress, 10 * CHECKS_PER_HOUR + 1000, 0.1);
}

Test(lag_history, an_idle_group_needs_two_samples)
{
    add_checks(3 * CHECKS_PER_HOUR, 7, 0);
    cr_assert_leq(history.count, 2);
    cr_assert_eq(history.duration_ms, LAG_HISTORY_MS);
}

Test(lag_history, a_long_pause_replaces_everything)
{
    add_checks(10, 1, 10);
    lag_history_add(&history, INT64_MAX / 2, INT64_MAX, INT64_MAX);
    cr_assert_eq(history.count, 1);
    cr_assert_eq(history.duration_ms, LAG_HISTORY_MS);
}
