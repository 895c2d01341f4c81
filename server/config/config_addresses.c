/* The addresses on which the node listens: for clients, operators, workers and peers. */
#include <errno.h>
#include <netdb.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/config/config_check.h"

/* A port and a gateway range for each listener, and the admin, workers' and peer ports. */
enum { ADDRESSES_MAX = 2 * CONFIG_LISTENERS_MAX + 3 };

struct bind_address {
    const char *key;
    const char *name; /* of the listener; else "" */
    const struct endpoint *at;
    const struct config_ports *range; /* in place of at->port; NULL: there is only that port */
};

static size_t list_addresses(const struct config *config,
                             struct bind_address addresses[ADDRESSES_MAX])
{
    size_t count = 0;
    for (size_t i = 0; i < config->listeners_count; i++) {
        addresses[count++] =
            (struct bind_address){"listener ", config->bound[i].name, &config->bound[i].at, NULL};
        if (config->gateway.ports[i].count > 0) {
            addresses[count++] =
                (struct bind_address){"gateway.ports of ", config->bound[i].name,
                                      &config->bound[i].at, &config->gateway.ports[i]};
        }
    }
    if (config->has_admin) {
        addresses[count++] = (struct bind_address){"admin.listen", "", &config->admin, NULL};
    }
    if (config->has_workers) {
        addresses[count++] = (struct bind_address){"workers.listen", "", &config->workers, NULL};
    }
    if (config->peer_at.port != 0) {
        addresses[count++] = (struct bind_address){"the peer port", "", &config->peer_at, NULL};
    }
    return count;
}

static int first_port(const struct bind_address *bind_address)
{
    return bind_address->range != NULL ? bind_address->range->first : bind_address->at->port;
}

static int last_port(const struct bind_address *bind_address)
{
    int count = bind_address->range != NULL ? bind_address->range->count : 1;
    return first_port(bind_address) + count - 1;
}

static bool overlap(const struct bind_address *a, const struct bind_address *b)
{
    bool share_port = first_port(a) <= last_port(b) && first_port(b) <= last_port(a);
    bool has_wildcard = endpoint_is_any(a->at) || endpoint_is_any(b->at);
    bool share_host = has_wildcard || strcmp(a->at->host, b->at->host) == 0;
    return share_port && share_host;
}

void config_addresses_check(const struct config *config, struct buf *errors)
{
    struct bind_address addresses[ADDRESSES_MAX];
    size_t count = list_addresses(config, addresses);
    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; k < i; k++) {
            if (overlap(&addresses[k], &addresses[i])) {
                config_error(errors, "%s%s and %s%s have the same address; change one of the ports",
                             addresses[k].key, addresses[k].name, addresses[i].key,
                             addresses[i].name);
            }
        }
    }
}

/* Binds an ephemeral port, since the node may be running. Returns an error message or NULL. */
static const char *try_host(const char *host)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE};
    struct addrinfo *found;
    int failed = getaddrinfo(host, NULL, &hints, &found);
    if (failed != 0) {
        return gai_strerror(failed);
    }

    const char *problem = NULL;
    int fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        problem = strerror(errno);
    } else {
        if (bind(fd, found->ai_addr, found->ai_addrlen) != 0) {
            problem = strerror(errno);
        }
        close(fd);
    }
    freeaddrinfo(found);
    return problem;
}

void config_addresses_probe(const struct config *config, struct buf *errors)
{
    struct bind_address addresses[ADDRESSES_MAX];
    size_t count = list_addresses(config, addresses);
    for (size_t i = 0; i < count; i++) {
        /* A range has the host of its listener, and every machine has the wildcard address. */
        if (addresses[i].range != NULL || endpoint_is_any(addresses[i].at)) {
            continue;
        }
        const char *problem = try_host(addresses[i].at->host);
        if (problem != NULL) {
            config_error(errors, "%s%s: this machine cannot listen on %s: %s", addresses[i].key,
                         addresses[i].name, addresses[i].at->host, problem);
        }
    }
}
