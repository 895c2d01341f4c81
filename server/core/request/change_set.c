#include "server/core/request/change_set.h"

#include <stdarg.h>
#include <stdio.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/kafka/errors.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/request/read_barrier.h"
#include "server/core/request/response.h"

/* Enough for the longest names and the key=value pairs after them. */
enum { LINE_BYTES = AUDIT_MESSAGE_BYTES };

bool change_set_rejects_count(struct coordinator *c, struct request *req, int32_t changes)
{
    if (changes <= LIMIT_CHANGES) {
        return false;
    }
    c->counters.limit_changes++;
    request_reject(c, req, KAFKA_INVALID_REQUEST);
    return true;
}

struct change_set *change_set_new(struct coordinator *c, const struct request *req, void *response)
{
    struct change_set *change_set = memory_new(sizeof *change_set);
    change_set->effects = &c->effects;
    if (req->principal != NULL) {
        change_set->who = principal_hold(req->principal);
    }
    buf_append(&change_set->client_id, req->client_id.data, req->client_id.len);
    buf_append(&change_set->client_host, req->client_host.data, req->client_host.len);
    change_set->response = response;
    return change_set;
}

void change_set_free(struct change_set *change_set)
{
    for (int32_t i = 0; i < change_set->count; i++) {
        free(change_set->changes[i].fields);
        buf_close(&change_set->changes[i].resource);
    }
    free(change_set->changes);
    principal_release(change_set->who);
    buf_close(&change_set->client_id);
    buf_close(&change_set->client_host);
    buf_close(&change_set->records);
    free(change_set);
}

static void add(struct change_set *change_set,
                int32_t item,
                enum record_type type,
                const void *record)
{
    if (change_set->count == change_set->cap) {
        change_set->cap = change_set->cap == 0 ? 8 : 2 * change_set->cap;
        change_set->changes = memory_resize(change_set->changes,
                                            sizeof *change_set->changes * (size_t)change_set->cap);
    }
    change_set->changes[change_set->count++] = (struct change_set_entry){.item = item};
    /* A longer proposal is rejected anyway. */
    if (change_set->records.len <= LIMIT_PROPOSAL_BYTES) {
        record_append(&change_set->records, type, record);
    }
}

void change_set_add(struct change_set *change_set,
                    int32_t item,
                    enum record_type type,
                    const void *record,
                    struct change_event event,
                    const char *format,
                    ...)
{
    char fields[LINE_BYTES];
    va_list args;
    va_start(args, format);
    int len = vsnprintf(fields, sizeof fields, format, args);
    va_end(args);
    ensure(len >= 0);

    add(change_set, item, type, record);
    struct change_set_entry *change = &change_set->changes[change_set->count - 1];
    change->fields = memory_strdup(fields);
    buf_append(&change->resource, event.resource.data, event.resource.len);
    change->event = event;
    change->event.resource = buf_span(&change->resource);
}

static void log_change(const struct change_set *change_set, int32_t i, enum audit_outcome outcome)
{
    const struct change_set_entry *change = &change_set->changes[i];
    char line[LINE_BYTES];
    snprintf(line, sizeof line, "%s %s client=%s host=%s", change->event.action, change->fields,
             effect_text(change_set->effects, buf_span(&change_set->client_id)),
             effect_host(change_set->effects, buf_span(&change_set->client_host)));
    effects_log(change_set->effects, EFFECT_INFO, "%s%s", line,
                outcome == AUDIT_UNKNOWN ? " outcome=unknown" : "");

    struct audit_event event = {
        .kind = change->event.kind,
        .outcome = outcome,
        .who = change_set->who,
        .listener = change_set->who == NULL ? SPAN_NULL : change_set->who->listener,
        .client = buf_span(&change_set->client_id),
        .action = span_from_cstr(change->event.action),
        .detail = span_from_cstr(line)};
    if (change->event.resource_type != NULL) {
        event.resource_type = span_from_cstr(change->event.resource_type);
        event.resource = change->event.resource;
    }
    effects_audit(change_set->effects, &event);
}

static void fail(struct coordinator *c, struct proposal *proposal, int16_t error, bool is_rejected)
{
    struct change_set *change_set = proposal->data;
    (void)c;
    (void)error;
    /* A rejected proposal has certainly changed nothing, so change_set_drop() must not log it. */
    if (is_rejected) {
        change_set->is_settled = true;
    }
}

void change_set_settle(struct change_set *change_set, int16_t error)
{
    change_set_log(change_set, &(struct apply_result){.error = error}, 1);
    change_set->is_settled = true;
}

void change_set_drop(void *data)
{
    struct change_set *change_set = data;
    for (int32_t i = 0; i < change_set->count && !change_set->is_settled; i++) {
        log_change(change_set, i, AUDIT_UNKNOWN);
    }
    change_set_free(change_set);
}

void change_set_propose(struct coordinator *c,
                        struct change_set *change_set,
                        struct request *req,
                        proposal_fn *done)
{
    if (change_set->records.len > LIMIT_PROPOSAL_BYTES) {
        c->counters.limit_proposal_bytes++;
        change_set_free(change_set);
        request_reject(c, req, KAFKA_INVALID_REQUEST);
        return;
    }
    if (req != NULL && change_set->count > 0) {
        req->is_audited = true;
    }
    struct proposal *proposal = proposal_submit_span(c, req, buf_span(&change_set->records), done);
    proposal->data = change_set;
    proposal->failed = fail;
    proposal->drop = change_set_drop;
}

/* Counts a change that took effect, or puts its error into the response. [req] is NULL if it has
 * timed out, and the response is gone with it. */
static void settle_item(struct coordinator *c,
                        const struct change_set *change_set,
                        struct request *req,
                        int32_t item,
                        int16_t error)
{
    if (error == KAFKA_NONE) {
        if (change_set->counter != NULL) {
            (*change_set->counter)++;
        }
    } else if (req != NULL) {
        change_set->reject_item(req, change_set->response, item, error);
        if (change_set->log_rejected != NULL) {
            change_set->log_rejected(c, req, item);
        }
    }
}

static void items_done(struct coordinator *c,
                       struct proposal *proposal,
                       const struct apply_result *apply_results,
                       int count)
{
    struct change_set *change_set = proposal->data;
    struct request *req = proposal->req;
    ensure(count == change_set->count);
    for (int i = 0; i < count; i++) {
        if (change_set->changes[i].item != CHANGE_SET_NO_ITEM) {
            settle_item(c, change_set, req, change_set->changes[i].item, apply_results[i].error);
        }
    }
    change_set_log(change_set, apply_results, count);

    if (req != NULL) {
        if (change_set->awaits_propagation && count > 0) {
            response_send_after_propagation(c, req, change_set->response);
        } else {
            response_items(c, req, change_set->response);
        }
    }
    change_set_free(change_set);
}

void change_set_propose_items(struct coordinator *c,
                              struct change_set *change_set,
                              struct request *req,
                              change_set_reject_item *reject_item)
{
    change_set->reject_item = reject_item;
    change_set_propose(c, change_set, req, items_done);
}

void change_set_log(const struct change_set *change_set,
                    const struct apply_result *apply_results,
                    int count)
{
    ensure(count == change_set->count);
    for (int32_t i = 0; i < count; i++) {
        if (apply_results[i].error == KAFKA_NONE) {
            log_change(change_set, i, AUDIT_DONE);
        }
    }
}
