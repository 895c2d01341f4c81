#include "server/http/auth/host.h"

#include <arpa/inet.h>
#include <string.h>
#include <strings.h>

#include "server/config/config.h"

/* Nobody can register a name below these. Kubernetes has its services in svc and cluster.local. */
static const char private_names[] = "*.localhost,*.local,*.internal,*.svc,*.home.arpa";

/* A pattern is a name, or a star and the end of a name. */
static bool matches(struct span pattern, const char *name)
{
    size_t len = strlen(name);
    if (pattern.len > 0 && pattern.data[0] == '*' && pattern.len - 1 <= len) {
        pattern = span_of(pattern.data + 1, pattern.len - 1);
        name += len - pattern.len;
        len = pattern.len;
    }
    return pattern.len == len && strncasecmp((const char *)pattern.data, name, len) == 0;
}

static bool is_listed(const char *patterns, const char *name)
{
    struct span list = span_from_cstr(patterns);
    for (struct span pattern; endpoint_next_item(&list, &pattern);) {
        if (matches(pattern, name)) {
            return true;
        }
    }
    return false;
}

static bool is_advertised(const struct config *config, const char *name)
{
    bool is = strcasecmp(name, config->workers_redirect.host) == 0 ||
              strcasecmp(name, config->admin_redirect.host) == 0 ||
              strcasecmp(name, config->workers.host) == 0 ||
              strcasecmp(name, config->admin.host) == 0;
    for (size_t i = 0; !is && i < config->listeners_count; i++) {
        is = strcasecmp(name, config->advertised[i].at.host) == 0;
    }
    for (size_t i = 0; !is && i < config->peers_count; i++) {
        is = strcasecmp(name, config->peers[i].at.host) == 0;
    }
    return is;
}

bool host_is_allowed(const struct config *config, const char *header)
{
    char name[sizeof config->admin.host];
    struct in_addr address;
    size_t len = strcspn(header, ":");
    if (header[0] == '[') { /* a browser sends this only for an address of IPv6 */
        return true;
    }
    len -= len > 0 && header[len - 1] == '.';
    if (len >= sizeof name) {
        return false;
    }
    memcpy(name, header, len);
    name[len] = '\0';
    return strchr(name, '.') == NULL || inet_pton(AF_INET, name, &address) == 1 ||
           is_advertised(config, name) || is_listed(private_names, name) ||
           is_listed(config->http_allowed_hosts, name);
}
