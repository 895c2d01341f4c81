#include "server/auth/jwks_fetcher.h"

#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#include "rpc/base/minmax.h"
#include "server/auth/jwt.h"
#include "server/core/containers/deadline.h"
#include "server/core/containers/hash.h"
#include "server/core/containers/key_hash.h"
#include "server/system/atomic_file.h"
#include "server/system/log/audit_log.h"

enum { RETRY_MS = 10000 };

static int64_t now_of(const struct jwks_fetcher *source)
{
    return (int64_t)uv_now(source->threads->loop);
}

/* The name depends on the URL, so that the keys of a previous provider are never used. */
static void saved_path(const struct config *config, const char *suffix, char path[PATH_MAX])
{
    uint64_t url = hash_end(hash_span(hash_begin(0), span_from_cstr(config->jwks_url)));
    snprintf(path, PATH_MAX, "%s/jwks-%016llx%s", config->data_dir, (unsigned long long)url,
             suffix);
}

static void save(struct jwks_fetcher *source)
{
    char path[PATH_MAX];
    char part[PATH_MAX];
    saved_path(source->config, "", path);
    saved_path(source->config, ".part", part);
    unlink(part); /* a crash may have left it */
    source->save_error = atomic_file_write(path, part, buf_span(&source->download.text));
    source->saved_hash = source->save_error == 0 ? source->fetched->hash : 0;
    if (source->save_error != 0) {
        unlink(path); /* it may have withdrawn keys */
    }
}

static struct jwks *parse(struct download *download)
{
    const char *why = NULL;
    struct jwks *keys = jwks_new(buf_span(&download->text), &why);
    if (keys == NULL) {
        snprintf(download->why, sizeof download->why, "%s", why);
    }
    return keys;
}

static struct jwks *load_saved(const struct config *config)
{
    char path[PATH_MAX];
    struct download file = {0};
    saved_path(config, "", path);
    struct jwks *keys = download_file(&file, path) ? parse(&file) : NULL;
    buf_close(&file.text);
    return keys;
}

/* Reads the node's own token, if it has one. Returns the expected issuer, or NULL after a failure.
 * The caller frees both. */
static char *read_identity(struct download *download, const struct config *config, char **token)
{
    if (config->jwks_token_file[0] != '\0') {
        if (!download_file(download, config->jwks_token_file)) {
            return NULL;
        }
        buf_put_u8(&download->text, '\0');
        const char *text = (const char *)download->text.data;
        *token = strndup(text, strcspn(text, "\r\n"));
    }
    char *issuer = config->token_issuer[0] != '\0' ? strdup(config->token_issuer)
                                                   : jwt_issuer(span_from_cstr(*token));
    if (issuer == NULL) {
        snprintf(download->why, sizeof download->why,
                 "%.200s has no JWT with an issuer; set sasl.oauthbearer.expected.issuer",
                 config->jwks_token_file);
    }
    return issuer;
}

static void fetch(struct thread_pool_job *job)
{
    struct jwks_fetcher *source = container_of(job, struct jwks_fetcher, job);
    struct download *download = &source->download;
    bool is_remote = strncmp(download->url, "http", 4) == 0;
    char *token = NULL;
    char *issuer = read_identity(download, source->config, &token);
    download->token = token;
    source->fetched = issuer != NULL && download_run(download) ? parse(download) : NULL;
    source->has_failed = source->fetched == NULL;
    source->save_error = 0;
    free(token);
    if (source->has_failed && issuer != NULL && source->keys == NULL) {
        source->fetched = load_saved(source->config);
    } else if (!source->has_failed && is_remote && source->fetched->hash != source->saved_hash) {
        save(source);
    }
    if (source->fetched == NULL) {
        free(issuer);
        return;
    }
    source->fetched->issuer = issuer;
    source->fetched->hash ^= key_hash(span_from_cstr(issuer));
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
    struct log_sentence issuer;
    if (source->keys == NULL || source->keys->hash != keys->hash) {
        log_event(keys->count > 0 ? LOG_LEVEL_INFO : LOG_LEVEL_WARN,
                  "token_keys_loaded usable=%zu issuer=\"%s\"", keys->count,
                  log_sentence(&issuer, span_from_cstr(keys->issuer)));
        audit_log_node("token_keys_loaded", "setting", "sasl.oauthbearer.jwks.endpoint.url", NULL);
    }
    jwks_release(source->keys);
    source->keys = keys;
    source->keys_ms = source->has_failed ? 0 : source->began_ms;
    source->arrived(source->ctx);
}

static void on_fetched(struct thread_pool_job *job)
{
    struct jwks_fetcher *source = container_of(job, struct jwks_fetcher, job);
    int64_t pause_ms = source->config->jwks_refresh_ms;
    source->is_fetching = false;
    if (source->fetched != NULL) {
        take(source);
    }
    if (source->save_error != 0) {
        log_limited(&source->failure_log, LOG_LEVEL_WARN,
                    "token_keys_not_saved dir=%s reason=\"%s\"", source->config->data_dir,
                    strerror(source->save_error));
    }
    if (source->has_failed && !atomic_load(&source->download.is_cancelled)) {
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
