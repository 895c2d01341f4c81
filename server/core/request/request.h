/* A decoded request and its context in the coordinator.
 *
 * The server owns the request, its frame and its arena. It keeps them until it has executed the
 * request's EFFECT_RESPONSE, even if the connection closes earlier. */
#ifndef SERVER_CORE_REQUEST_REQUEST_H
#define SERVER_CORE_REQUEST_REQUEST_H

#include <stddef.h>
#include <stdint.h>

#include "rpc/base/arena.h"
#include "rpc/base/span.h"
#include "rpc/kafka/client_info.h"
#include "server/core/containers/fair_share.h"
#include "server/core/request/principal.h"
#include "server/core/request/reservation.h"

struct request_handler;
struct coordinator;
struct member_session;

struct request;

/* Builds a response, and changes nothing but counters. It may yield (req->yield), so it must copy
 * whatever it takes from the state. */
typedef const void *response_builder_fn(struct coordinator *c, struct request *req);

typedef void request_fn(struct coordinator *c, struct request *req);

/* Authorization (authorize.h). A request that is dispatched again keeps what it was granted. */
struct request_auth {
    bool is_permitted;       /* the permission in handlers.def is granted */
    int32_t permitted_names; /* how many of its topic names are authorized so far */
    struct span denial;      /* for the server: the authorization error; null: none */
};

/* A response that is built or sent later (response.h, ready_queue.h). */
struct request_deferred {
    response_builder_fn *build; /* for EFFECT_BUILD_RESPONSE */
    const void *response;       /* a response that awaits sending */
    int16_t error;              /* an error that awaits sending */
    bool is_preparation;        /* [build] is a step of the handler: response_prepare() */
    bool has_pin;               /* [build] has called state_pin(), and may be cancelled */
};

/* For the handlers of a request that joins a group. */
struct request_join {
    uint64_t *protocol_hashes; /* JoinGroup: of its protocol names; NULL: not computed yet */
    int32_t epoch;             /* consumer groups: the group epoch that the join produced */
    bool has_checked_claim;    /* group_claim.h */
};

/* For the heartbeats of consumers and workers (group/consumer/member/). */
struct request_heartbeat {
    int32_t other_steps;         /* the records of other workers that follow its own in the batch */
    struct range_set *report;    /* cache of consumer_report_of(); NULL: not computed yet */
    struct long_poll *long_poll; /* of a worker heartbeat; else NULL */
    bool skips_long_poll;        /* see coordinator_end_long_poll() */
};

/* For the gateway's import check (gateway/import_check.h), which takes the groups of a request in
 * order, and may wait for Kafka at each. */
struct request_import {
    int32_t checked_groups; /* how many have passed the check; the index of the current one */
    int32_t adopted_groups; /* how many wait for no further IMPORT_ADOPT */
    uint8_t *results;       /* one per group (import_result.h), or NULL */
    bool has_waited;        /* the request has waited for Kafka */
};

/* The server zeroes a request, and fills in the first two sections. */
struct request {
    /* What was sent, and by whom. */
    int16_t api_key;
    int16_t api_version;
    const void *body;            /* the decoded struct <api>_request */
    struct span about;           /* the group that a REQUEST_READ is about; null: none */
    struct span client_id;       /* from the request header; empty if that has none */
    struct span client_host;     /* the address with a leading "/", as Kafka shows it */
    struct principal *principal; /* the server holds a reference; NULL: the node itself */
    enum client_library library;

    /* How to serve it. */
    struct arena *arena; /* for the response and the handler's temporary data */
    uint8_t entropy[16]; /* random bytes, for a member id or a topic's uuid */
    bool is_operator;    /* from the admin API: a leave is a removal */
    bool ends_lease;     /* LeaveGroup: the operator knows that the member no longer runs */
    bool leaves_topics;  /* OffsetDelete: the group also forgets its start there: R34 (start) */
    bool is_authorized;  /* by the server, in place of the permission in handlers.def */
    bool is_sliced;      /* use EFFECT_BUILD_RESPONSE; otherwise responses are built inline */
    bool is_large;       /* even its error response takes long to build */
    /* The server's completion callback. NULL: the response goes to the connection. */
    void (*responded)(struct request *req, const void *response);

