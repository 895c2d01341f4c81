#include "server/auth/jwks_fetcher.h"

#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/base/text_file.h"
#include "server/auth/jwt.h"
#include "server/config/endpoint.h"
#include "server/core/containers/deadline.h"
#include "server/core/containers/hash.h"
#include "server/core/containers/key_hash.h"
#include "server/system/atomic_file.h"
#include "server/system/log/audit_log.h"

enum { RETRY_MS = 10000 };

static int64_t now_of(const struct jwks_fetcher *fetcher)
{
    return (int64_t)uv_now(fetcher->threads->loop);
}

/* The name depends on the URL, so that the keys of a previous provider are never used. */
static void saved_path(const struct config *config, const char *suffix, char path[PATH_MAX])
{
    uint64_t url = hash_end(hash_span(hash_begin(0), span_from_cstr(config->jwks_url)));
    snprintf(path, PATH_MAX, "%s/jwks-%016llx%s", config->data_dir, (unsigned long long)url,
             suffix);
}

static void save(struct jwks_fetcher *fetcher)
{
    char path[PATH_MAX];
    char part[PATH_MAX];
    saved_path(fetcher->config, "", path);
    saved_path(fetcher->config, ".part", part);
    unlink(part); /* a crash may have left it */
    fetcher->save_error = atomic_file_write(path, part, buf_span(&fetcher->download.text));
    if (fetcher->save_error == 0) {
        fetcher->saved_hash = fetcher->fetched->hash;
    } else {
        fetcher->saved_hash = 0;
        unlink(path); /* the old copy may have keys that the provider has withdrawn */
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
    struct jwks *keys = NULL;
    if (download_file(&file, path)) {
        keys = parse(&file);
    }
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
        struct span text = buf_span(&download->text);
        const char *problem = text_file_check(text);
        if (problem != NULL) {
            snprintf(download->why, sizeof download->why, "%.200s: %s", config->jwks_token_file,
                     problem);
            return NULL;
        }
        struct span line = endpoint_trim(text_file_next_line(&text));
        *token = strndup((const char *)line.data, line.len);
        ensure(*token != NULL);
    }

    char *issuer;
    if (config->token_issuer[0] != '\0') {
        issuer = memory_strdup(config->token_issuer);
    } else {
        issuer = jwt_issuer(span_from_cstr(*token));
    }
    if (issuer == NULL) {
        snprintf(download->why, sizeof download->why,
                 "%.200s has no JWT with an issuer; set sasl.oauthbearer.expected.issuer",
                 config->jwks_token_file);
    }
    return issuer;
}

/* Sets [fetched] to the provider's keys or, failing that, perhaps to the saved ones. */
static void fetch_keys(struct jwks_fetcher *fetcher)
{
    struct download *download = &fetcher->download;
    if (download_run(download)) {
        fetcher->fetched = parse(download);
    }
    fetcher->has_failed = fetcher->fetched == NULL;
    if (fetcher->has_failed) {
        /* The saved copy is only for a node that starts while the provider is down. */
        if (fetcher->keys == NULL) {
            fetcher->fetched = load_saved(fetcher->config);
        }
        return;
    }

    bool is_remote = strncmp(download->url, "http", strlen("http")) == 0;
    if (is_remote && fetcher->fetched->hash != fetcher->saved_hash) {
        save(fetcher);
    }
}

/* Runs in a thread. */
static void fetch(struct thread_pool_job *job)
{
    struct jwks_fetcher *fetcher = container_of(job, struct jwks_fetcher, job);
    fetcher->fetched = NULL;
    fetcher->save_error = 0;

    char *token = NULL;
    char *issuer = read_identity(&fetcher->download, fetcher->config, &token);
    fetcher->download.token = token;
    if (issuer != NULL) {
        fetch_keys(fetcher);
    } else {
        fetcher->has_failed = true;
    }
    free(token);
    if (fetcher->fetched == NULL) {
        free(issuer);
        return;
    }

    /* Cached logins depend on the hash, so a new issuer invalidates them like new keys. */
    fetcher->fetched->issuer = issuer;
    fetcher->fetched->hash ^= key_hash(span_from_cstr(issuer));
}

