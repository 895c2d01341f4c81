/* A decoded request and its context in the coordinator.
 *
 * The server owns the request, its frame and its arena. It keeps them until it has executed the
 * request's EFFECT_RESPONSE, even if the connection closes earlier. */
#ifndef SERVER_CORE_REQUEST_REQUEST_H
#define SERVER_CORE_REQUEST_REQUEST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "rpc/base/arena.h"
#include "rpc/base/span.h"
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

struct request {
    int16_t api_key;
    int16_t api_version;
    const void *body;        /* the decoded struct <api>_request */
    struct span client_id;   /* from the request header; empty if that has none */
    struct span client_host; /* the address with a leading "/", as Kafka shows it */
    uint8_t entropy[16];     /* random bytes, for a member id or a topic's uuid */
    struct arena *arena;     /* for the response and the handler's temporary data */
    bool gone;               /* set by coordinator_disconnected() */
    /* NULL: the node itself. The server holds a reference for the lifetime of the request. */
    struct principal *principal;
    /* The server's completion callback. NULL: the response goes to the connection. */
    void (*responded)(struct request *req, const void *response);

    struct span about;  /* the group that a REQUEST_READ is about; null: none */
    bool is_operator;   /* from the admin API: a leave is a removal */
    bool is_authorized; /* by the server, in place of the permission in handlers.def */
    bool is_sliced;     /* use EFFECT_BUILD_RESPONSE; otherwise responses are built inline */
    bool is_large;      /* even its error response takes long to build */

    /* For the coordinator. request_begin() sets them. */
    const struct request_handler *handler; /* its row in handlers.def */
    struct request *next;
    struct request **link; /* back pointer in its list; NULL: in no list */
    request_fn *resume;    /* what the ready queue does with it (ready_queue.h) */
    int64_t arrived_ms;
    int64_t deadline_ms;            /* R11 (deadlines) */
    uint64_t sequence;              /* order of arrival */
    uint64_t first_proposal;        /* the number of the first proposal after its arrival */
    struct member_session *session; /* the session that delays it; NULL: none */
    uint64_t *keys;                 /* JoinGroup: cached hashes of its protocol names, or NULL */
    struct reservation reserved;    /* state_quota.h */
    int32_t done;                   /* enum heartbeat_step: the completed steps */
    bool is_permitted;              /* the permission in handlers.def is granted */
    int32_t permitted_names;        /* how many of its topic names are authorized so far */
    struct span denial;             /* for the server: the authorization error; null: none */
    bool drops_connection;          /* for the server: close the connection without a response */
    bool skips_long_poll;           /* set by coordinator_end_long_poll() */
    struct range_set *report;       /* cache of consumer_report_of(); NULL: not computed yet */
    struct long_poll *long_poll;    /* of a worker heartbeat; else NULL */
    int32_t moved;                  /* gateway: its groups that have passed the import check */
    int32_t adopted;                /* its groups that wait for no further IMPORT_ADOPT */
    uint8_t *import_results;        /* one per group (import_result.h), or NULL */
    bool has_waited_for_kafka;
    bool is_audited;            /* audit.h logs its changes */
    int32_t throttle_ms;        /* throttle time for the response (rate_quota.h) */
    int32_t attempts;           /* how often records were proposed for it */
    int32_t epoch;              /* the group epoch that its join produced */
    response_builder_fn *build; /* for EFFECT_BUILD_RESPONSE */
    bool has_pin;               /* [build] has called state_pin(), and may be cancelled */
    const void *response;       /* a finished response that awaits sending */
    int16_t error;              /* an error that awaits sending */
    struct yield *yield;        /* set during [build]; NULL: do not yield */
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
