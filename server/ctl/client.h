/* Asks the admin ports of the nodes in --bootstrap, until one answers.
 *
 * The client follows redirections. If a node cannot be reached, hangs, or knows of no leader, the
 * client asks the others, again and again, until --timeout. It sends a change only once, to a node
 * that has just answered as the leader. If that node does not answer, the change may have
 * happened. */
#ifndef SERVER_CTL_CLIENT_H
#define SERVER_CTL_CLIENT_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "rpc/span.h"
#include "server/ctl/ctl.h"
#include "server/ctl/nodes.h"

enum {
    CLIENT_PORT = 9094,
    CLIENT_TIMEOUT_S = 15,
    CLIENT_GLANCES_MS = 7000, /* longer than a node needs to notice that another is silent */
};

/* [nodes]: as for nodes_parse(). Returns NULL if that is wrong; [*wrong] then says why. */
struct client *client_new(const char *nodes, int64_t timeout_s, const char **wrong);
void client_free(struct client *client);

/* Makes one request, with [body] if that is not NULL. With CTL_OK, [*answer] is the JSON that
 * came, or NULL if there was none; the caller frees it. Otherwise the reason has been printed to
 * stderr. A POST whose body says "dry_run", or that asks for a plan, is no change. */
enum ctl_status client_ask(struct client *client,
                           const char *method,
                           const char *path,
                           const json_t *body,
                           json_t **answer);

/* POSTs a change that may be repeated, again and again, until the answer says "is_done". Otherwise
 * like client_ask(). CTL_UNKNOWN: the time is up, and the change is not complete. */
enum ctl_status client_pursue(struct client *client,
                              const char *path,
                              const json_t *body,
                              json_t **answer);

/* Asks the one node at [host] and [port], once, and prints nothing. Returns its answer, or NULL. */
json_t *client_visit(struct client *client, const char *host, int port, const char *path);

/* Asks each node only once, and prints nothing. Returns the first answer, or NULL. The time counts
 * towards the --timeout of the next client_ask(). */
json_t *client_glance(struct client *client, const char *path);
/* Pauses before another glance. Returns false at once if a glance was refused, or if the glances
 * have used half of the --timeout or CLIENT_GLANCES_MS. */
bool client_pause(struct client *client);

/* The host:port of a node of --bootstrap, counted from 0; NULL: there are no more. */
const char *client_node(const struct client *client, size_t node);
/* Asks that node once. Returns its answer, or NULL. It prints only why a node that runs refuses or
 * is not trusted, unless it has just said the same. */
json_t *client_glance_at(struct client *client, size_t node, const char *path);

#define CLIENT_ANY_NODE SIZE_MAX

/* Gets a file, or puts [*file] if that is not null. A transfer may take any time, but not stand
 * still for --timeout. Errors are as in client_ask(). [*file] is then the answer, until the next
 * request. */
enum ctl_status client_transfer(struct client *client,
                                size_t node,
                                const char *path,
                                struct span *file);

/* Whether a change has been made. A later error does not undo it. */
bool client_has_changed(const struct client *client);

/* Gets all pages of a list. [*answer] is the first page, and its member [items] has the items of
 * all pages. [path] may have a query. */
enum ctl_status client_pages(struct client *client,
                             const char *path,
                             const char *items,
                             json_t **answer);

/* Returns [before], [segment] with percent-encoding, and [after]. The caller frees the text. */
char *client_path(const char *before, const char *segment, const char *after);

#endif