static void log_failure(struct jwks_fetcher *fetcher)
{
    struct log_sentence why;
    fetcher->failures++;
    log_limited(&fetcher->failure_log, LOG_LEVEL_WARN,
                "token_keys_not_loaded key=sasl.oauthbearer.jwks.endpoint.url reason=\"%s\" "
                "effect=\"%s\"",
                log_sentence(&why, span_from_cstr(fetcher->download.why)),
                fetcher->keys != NULL ? "the previous keys remain in use" : "no token is accepted");
}

/* A set without any usable key is taken, too: the provider may have withdrawn them. */
static void take(struct jwks_fetcher *fetcher)
{
    struct jwks *keys = fetcher->fetched;
    struct log_sentence issuer;
    if (fetcher->keys == NULL || fetcher->keys->hash != keys->hash) {
        log_event(keys->count > 0 ? LOG_LEVEL_INFO : LOG_LEVEL_WARN,
                  "token_keys_loaded usable=%zu issuer=\"%s\"", keys->count,
                  log_sentence(&issuer, span_from_cstr(keys->issuer)));
        audit_log_node("token_keys_loaded", "setting", "sasl.oauthbearer.jwks.endpoint.url", NULL);
    }

    jwks_release(fetcher->keys);
    fetcher->keys = keys;
    fetcher->keys_ms = fetcher->has_failed ? 0 : fetcher->began_ms;
    fetcher->arrived(fetcher->ctx);
}

static void on_fetched(struct thread_pool_job *job)
{
    struct jwks_fetcher *fetcher = container_of(job, struct jwks_fetcher, job);
    int64_t pause_ms = fetcher->config->jwks_refresh_ms;
    fetcher->is_fetching = false;
    if (fetcher->fetched != NULL) {
        take(fetcher);
    }
    if (fetcher->save_error != 0) {
        log_limited(&fetcher->failure_log, LOG_LEVEL_WARN,
                    "token_keys_not_saved dir=%s reason=\"%s\"", fetcher->config->data_dir,
                    strerror(fetcher->save_error));
    }
    if (fetcher->has_failed && !atomic_load(&fetcher->download.is_cancelled)) {
        log_failure(fetcher);
        pause_ms = min(pause_ms, RETRY_MS);
    }
    alarm_schedule(&fetcher->alarm, now_of(fetcher) + pause_ms);
}

static void on_due(void *ctx)
{
    struct jwks_fetcher *fetcher = ctx;
    if (fetcher->is_fetching) {
        alarm_schedule(&fetcher->alarm, now_of(fetcher) + LOGIN_FETCH_PAUSE_MS);
        return;
    }
    fetcher->is_fetching = true;
    fetcher->began_ms = now_of(fetcher);
    thread_pool_submit(fetcher->threads, &fetcher->job);
}

bool jwks_fetcher_open(struct jwks_fetcher *fetcher, char *message, size_t message_len)
{
    fetcher->job = (struct thread_pool_job){.run = fetch, .done = on_fetched};
    fetcher->download.url = fetcher->config->jwks_url;
    fetcher->download.ca_file = fetcher->config->jwks_ca_file;
    alarm_init(&fetcher->alarm, fetcher->threads->loop, on_due, fetcher);
    if (fetcher->download.url[0] == '\0') {
        return true;
    }

    const char *error = download_prepare(&fetcher->download);
    if (error != NULL) {
        snprintf(message, message_len, "sasl.oauthbearer.jwks.endpoint.url: %s", error);
        return false;
    }
    if (strncmp(fetcher->download.url, "http:", strlen("http:")) == 0) {
        log_event(LOG_LEVEL_WARN,
                  "token_keys_unprotected key=sasl.oauthbearer.jwks.endpoint.url effect=\"anyone "
                  "who can modify this traffic can log in as any user\" advice=\"use https\"");
    }
    alarm_schedule(&fetcher->alarm, now_of(fetcher));
    return true;
}

void jwks_fetcher_stop(struct jwks_fetcher *fetcher)
{
    atomic_store(&fetcher->download.is_cancelled, true);
    alarm_close(&fetcher->alarm);
}

void jwks_fetcher_close(struct jwks_fetcher *fetcher)
{
    jwks_release(fetcher->keys);
    buf_close(&fetcher->download.text);
}

void jwks_fetcher_refresh(struct jwks_fetcher *fetcher)
{
    alarm_schedule(&fetcher->alarm, fetcher->began_ms + LOGIN_FETCH_PAUSE_MS);
}
