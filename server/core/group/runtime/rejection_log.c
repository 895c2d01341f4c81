#include "server/core/group/runtime/rejection_log.h"

#include "rpc/kafka/errors.h"

void rejection_log_sync(struct coordinator *c, const struct request *req, int16_t error)
{
    const struct sync_group_request *request = req->body;
    struct effects *effects = &c->effects;
    if (error != KAFKA_INCONSISTENT_GROUP_PROTOCOL) {
        return;
    }
    effects_log(effects, EFFECT_WARN,
                "sync_rejected group=%s member=%s client_id=%s host=%s type=%s protocol=%s "
                "reason=\"The protocol type and name must match the JoinGroup response.\"",
                effect_text(effects, request->group_id), effect_text(effects, request->member_id),
                effect_text(effects, req->client_id), effect_host(effects, req->client_host),
                effect_text(effects, request->protocol_type),
                effect_text(effects, request->protocol_name));
}

void rejection_log_fetch(struct coordinator *c,
                         const struct request *req,
                         const struct offset_fetch_request_group *asked,
                         int16_t error)
{
    struct effects *effects = &c->effects;
    effects_log(effects, EFFECT_WARN,
                "fetch_fenced group=%s member=%s epoch=%d client_id=%s host=%s error=%s "
                "advice=\"" REJECTION_LOG_FENCED_HINT "\"",
                effect_text(effects, asked->group_id), effect_text(effects, asked->member_id),
                asked->member_epoch, effect_text(effects, req->client_id),
                effect_host(effects, req->client_host), kafka_error_name(error));
}

void rejection_log_leave(struct coordinator *c,
                         const struct request *req,
                         struct span member_id,
                         struct span instance_id,
                         int16_t error)
{
    const struct leave_group_request *request = req->body;
    struct effects *effects = &c->effects;
    const char *hint = "rosterctl group describe shows the members";
    if (state_group(c->state, request->group_id) == NULL) {
        hint = "group not found; see rosterctl group list";
    }
    effects_log(
        effects, EFFECT_WARN,
        "leave_rejected group=%s member=%s instance=%s by=%s host=%s error=%s advice=\"%s\"",
        effect_text(effects, request->group_id), effect_text(effects, member_id),
        effect_text(effects, instance_id), effect_text(effects, req->client_id),
        effect_host(effects, req->client_host), kafka_error_name(error), hint);
}
