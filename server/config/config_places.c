/* The addresses on which the node listens: for clients, operators, workers and peers. */
#include <errno.h>
#include <netdb.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/config/config_parts.h"

enum { PLACES_MAX = CONFIG_LISTENERS_MAX + 3 };

struct place {
    const char *key;
    const char *name; /* of the listener; else "" */
    const struct endpoint *at;
};

static size_t list_places(const struct config *config, struct place places[PLACES_MAX])
{
    size_t count = 0;
    for (size_t i = 0; i < config->listeners_count; i++) {
        places[count++] =
            (struct place){"listener ", config->listener[i].name, &config->listener[i].at};
    }
    if (config->has_admin) {
        places[count++] = (struct place){"admin.listen", "", &config->admin};
    }
    if (config->has_workers) {
        places[count++] = (struct place){"workers.listen", "", &config->workers};
    }
    if (config->peer_at.port != 0) {
        places[count++] = (struct place){"the port for peers", "", &config->peer_at};
    }
    return count;
}

static bool is_same(const struct endpoint *a, const struct endpoint *b)
{
    return a->port == b->port &&
           (endpoint_is_any(a) || endpoint_is_any(b) || strcmp(a->host, b->host) == 0);
}

void config_places_check(const struct config *config, struct buf *errors)
{
    struct place places[PLACES_MAX];
    size_t count = list_places(config, places);
    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; k < i; k++) {
            if (is_same(places[k].at, places[i].at)) {
                config_error(errors, "%s%s and %s%s have the same address; give one another port",
                             places[k].key, places[k].name, places[i].key, places[i].name);
            }
        }
    }
}

/* Tries the host with any free port, since the node may be running. Returns what is wrong with it,
 * or NULL. */
static const char *try_host(const char *host)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE};
    struct addrinfo *found;
    int failed = getaddrinfo(host, NULL, &hints, &found);
    if (failed != 0) {
        return gai_strerror(failed);
    }
    const char *wrong = NULL;
    int fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || bind(fd, found->ai_addr, found->ai_addrlen) != 0) {
        wrong = strerror(errno);
    }
    if (fd >= 0) {
        close(fd);
    }
    freeaddrinfo(found);
    return wrong;
}

void config_places_try(const struct config *config, struct buf *errors)
{
    struct place places[PLACES_MAX];
    size_t count = list_places(config, places);
    for (size_t i = 0; i < count; i++) {
        const char *wrong = endpoint_is_any(places[i].at) ? NULL : try_host(places[i].at->host);
        if (wrong != NULL) {
            config_error(errors, "%s%s: this machine cannot listen on %s: %s", places[i].key,
                         places[i].name, places[i].at->host, wrong);
        }
    }
}
