#include "server/auth/jwks_fetcher.h"

#include "rpc/base/minmax.h"
#include "server/core/containers/deadline.h"
#include "server/system/log/audit_log.h"

enum { RETRY_MS = 10000 };

static int64_t now_of(const struct jwks_fetcher *source)
{
    return (int64_t)uv_now(source->threads->loop);
}

static void fetch(struct thread_pool_job *job)
{
    struct jwks_fetcher *source = container_of(job, struct jwks_fetcher, job);
    struct download *download = &source->download;
    const char *why = NULL;
    source->fetched = download_run(download) ? jwks_new(buf_span(&download->text), &why) : NULL;
    if (why != NULL) {
        snprintf(download->why, sizeof download->why, "%s", why);
    }
}

static void log_failure(struct jwks_fetcher *source)
{
    struct log_sentence why;
    source->failures++;
    log_limited(&source->failure_log, LOG_LEVEL_WARN,
                "token_keys_not_loaded key=sasl.oauthbearer.jwks.endpoint.url reason=\"%s\" "
                "effect=\"%s\"",
                log_sentence(&why, span_from_cstr(source->download.why)),
                source->keys != NULL ? "the previous keys remain in use" : "no token is accepted");
}

/* A set without any usable key is taken, too: the provider may have withdrawn them. */
static void take(struct jwks_fetcher *source)
{
    struct jwks *keys = source->fetched;
    if (source->keys == NULL || source->keys->hash != keys->hash) {
        log_event(keys->count > 0 ? LOG_LEVEL_INFO : LOG_LEVEL_WARN, "token_keys_loaded usable=%zu",
                  keys->count);
        audit_log_node("token_keys_loaded", "setting", "sasl.oauthbearer.jwks.endpoint.url", NULL);
    }
    jwks_release(source->keys);
    source->keys = keys;
    source->keys_ms = source->began_ms;
    source->arrived(source->ctx);
}

static void on_fetched(struct thread_pool_job *job)
{
    struct jwks_fetcher *source = container_of(job, struct jwks_fetcher, job);
    int64_t pause_ms = source->config->jwks_refresh_ms;
    source->is_fetching = false;
    if (source->fetched != NULL) {
        take(source);
    } else if (!atomic_load(&source->download.is_cancelled)) {
        log_failure(source);
        pause_ms = min(pause_ms, RETRY_MS);
    }
    alarm_schedule(&source->alarm, now_of(source) + pause_ms);
}

static void on_due(void *ctx)
{
    struct jwks_fetcher *source = ctx;
    if (source->is_fetching) {
        alarm_schedule(&source->alarm, now_of(source) + LOGIN_FETCH_PAUSE_MS);
        return;
    }
    source->is_fetching = true;
    source->began_ms = now_of(source);
    thread_pool_submit(source->threads, &source->job);
}

bool jwks_fetcher_open(struct jwks_fetcher *source, char *message, size_t message_len)
{
    source->job = (struct thread_pool_job){.run = fetch, .done = on_fetched};
    source->download.url = source->config->jwks_url;
    source->download.ca_file = source->config->jwks_ca_file;
    alarm_init(&source->alarm, source->threads->loop, on_due, source);
    if (source->download.url[0] == '\0') {
        return true;
    }
    const char *error = download_prepare(&source->download);
    if (error != NULL) {
        snprintf(message, message_len, "sasl.oauthbearer.jwks.endpoint.url: %s", error);
        return false;
    }
    if (strncmp(source->download.url, "http:", 5) == 0) {
        log_event(LOG_LEVEL_WARN,
                  "token_keys_unprotected key=sasl.oauthbearer.jwks.endpoint.url effect=\"anyone "
                  "who can modify this traffic can log in as any user\" hint=\"use https\"");
    }
    alarm_schedule(&source->alarm, now_of(source));
    return true;
}

void jwks_fetcher_stop(struct jwks_fetcher *source)
{
    atomic_store(&source->download.is_cancelled, true);
    alarm_close(&source->alarm);
}

void jwks_fetcher_close(struct jwks_fetcher *source)
{
    jwks_release(source->keys);
    buf_close(&source->download.text);
}

void jwks_fetcher_refresh(struct jwks_fetcher *source)
{
    alarm_schedule(&source->alarm, source->began_ms + LOGIN_FETCH_PAUSE_MS);
}
