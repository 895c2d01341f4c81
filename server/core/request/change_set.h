/* A change set holds the changes of one administrative request to offsets, groups, topics or
 * shards. It proposes them atomically, and logs those that take effect.
 *
 * Each change is a record plus a log line that names the client. The line is written when the
 * record is applied. A leader that is deposed before that writes it with outcome=unknown.
 *
 * Each change also becomes an audit event, which has the line as its detail. A line must never
 * contain a secret.
 *
 * A handler calls change_set_rejects_count(), change_set_new(), and change_set_add() for each
 * change. If its response has a result per item, it ends with change_set_propose_items(). Otherwise
 * it ends with change_set_propose(), whose callback responds and calls change_set_free().
 *
 * A change set is on the heap, because the request may time out before its proposal completes: R11
 * (deadlines). */
#ifndef SERVER_CORE_REQUEST_CHANGE_SET_H
#define SERVER_CORE_REQUEST_CHANGE_SET_H

#include "server/core/request/audit_event.h"
#include "server/core/request/effect.h"
#include "server/core/request/proposal.h"
#include "server/core/request/request.h"
#include "server/core/state/records/record.h"

enum { CHANGE_SET_NO_ITEM = -1 };

/* What the audit log says about a change. The two C strings must be static. */
struct change_event {
    enum audit_kind kind;      /* AUDIT_CREATE, AUDIT_UPDATE or AUDIT_DELETE */
    const char *action;        /* "topic_created"; it also begins the log line */
    const char *resource_type; /* "topic"; NULL: the change concerns the whole cluster */
    struct span resource;      /* its name */
};

struct change_set_entry {
    struct change_event event; /* its resource borrows the next field */
    struct buf resource;
    char *fields; /* of the log line, without the client */
    int32_t item; /* as given to change_set_add() */
};

/* Sets [error] in the result of [item]. Apply has rejected the change, because the state changed
 * after the handler had validated it. */
typedef void change_set_reject_item(struct request *req,
                                    void *response,
                                    int32_t item,
                                    int16_t error);
typedef void change_set_log_item(struct coordinator *c, const struct request *req, int32_t item);

struct change_set {
    struct effects *effects;
    struct principal *who; /* these three are taken from the request, and outlive it */
    struct buf client_id;
    struct buf client_host;
    void *response;     /* in the request's arena: valid until the response */
    struct buf records; /* a handler may add records without a line */
    struct change_set_entry *changes;
    int32_t count;
    int32_t cap;
    bool awaits_propagation;             /* respond with response_send_after_propagation() */
    bool is_settled;                     /* the outcome of the proposal is known */
    change_set_reject_item *reject_item; /* these three are for change_set_propose_items() */
    change_set_log_item *log_rejected;   /* follows reject_item; may be NULL */
    uint64_t *counter;                   /* counts the changes that took effect; may be NULL */
};

/* Responds with INVALID_REQUEST and returns true if [changes] exceeds LIMIT_CHANGES. */
bool change_set_rejects_count(struct coordinator *c, struct request *req, int32_t changes);

struct change_set *change_set_new(struct coordinator *c, const struct request *req, void *response);
void change_set_free(struct change_set *change_set);

/* Adds a record and its event. The log line is the event's action, the fields of [format], and
 * "client=… host=…". For change_set_propose_items(), [item] is the index in the request, or
 * CHANGE_SET_NO_ITEM if the response has no result for this change. Otherwise the handler defines
 * it. */
void change_set_add(struct change_set *change_set,
                    int32_t item,
                    enum record_type type,
                    const void *record,
                    struct change_event event,
                    const char *format,
                    ...) __attribute__((format(printf, 6, 7)));

/* Proposes all changes atomically; [done] finds the change set in proposal->data. [req] is delayed
 * until then, or gets INVALID_REQUEST if the changes exceed one log entry. Without changes the
 * entry is empty and acts as a read barrier. */
void change_set_propose(struct coordinator *c,
                        struct change_set *change_set,
                        struct request *req,
                        proposal_fn *done);

/* Like change_set_propose(), then sends the response and frees the change set. [reject_item] is
 * called for each change that apply rejects. [req] and [reject_item] may both be NULL. */
void change_set_propose_items(struct coordinator *c,
                              struct change_set *change_set,
                              struct request *req,
                              change_set_reject_item *reject_item);

/* Logs the lines of the changes that took effect. [apply_results] has one for each change. */
void change_set_log(const struct change_set *change_set,
                    const struct apply_result *apply_results,
                    int count);

/* For a single change that the caller proposes itself. change_set_settle() reports its outcome.
 * change_set_drop() frees the change set, and logs an unsettled change with outcome=unknown. */
void change_set_settle(struct change_set *change_set, int16_t error);
void change_set_drop(void *data);

#endif
