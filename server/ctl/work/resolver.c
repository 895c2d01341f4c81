#include "server/ctl/work/resolver.h"

#include <arpa/inet.h>
#include <curl/curl.h>
#include <jansson.h>
#include <netdb.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "rpc/base/buf.h"
#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/ctl/client/nodes.h"
#include "server/ctl/work/last_good.h"

enum { ADDRESS_BYTES = INET6_ADDRSTRLEN + sizeof "[]" };

/* Shared with its thread, under [mutex]. */
struct lookup {
    char host[NODES_URL_BYTES];
    uv_async_t *wakeup; /* NULL: the lookup was abandoned, and its thread frees it */
    bool has_ended;
    struct buf addresses; /* empty: it has failed */
};

struct resolver_name {
    struct resolver_name *next;
    struct resolver *resolver;
    char host[NODES_URL_BYTES];
    char authority[NODES_URL_BYTES];
    struct lookup *lookup; /* NULL: none runs */
    bool is_current;       /* the last answer is that of the newest lookup */
};

struct resolver {
    uv_async_t wakeup;
    uv_timer_t timer;
    struct resolver_name *names;
    json_t *answers; /* each name's last addresses, by its authority */
    const struct resolver_name *awaited;
    void (*on_wait_end)(void *ctx);
    void *ctx;
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

/* ---- In a lookup's thread ---- */

static void format_address(char address[ADDRESS_BYTES], const char *ip)
{
    bool is_ipv6 = strchr(ip, ':') != NULL;
    snprintf(address, ADDRESS_BYTES, is_ipv6 ? "[%s]" : "%s", ip);
}

static void append_address(struct buf *addresses, const struct addrinfo *entry)
{
    char ip[INET6_ADDRSTRLEN];
    int error =
        getnameinfo(entry->ai_addr, entry->ai_addrlen, ip, sizeof ip, NULL, 0, NI_NUMERICHOST);
    if (error != 0) {
        return;
    }
    ip[strcspn(ip, "%")] = '\0'; /* libcurl would reject the whole list for an IPv6 zone */

    char address[ADDRESS_BYTES];
    format_address(address, ip);
    if (addresses->len > 0) {
        buf_put_u8(addresses, ',');
    }
    buf_append(addresses, address, strlen(address));
}

static void free_lookup(struct lookup *lookup)
{
    buf_close(&lookup->addresses);
    free(lookup);
}

static void *run_lookup(void *ctx)
{
    struct lookup *lookup = ctx;
    struct buf addresses = BUF_EMPTY;
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *found;
    if (getaddrinfo(lookup->host, NULL, &hints, &found) == 0) {
        for (const struct addrinfo *entry = found; entry != NULL; entry = entry->ai_next) {
            append_address(&addresses, entry);
        }
        freeaddrinfo(found);
    }

    pthread_mutex_lock(&mutex);
    lookup->addresses = addresses;
    lookup->has_ended = true;
    if (lookup->wakeup != NULL) {
        uv_async_send(lookup->wakeup);
    } else {
        free_lookup(lookup);
    }
    pthread_mutex_unlock(&mutex);
    return NULL;
}

/* ---- Lookups ---- */

void resolver_start(struct resolver_name *name)
{
    if (name->lookup != NULL) {
        return;
    }
    struct lookup *lookup = memory_new(sizeof *lookup);
    memcpy(lookup->host, name->host, sizeof lookup->host);
    lookup->wakeup = &name->resolver->wakeup;
    name->lookup = lookup;
    name->is_current = false;

    pthread_t thread;
    if (pthread_create(&thread, NULL, run_lookup, lookup) == 0) {
        pthread_detach(thread);
    } else {
        /* The commands may have used up the limit on processes. That is a failed lookup. */
        lookup->has_ended = true;
        uv_async_send(lookup->wakeup);
    }
}

static void store_answer(struct resolver_name *name, struct span addresses)
{
    json_t *answers = name->resolver->answers;
    json_object_set_new(answers, name->authority,
                        json_stringn((const char *)addresses.data, addresses.len));
    name->is_current = true;

    char *text = json_dumps(answers, JSON_COMPACT);
    ensure(text != NULL);
    last_good_set(LAST_GOOD_ADDRESSES, span_from_cstr(text));
    free(text);
}

static void collect_lookup(struct resolver_name *name)
{
    struct lookup *lookup = name->lookup;
    pthread_mutex_lock(&mutex);
    bool has_ended = lookup->has_ended;
    pthread_mutex_unlock(&mutex);
    if (!has_ended) {
        return;
    }
    if (lookup->addresses.len > 0) {
        store_answer(name, buf_span(&lookup->addresses));
    }
    free_lookup(lookup);
    name->lookup = NULL;
}

static void abandon_lookup(struct lookup *lookup)
{
    pthread_mutex_lock(&mutex);
    if (lookup->has_ended) {
        free_lookup(lookup);
    } else {
        lookup->wakeup = NULL;
    }
    pthread_mutex_unlock(&mutex);
}

/* ---- Waiting ---- */

void resolver_cancel_wait(struct resolver *resolver)
{
    resolver->awaited = NULL;
    uv_timer_stop(&resolver->timer);
}

static void end_wait(struct resolver *resolver)
{
    resolver_cancel_wait(resolver);
    resolver->on_wait_end(resolver->ctx);
}

static void on_timeout(uv_timer_t *timer)
{
    end_wait(timer->data);
}

static void on_wakeup(uv_async_t *wakeup)
{
    struct resolver *resolver = wakeup->data;
    for (struct resolver_name *name = resolver->names; name != NULL; name = name->next) {
        if (name->lookup != NULL) {
            collect_lookup(name);
        }
    }
    if (resolver->awaited != NULL && resolver->awaited->lookup == NULL) {
        end_wait(resolver);
    }
}

void resolver_await(struct resolver_name *name, uint64_t timeout_ms)
{
    struct resolver *resolver = name->resolver;
    resolver_start(name);
    resolver->awaited = name;
    if (timeout_ms != RESOLVER_NO_TIMEOUT) {
        uv_update_time(resolver->timer.loop);
        uv_timer_start(&resolver->timer, on_timeout, timeout_ms, 0);
    }
}

/* ---- Names ---- */

static void parse_host(char host[NODES_URL_BYTES], const char *url)
{
    char *part;
    CURLU *parsed = curl_url();
    ensure(parsed != NULL);
    ensure(curl_url_set(parsed, CURLUPART_URL, url, 0) == CURLUE_OK); /* nodes.c has checked it */
    ensure(curl_url_get(parsed, CURLUPART_HOST, &part, 0) == CURLUE_OK);
    snprintf(host, NODES_URL_BYTES, "%s", part);
    curl_free(part);
    curl_url_cleanup(parsed);
}

static bool needs_lookup(const char *host)
{
    struct in_addr ipv4;
    bool is_address = host[0] == '[' || inet_pton(AF_INET, host, &ipv4) == 1;
    /* libcurl knows localhost and the names below it by itself (RFC 6761). */
    const char *last_dot = strrchr(host, '.');
    const char *last_label = last_dot == NULL ? host : last_dot + 1;
    return !is_address && strcasecmp(last_label, "localhost") != 0;
}

struct resolver_name *resolver_find(struct resolver *resolver, const char *url)
{
    for (struct resolver_name *name = resolver->names; name != NULL; name = name->next) {
        if (strcmp(name->authority, nodes_address(url)) == 0) {
            return name;
        }
    }
    char host[NODES_URL_BYTES] = "";
    parse_host(host, url);
    if (!needs_lookup(host)) {
        return NULL;
    }