    /* Its arrival, as recorded by request_begin(). */
    const struct request_handler *handler; /* its row in handlers.def */
    int64_t arrived_ms;
    uint64_t sequence;       /* order of arrival */
    uint64_t first_proposal; /* the number of the first proposal after its arrival */

    /* Where it waits while it is delayed. */
    struct request *next;
    struct request **link;          /* back pointer in its list; NULL: in no list */
    struct member_session *session; /* the session that delays it; NULL: none */
    request_fn *resume;             /* what the ready queue does with it (ready_queue.h) */
    int64_t deadline_ms;            /* R11 (deadlines) */
    struct fair_share_holder share; /* its place in a queue that all accounts share */

    /* For any handler, which starts from the top again after each delay. */
    int32_t done;                /* its progress, such as the bits of enum heartbeat_step */
    int32_t attempts;            /* how often records were proposed for it */
    struct reservation reserved; /* state_quota.h */
    struct yield *yield;         /* set while a response_builder_fn runs; NULL: do not yield */
    bool gone;                   /* set by coordinator_disconnected() */

    /* Results besides the response. */
    bool drops_connection; /* the server closes the connection without a response */
    bool is_audited;       /* change_set.h logs its changes */
    int32_t throttle_ms;   /* throttle time for the response (rate_quota.h) */

    /* The data of single modules. */
    struct request_auth auth;
    struct request_deferred deferred;
    struct request_join join;
    struct request_heartbeat heartbeat;
    struct request_import import;
    struct shard_sync *sync; /* topics/shard_sync.c; NULL: its list is not planned yet */
};

/* ---- For the coordinator ---- */

typedef void *request_error_fn(struct request *req, int16_t error);

/* A row of the handler table. handlers.def explains the columns. */
enum request_target {
    SENT_TO_COORDINATOR,
    SENT_TO_CONTROLLER,
    SENT_TO_EVERY_NODE,
    SENT_TO_ANY_NODE
};
struct request_permission {
    bool is_checked_by_handler;
    enum acl_operation operation;
    enum acl_resource resource;
    size_t name_at; /* offset of the topic or group name in the request body */
};
struct request_handler {
    request_fn *handle;
    request_fn *guarded; /* the row's handler, if [handle] is import_check_handle() */
    request_error_fn *error;
    enum request_target target;
    int16_t loading;
    int16_t timeout;
    bool reads_without_entry; /* its barrier is a ROUND */
    struct request_permission permission;
};

/* Initializes the coordinator's fields of a new request. */
void request_begin(struct coordinator *c,
                   struct request *req,
                   const struct request_handler *handler);
/* Releases the request's pin on the state, if any. */
void request_unpin(struct coordinator *c, struct request *req);

/* Dispatches a request, on arrival and again after each delay. A LEADING node authorizes it and
 * runs its handler, a LOADING node delays it, and a FOLLOWING node redirects it. */
request_fn request_dispatch;

/* Fails the request that is being handled with [error]. A fencing error goes through the read
 * barrier first (read_barrier.h). Handlers use this instead of response_send_error(). */
void request_reject(struct coordinator *c, struct request *req, int16_t error);

/* An intrusive FIFO list. A request is in at most one list. */
struct request_list {
    struct request *first;
    struct request **last;
    size_t count;
};
void request_list_init(struct request_list *list);
void request_list_push(struct request_list *list, struct request *req);
/* NULL: the list is empty. */
struct request *request_list_pop(struct request_list *list);
void request_list_remove(struct request_list *list, struct request *req);
/* Moves all requests of [from] to the end of [list], in constant time. */
void request_list_move(struct request_list *list, struct request_list *from);

#endif
