/* Effects are the coordinator's output, like Ready in etcd's Raft library. The driver executes them
 * in order after each input. They are queued rather than called back, so inputs never nest. */
#ifndef SERVER_CORE_REQUEST_EFFECT_H
#define SERVER_CORE_REQUEST_EFFECT_H

#include <stdint.h>

#include "rpc/base/arena.h"
#include "rpc/base/buf.h"
#include "rpc/base/span.h"
#include "server/core/request/audit_event.h"
#include "server/core/request/request.h"

enum effect_kind {
    EFFECT_RESPONSE, /* Send [response]. The coordinator no longer references [req]. */
    /* Call coordinator_build_response(), then coordinator_response_built(). */
    EFFECT_BUILD_RESPONSE,
    EFFECT_PROPOSE, /* Propose [records]; else coordinator_proposal_rejected(). */
    EFFECT_COMPUTE, /* Run [job] in any thread, then call coordinator_computed(). */
    EFFECT_AUDIT,   /* Write [event] to the audit log. */
    EFFECT_LOG      /* Write [line] to the log. */
};

enum effect_level { EFFECT_DEBUG, EFFECT_INFO, EFFECT_WARN, EFFECT_ERROR };

struct effect {
    enum effect_kind kind;
    struct effect *next;
    /* EFFECT_RESPONSE, EFFECT_BUILD_RESPONSE */
    struct request *req;
    const void *response; /* struct <api>_response in the request's arena */
    /* EFFECT_PROPOSE */
    uint64_t number;
    struct span records; /* valid until effects_reset() */
    int32_t linger_ms;   /* how long it may wait for later proposals to share its log entry */
    bool is_read;        /* it is empty, and coordinator_confirmed() may replace its apply */
    /* EFFECT_COMPUTE */
    struct job *job; /* compute_job.h; owned by the driver until coordinator_computed() */
    /* EFFECT_AUDIT */
    const struct audit_event *event;
    /* EFFECT_LOG */
    enum effect_level level;
    const char *line; /* the name of an event, then key=value pairs */
};

struct effects {
    struct effect *first;
    struct effect **last;
    struct arena arena; /* effects, records and lines; reused between inputs */
};

void effects_init(struct effects *effects);
void effects_close(struct effects *effects);

void effects_response(struct effects *effects, struct request *req, const void *response);
void effects_build_response(struct effects *effects, struct request *req);
/* Copies [records]. */
void effects_propose(struct effects *effects,
                     uint64_t number,
                     struct span records,
                     int32_t linger_ms);
void effects_propose_read(struct effects *effects, uint64_t number);
struct job;
void effects_compute(struct effects *effects, struct job *job);
/* The caller must escape client-supplied strings with effect_text(). */
void effects_log(struct effects *effects, enum effect_level level, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Copies the event, its texts and its principal. */
void effects_audit(struct effects *effects, const struct audit_event *event);

/* Cancels a queued proposal. Returns false if the driver has already taken it. */
bool effects_cancel(struct effects *effects, uint64_t number);

/* Takes the next effect off the queue; NULL: the queue is empty. The effect is valid until
 * effects_reset(). */
struct effect *effects_next(struct effects *effects);
/* Frees all effects. The queue must be empty, and all effects executed. */
void effects_reset(struct effects *effects);

/* Escapes a client's string for a log line: truncates it to 128 bytes, quotes it if needed, and
 * writes \xNN for bytes that are not printable ASCII. The result is valid until effects_reset(). */
const char *effect_text(struct effects *effects, struct span text);

/* The same for a client's host, which loses its leading slash. */
const char *effect_host(struct effects *effects, struct span client_host);

#endif
