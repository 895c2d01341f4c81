/* One attempt of a request: an HTTP exchange with one node, and with those to which it redirects.
 * This header is private to the files that implement client.h. */
#ifndef SERVER_CTL_CLIENT_ATTEMPT_H
#define SERVER_CTL_CLIENT_ATTEMPT_H

#include <curl/curl.h>

#include "rpc/base/buf.h"
#include "server/ctl/client/addresses.h"
#include "server/ctl/client/client.h"

enum {
    ATTEMPT_MS = 2000,            /* timeout of a read in the first round */
    ATTEMPT_MESSAGE_BYTES = 8192, /* a rejected move may end with a long command */
};

/* The HTTP statuses that the client tells apart. */
enum {
    STATUS_OK = 200,
    STATUS_ACCEPTED = 202,
    STATUS_TEMPORARY_REDIRECT = 307,
    STATUS_BAD_REQUEST = 400,
    STATUS_NOT_FOUND = 404,
    STATUS_METHOD_NOT_ALLOWED = 405,
    STATUS_BAD_GATEWAY = 502,
    STATUS_UNAVAILABLE = 503,
    STATUS_GATEWAY_TIMEOUT = 504,
};

struct client {
    CURL *curl;
    struct addresses addresses;
    struct nodes nodes;
    size_t at;                      /* the node that responded last */
    char endpoint[NODES_URL_BYTES]; /* the last attempt's node, after redirects */
    const char *added;              /* by client_add_last_node() */
    int64_t timeout_ms;
    int64_t probed_ms; /* what client_probe() has used of the next request's time */
    bool was_probe_rejected;
    struct buf response;
    size_t response_bytes_max;
    bool is_too_long;
    bool reconnects;       /* after a failed attempt, so that a load balancer picks another node */
    bool has_timed_out;    /* a node of this round has not responded in time */
    bool may_await_login;  /* a node has taken a login of this request, but not responded in time */
    size_t tls_failures;   /* attempts of this round that have failed in TLS */
    bool has_changed;      /* a change was made */
    bool has_response;     /* the message comes from a node */
    bool has_lost_write;   /* an attempt of this request may have made its change */
    bool has_reached_node; /* any node has responded since client_reset_probes() */
    char message[ATTEMPT_MESSAGE_BYTES];  /* why the request has not succeeded yet */
    char reported[ATTEMPT_MESSAGE_BYTES]; /* the last one that client_probe_at() has printed */
    char code[CLIENT_CODE_BYTES];         /* the admin API's name for that error */
    curl_off_t shown_percent;             /* of a transfer; -1: no progress is shown */
    char error[CURL_ERROR_SIZE];
};

struct client_request {
    const char *method;
    const char *path;
    const char *body;          /* NULL: none */
    bool is_change;            /* a write that is sent only once */
    bool is_idempotent_change; /* a write that is retried like a read */
    bool is_transfer;
    struct span file; /* to send; null: none */
    bool is_pinned;   /* only the node client->at is queried */
    int64_t wait_ms;  /* how long a healthy node may delay its response */
};

enum attempt_outcome {
    ATTEMPT_DONE,
    ATTEMPT_REJECTED,     /* a retry would not help */
    ATTEMPT_TRY_NEXT,     /* another node, or a later attempt, may succeed */
    ATTEMPT_LOST,         /* the outcome is unknown */
    ATTEMPT_KAFKA_PORT,   /* the address is not an admin port, but one for Kafka clients */
    ATTEMPT_WORKERS_PORT, /* or one for workers */
    ATTEMPT_REDIRECTED,   /* only inside attempt_run() */
    ATTEMPT_TLS_FAILED,   /* with every node; only from retry_run() */
};

/* Sends [request] to the URL [node], and prints no error. Leaves the body in client->response, and
 * the reason for a failure in client->message. */
enum attempt_outcome attempt_run(struct client *client,
                                 const struct client_request *request,
                                 const char *node,
                                 int64_t max_ms);

/* How long --timeout lets a request take that begins now. Only a read may begin after it. */
int64_t attempt_allowed_ms(const struct client_request *request);

/* The HTTP status of the last attempt; 0: it had no response. */
long attempt_status(const struct client *client);
/* Its body, which the caller frees. NULL: it has failed, or the body is not JSON. */
json_t *attempt_json(const struct client *client, enum attempt_outcome outcome);

/* Returns when all transfers of [multi] have ended. [timeout_ms] is the one that they have. */
void attempt_await_all(CURLM *multi, int timeout_ms);

#endif
