/* The nodes that --bootstrap names, and those to which they redirect. */
#ifndef SERVER_CTL_CLIENT_NODES_H
#define SERVER_CTL_CLIENT_NODES_H

#include <curl/curl.h>
#include <jansson.h>
#include <stddef.h>
#include <string.h>

enum { NODES_MAX = 64, NODES_URL_BYTES = 280 };

struct nodes {
    char urls[NODES_MAX][NODES_URL_BYTES]; /* "http://host:port" or "https://host:port" */
    size_t count;
};

/* [list] is [scheme://]host[:port],…, and [port] is for hosts without one. A host without a scheme
 * gets https if there are credentials (credentials.h), so that they are never sent in the clear by
 * mistake. Returns an error message, or NULL. */
const char *nodes_parse(struct nodes *nodes, const char *list, int port);

/* If [response] is a redirect by a Roster node, sets [node] to its target. Credentials follow
 * redirects, so this returns false for a redirect by anything else, such as a proxy, and for one
 * from https to http. */
bool nodes_follow(char node[NODES_URL_BYTES], CURL *curl, const json_t *response);

static inline bool nodes_has_tls(const char *url)
{
    return strncmp(url, "https://", strlen("https://")) == 0;
}

/* The host and port of such a URL. */
static inline const char *nodes_address(const char *url)
{
    return url + strlen(nodes_has_tls(url) ? "https://" : "http://");
}

#endif
