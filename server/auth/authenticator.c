#include "server/auth/authenticator.h"

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "server/auth/sasl_session.h"
#include "server/driver/driver.h"
#include "server/system/entropy.h"

enum { THREADS = 2 };

/* Remaining work continues in the next loop iteration. */
static void on_alarm(void *ctx)
{
    struct authenticator *auth = ctx;
    int64_t now_ms = driver_now_ms(auth->driver);
    deadlines_run(&auth->deadlines, auth, now_ms, LOGIN_BATCH);
    sasl_session_sweep(auth);
    login_next(auth);
    if (bootstrap_users_are_due(&auth->bootstrap_users, auth->driver)) {
        bootstrap_users_propose(&auth->bootstrap_users, auth->driver);
    }
    int64_t next_ms = deadlines_next(&auth->deadlines);
    alarm_schedule(&auth->alarm, max(next_ms, now_ms + 1));
}

/* The state may have changed in this iteration. */
static void on_prepare(uv_prepare_t *prepare)
{
    struct authenticator *auth = prepare->data;
    if (sasl_session_sweep_is_due(auth) ||
        bootstrap_users_are_due(&auth->bootstrap_users, auth->driver)) {
        alarm_schedule(&auth->alarm, driver_now_ms(auth->driver));
    }
}

void authenticator_expire_all(void *ctx)
{
    struct authenticator *auth = ctx;
    deadlines_run(&auth->deadlines, auth, INT64_MAX - 1, SIZE_MAX);
}

void authenticator_close(void *ctx)
{
    struct authenticator *auth = ctx;
    /* Closing the pool waits for a download, so that is cancelled first and freed afterwards. */
    jwks_fetcher_stop(&auth->jwks_fetcher);
    thread_pool_close(&auth->threads);
    jwks_fetcher_close(&auth->jwks_fetcher);

    uv_close((uv_handle_t *)&auth->prepare, NULL);
    alarm_close(&auth->alarm);
    read_waits_close(&auth->read_waits);
    auth_cache_close(&auth->accepted);
    auth_cache_close(&auth->wrong_passwords);
    fair_queue_close(&auth->queue);
    fair_queue_close(&auth->keyless);
    deadlines_close(&auth->deadlines);
    bootstrap_users_close(&auth->bootstrap_users);
}

bool authenticator_open(struct authenticator *auth,
                        const struct config *config,
                        struct driver *driver,
                        char *message,
                        size_t message_len)
{
    *auth = (struct authenticator){.driver = driver, .config = config, .prepare.data = auth};
    auth->jwks_fetcher.threads = &auth->threads;
    auth->jwks_fetcher.config = config;
    auth->jwks_fetcher.arrived = login_keys_arrived;
    auth->jwks_fetcher.ctx = auth;

    thread_pool_init(&auth->threads, driver->loop, THREADS, THREAD_POOL_BELOW_LOOP);
    bool awaits_users = config->bootstrap_file[0] != '\0';
    read_waits_init(&auth->read_waits, driver, awaits_users);
    auth_cache_init(&auth->accepted);
    auth_cache_init(&auth->wrong_passwords);
    entropy_fill(auth->own_secret, sizeof auth->own_secret);
    fair_queue_init(&auth->queue);
    fair_queue_init(&auth->keyless);
    deadlines_init(&auth->deadlines);
    TAILQ_INIT(&auth->sessions);
    alarm_init(&auth->alarm, driver->loop, on_alarm, auth);
    ensure(uv_prepare_init(driver->loop, &auth->prepare) == 0);
    ensure(uv_prepare_start(&auth->prepare, on_prepare) == 0);

    if (!bootstrap_users_init(&auth->bootstrap_users, config, message, message_len)) {
        return false;
    }
    return jwks_fetcher_open(&auth->jwks_fetcher, message, message_len);
}

void authenticator_check(const struct config *config, struct buf *errors)
{
    char message[1000];
    struct bootstrap_users bootstrap;
    if (!bootstrap_users_init(&bootstrap, config, message, sizeof message)) {
        config_error(errors, "%s", message);
    }
    bootstrap_users_close(&bootstrap);
}
