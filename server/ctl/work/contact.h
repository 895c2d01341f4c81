/* Finds the group's coordinator by asking the bootstrap nodes in turn, and asks it for the length
 * of a session. Keeps two connections to it, so that a heartbeat never waits for a commit.
 *
 *     LOST -> RESOLVING -> ASKING -> LOCATING -> GREETING -> READY
 *      ^                                                       |
 *      '------------- any failure, contact_lose() -------------'
 *
 * A host name may have several addresses. ASKING and GREETING try each of them before they fail.
 * The owner looks at the state once a turn; there are no callbacks. */
#ifndef CTL_WORK_CONTACT_H
#define CTL_WORK_CONTACT_H

#include <stdint.h>
#include <uv.h>

#include "rpc/api.h"
#include "server/ctl/work/backoff.h"
#include "server/ctl/work/link.h"
#include "server/ctl/work/options.h"

enum contact_state {
    CONTACT_LOST,      /* waits until retry_at_ms */
    CONTACT_RESOLVING, /* resolves a bootstrap node's name */
    CONTACT_ASKING,    /* sends FindCoordinator to that node */
    CONTACT_LOCATING,  /* resolves the coordinator's name */
    CONTACT_GREETING,  /* sends ApiVersions and DescribeConfigs to the coordinator */
    CONTACT_READY,
};

struct contact {
    uv_loop_t *loop;
    const struct options *options;
    enum contact_state state;
    uv_getaddrinfo_t resolver;
    bool is_resolving;
    struct addrinfo *addresses;     /* of the name that was resolved last */
    const struct addrinfo *address; /* the address that is being tried */
    struct link *beats;             /* since ASKING; when READY, for heartbeats */
    struct link *offsets;           /* when READY, for everything else */
    struct link *probe;             /* when ASKING takes long: is this an admin port? */
    int64_t probe_at_ms;
    bool has_wrong_port; /* it is; the contact has ended for good */
    struct address_option coordinator;
    int32_t node_id;
    size_t next_address;
    int64_t retry_at_ms;
    uint64_t losses;      /* rises with each contact_lose(); older requests get no answer */
    struct backoff pause; /* the owner resets it when the coordinator has accepted a heartbeat */
    int64_t session_ms;   /* READY: how long the coordinator waits for a heartbeat */
};

enum { CONTACT_STEP_TIMEOUT_MAX_MS = 2000 };

void contact_init(struct contact *contact, uv_loop_t *loop, const struct options *options);

/* Goes on with the search if that is due. Returns the time when it will be. */
int64_t contact_turn(struct contact *contact, int64_t now_ms);

static inline bool contact_is_ready(const struct contact *contact)
{
    return contact->state == CONTACT_READY;
}

/* Gives up the present contact for [reason], and starts the search again. Requests on its links get
 * no answer. */
void contact_lose(struct contact *contact, const char *reason);

/* Ends the contact for good. If a name is being resolved, the loop waits for that. */
void contact_close(struct contact *contact);

#endif
