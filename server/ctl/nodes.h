/* The nodes that --bootstrap names. */
#ifndef SERVER_CTL_NODES_H
#define SERVER_CTL_NODES_H

#include <stddef.h>

enum { NODES_MAX = 64, NODES_URL_BYTES = 272 };

struct nodes {
    char urls[NODES_MAX][NODES_URL_BYTES]; /* "http://host:port" */
    size_t count;
};

/* [list] is host[:port],…, and [port] is for hosts without one. Returns what is wrong, or NULL. */
const char *nodes_parse(struct nodes *nodes, const char *list, int port);

/* The host and port of such a URL. */
static inline const char *nodes_address(const char *url)
{
    return url + sizeof "http://" - 1;
}

#endif
