#include "server/auth/read_wait.h"

#include "server/auth/limits.h"
#include "server/core/state/security/user.h"
#include "server/core/state/state.h"
#include "server/driver/driver.h"

enum { POLL_MS = 1, SLOW_POLL_MS = 20 };

static bool has_loaded_users(const struct read_waits *read_waits)
{
    const struct driver *driver = read_waits->driver;
    if (driver->log == NULL || !driver_has_caught_up(driver)) {
        return false;
    }
    /* A new cluster must not reject the first user before its leader has created it. */
    return !read_waits->awaits_users || user_count(driver_state(driver)) != 0;
}

/* Returns false if a login that began at [since_ms] has to go on waiting. */
static bool find_end(const struct read_waits *read_waits,
                     int64_t since_ms,
                     enum read_wait_result *end)
{
    struct driver *driver = read_waits->driver;
    int64_t waited_ms = driver_now_ms(driver) - since_ms;
    if (!has_loaded_users(read_waits)) {
        *end = READ_WAIT_UNAVAILABLE;
        return waited_ms >= LOGIN_WAIT_MS;
    }
    if (raftlog_is_current(driver->log, (uint64_t)since_ms)) {
        *end = READ_WAIT_CURRENT;
        return true;
    }
    *end = READ_WAIT_STALE;
    return waited_ms >= LOGIN_READ_INDEX_MS;
}

static void poll_waiters(void *ctx)
{
    struct read_waits *read_waits = ctx;
    int64_t now_ms = driver_now_ms(read_waits->driver);
    for (int i = 0; !TAILQ_EMPTY(&read_waits->waiting); i++) {
        if (i == LOGIN_BATCH) {
            alarm_schedule(&read_waits->alarm, now_ms + POLL_MS);
            return;
        }

        /* If the oldest login must go on waiting, so must all others. */
        struct read_wait *read_wait = TAILQ_FIRST(&read_waits->waiting);
        enum read_wait_result end;
        if (!find_end(read_waits, read_wait->since_ms, &end)) {
            int64_t pause_ms = end == READ_WAIT_UNAVAILABLE ? SLOW_POLL_MS : POLL_MS;
            alarm_schedule(&read_waits->alarm, now_ms + pause_ms);
            return;
        }

        /* The callback may free the waiter, so it leaves the list first. */
        void (*ended)(struct read_wait *, enum read_wait_result) = read_wait->ended;
        read_wait_cancel(read_waits, read_wait);
        ended(read_wait, end);
    }
}

const char *read_waits_reason(const struct read_waits *read_waits)
{
    const struct driver *driver = read_waits->driver;
    if (driver->log == NULL || !driver_has_caught_up(driver)) {
        return "not-caught-up";
    }
    return "no-leader";
}

void read_waits_init(struct read_waits *read_waits, struct driver *driver, bool awaits_users)
{
    *read_waits = (struct read_waits){.driver = driver, .awaits_users = awaits_users};
    TAILQ_INIT(&read_waits->waiting);
    alarm_init(&read_waits->alarm, driver->loop, poll_waiters, read_waits);
}

void read_waits_close(struct read_waits *read_waits)
{
    alarm_close(&read_waits->alarm);
}

void read_wait_begin(struct read_waits *read_waits,
                     struct read_wait *read_wait,
                     void (*ended)(struct read_wait *read_wait, enum read_wait_result end))
{
    /* The loop's time is from before the client's bytes were read, and may be from before they were
     * sent. */
    uv_update_time(read_waits->driver->loop);
    read_wait->since_ms = driver_now_ms(read_waits->driver);
    read_wait->ended = ended;
    TAILQ_INSERT_TAIL(&read_waits->waiting, read_wait, link);
    alarm_schedule(&read_waits->alarm, read_wait->since_ms);
}

void read_wait_cancel(struct read_waits *read_waits, struct read_wait *read_wait)
{
    if (read_wait->ended != NULL) {
        TAILQ_REMOVE(&read_waits->waiting, read_wait, link);
        read_wait->ended = NULL;
    }
}
