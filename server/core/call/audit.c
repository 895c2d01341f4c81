#include "server/core/call/audit.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/ensure.h"
#include "rpc/errors.h"
#include "server/core/call/confirm.h"
#include "server/core/call/internal.h"
#include "server/core/call/reply.h"

enum { LINE_BYTES = 512 };

bool audit_refuses(struct coordinator *c, struct call *call, int32_t changes)
{
    if (changes <= LIMIT_CHANGES) {
        return false;
    }
    c->counters.limit_changes++;
    refuse(c, call, KAFKA_INVALID_REQUEST);
    return true;
}

struct audit *audit_new(struct coordinator *c, const struct call *call, void *response)
{
    struct audit *audit = calloc(1, sizeof *audit);
    ensure(audit != NULL);
    audit->effects = &c->effects;
    audit->call = call;
    audit->response = response;
    return audit;
}

void audit_free(struct audit *audit)
{
    for (int32_t i = 0; i < audit->count; i++) {
        free(audit->changes[i].line);
    }
    free(audit->changes);
    buf_close(&audit->records);
    free(audit);
}

void audit_add(struct audit *audit,
               int32_t item,
               enum record_type type,
               const void *record,
               const char *format,
               ...)
{
    char line[LINE_BYTES];
    va_list args;
    va_start(args, format);
    int len = vsnprintf(line, sizeof line, format, args);
    va_end(args);
    ensure(len >= 0);
    if ((size_t)len < sizeof line) {
        snprintf(line + len, sizeof line - (size_t)len, " client=%s host=%s",
                 effect_text(audit->effects, audit->call->client_id),
                 effect_text(audit->effects, audit->call->client_host));
    }
    if (audit->count == audit->cap) {
        audit->cap = audit->cap == 0 ? 8 : 2 * audit->cap;
        audit->changes = realloc(audit->changes, sizeof *audit->changes * (size_t)audit->cap);
        ensure(audit->changes != NULL);
    }
    char *copy = strdup(line);
    ensure(copy != NULL);
    audit->changes[audit->count++] = (struct audit_change){.line = copy, .item = item};
    record_append(&audit->records, type, record);
}

static void give_up(struct coordinator *c, struct proposal *proposal, int16_t error, bool is_void)
{
    struct audit *audit = proposal->data;
    (void)c;
    (void)error;
    audit->is_void = audit->is_void || is_void;
}

static void drop(void *data)
{
    struct audit *audit = data;
    for (int32_t i = 0; i < audit->count && !audit->is_void; i++) {
        effects_log(audit->effects, EFFECT_INFO, "%s outcome=unknown", audit->changes[i].line);
    }
    audit_free(audit);
}

void audit_propose(struct coordinator *c, struct audit *audit, struct call *call, proposal_fn *done)
{
    if (audit->records.len > LIMIT_PROPOSAL_BYTES) {
        c->counters.limit_proposal_bytes++;
        audit_free(audit);
        refuse(c, call, KAFKA_INVALID_REQUEST);
        return;
    }
    struct proposal *proposal = proposal_make(c, call, &audit->records, done);
    proposal->data = audit;
    proposal->give_up = give_up;
    proposal->drop = drop;
}

static void items_done(struct coordinator *c,
                       struct proposal *proposal,
                       const struct verdict *verdicts,
                       int count)
{
    struct audit *audit = proposal->data;
    struct call *call = proposal->call;
    audit_log(audit, verdicts, count);
    for (int i = 0; i < count; i++) {
        if (audit->changes[i].item == AUDIT_NO_ITEM) {
            continue;
        }
        if (verdicts[i].error != KAFKA_NONE && call != NULL) {
            audit->refuse_item(call, audit->response, audit->changes[i].item, verdicts[i].error);
        } else if (verdicts[i].error == KAFKA_NONE && audit->counter != NULL) {
            ++*audit->counter;
        }
    }
    if (call != NULL) {
        reply_items(c, call, audit->response);
    }
    audit_free(audit);
}

void audit_propose_items(struct coordinator *c,
                         struct audit *audit,
                         struct call *call,
                         audit_refuse_item *refuse_item)
{
    audit->refuse_item = refuse_item;
    audit_propose(c, audit, call, items_done);
}

void audit_log(const struct audit *audit, const struct verdict *verdicts, int count)
{
    ensure(count == audit->count);
    for (int32_t i = 0; i < count; i++) {
        if (verdicts[i].error == KAFKA_NONE) {
            effects_log(audit->effects, EFFECT_INFO, "%s", audit->changes[i].line);
        }
    }
}