    struct resolver_name *name = memory_new(sizeof *name);
    name->resolver = resolver;
    memcpy(name->host, host, sizeof name->host);
    snprintf(name->authority, sizeof name->authority, "%s", nodes_address(url));
    name->next = resolver->names;
    resolver->names = name;
    return name;
}

const char *resolver_authority(const struct resolver_name *name)
{
    return name->authority;
}

const char *resolver_addresses(const struct resolver_name *name)
{
    return json_string_value(json_object_get(name->resolver->answers, name->authority));
}

bool resolver_is_current(const struct resolver_name *name)
{
    return name->is_current;
}

bool resolver_confirms(const struct resolver_name *name, const char *ip)
{
    if (!name->is_current) {
        return false;
    }
    char wanted[ADDRESS_BYTES];
    format_address(wanted, ip);
    for (const char *at = resolver_addresses(name); *at != '\0'; at += strspn(at, ",")) {
        size_t len = strcspn(at, ",");
        if (len == strlen(wanted) && memcmp(at, wanted, len) == 0) {
            return true;
        }
        at += len;
    }
    return false;
}

/* ---- The resolver ---- */

struct resolver *resolver_new(uv_loop_t *loop, void (*on_wait_end)(void *ctx), void *ctx)
{
    struct resolver *resolver = memory_new(sizeof *resolver);
    resolver->on_wait_end = on_wait_end;
    resolver->ctx = ctx;
    ensure(uv_async_init(loop, &resolver->wakeup, on_wakeup) == 0);
    uv_timer_init(loop, &resolver->timer);
    resolver->wakeup.data = resolver;
    resolver->timer.data = resolver;

    /* The watchdog begins with the worker's answers. */
    struct span kept = last_good_get(LAST_GOOD_ADDRESSES);
    resolver->answers = json_loadb((const char *)kept.data, kept.len, 0, NULL);
    if (resolver->answers == NULL) {
        resolver->answers = json_object();
    }
    return resolver;
}

static void on_timer_closed(uv_handle_t *timer)
{
    free(timer->data);
}

static void on_wakeup_closed(uv_handle_t *wakeup)
{
    struct resolver *resolver = wakeup->data;
    uv_close((uv_handle_t *)&resolver->timer, on_timer_closed);
}

void resolver_free(struct resolver *resolver)
{
    resolver_cancel_wait(resolver);
    while (resolver->names != NULL) {
        struct resolver_name *name = resolver->names;
        resolver->names = name->next;
        if (name->lookup != NULL) {
            abandon_lookup(name->lookup);
        }
        free(name);
    }
    json_decref(resolver->answers);
    uv_close((uv_handle_t *)&resolver->wakeup, on_wakeup_closed);
}
