/* Sends one read to all nodes of --bootstrap at once, so that silent nodes cost only one timeout.
 */
#ifndef SERVER_CTL_CLIENT_SURVEY_H
#define SERVER_CTL_CLIENT_SURVEY_H

#include <jansson.h>
#include <stdint.h>

#include "server/ctl/client/client.h"

/* Returns an array with each node's response to a GET of [path], in the order of client_node(). An
 * entry is null unless its node has responded with 200 and JSON. Follows no redirect, and prints
 * nothing. The caller frees the array. */
json_t *survey_run(const struct client *client, const char *path, int64_t timeout_ms);

#endif
