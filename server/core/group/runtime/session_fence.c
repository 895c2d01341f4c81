/* Static members (KIP-345): an instance id belongs to one member id at a time. A client that names
 * the instance id with another member id has been replaced, and must stop. */
#include "rpc/kafka/errors.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/request/read_barrier.h"

static void log_fenced(struct coordinator *c,
                       const struct group_slot *slot,
                       struct span instance_id,
                       struct span member_id,
                       const struct member_session *session)
{
    const struct member *holder = group_member_by_instance(slot->committed, instance_id);
    struct span holder_host = SPAN_EMPTY;
    int64_t heartbeat_ms = -1;
    if (holder != NULL) { /* else it is a candidate */
        holder_host = holder->client_host;
        heartbeat_ms = c->now_ms - session->contact_ms;
    }
    effects_log(&c->effects, EFFECT_WARN,
                "member_fenced group=%s instance=%s member=%s holder=%s holder_host=%s "
                "holder_heartbeat_ms_ago=%lld",
                effect_text(&c->effects, slot->committed->name),
                effect_text(&c->effects, instance_id), effect_text(&c->effects, member_id),
                effect_text(&c->effects, session_id(session)),
                effect_host(&c->effects, holder_host), (long long)heartbeat_ms);
}

struct member_session *session_find_holder(const struct group_runtime *runtime,
                                           struct span instance_id)
{
    const struct member *holder = group_member_by_instance(runtime->slot->committed, instance_id);
    if (holder != NULL) {
        return session_of(runtime, holder);
    }
    return session_find_candidate(runtime, instance_id);
}

int16_t session_check_instance(struct coordinator *c,
                               struct group_slot *slot,
                               struct span instance_id,
                               struct span member_id)
{
    struct group_runtime *runtime = runtime_of(c, slot);
    const struct member_session *session = session_find_holder(runtime, instance_id);
    if (session == NULL) {
        return KAFKA_UNKNOWN_MEMBER_ID;
    }
    if (span_equal(session_id(session), member_id)) {
        return KAFKA_NONE;
    }
    /* The handler runs again after the read barrier; count and log only that run. */
    if (!read_barrier_is_needed(c)) {
        c->counters.members_fenced++;
        log_fenced(c, slot, instance_id, member_id, session);
    }
    return KAFKA_FENCED_INSTANCE_ID;
}

int16_t session_identify(struct coordinator *c,
                         struct group_slot *slot,
                         struct span instance_id,
                         struct span member_id,
                         struct member_session **session)
{
    /* The instance id is checked first. A replaced client that got UNKNOWN_MEMBER_ID would rejoin
     * and replace its successor, and the two would fence each other forever. */
    if (!span_is_null(instance_id)) {
        int16_t error = session_check_instance(c, slot, instance_id, member_id);
        if (error != KAFKA_NONE) {
            return error;
        }
    }
    struct member_session *found = session_find(runtime_of(c, slot), member_id);
    if (found == NULL || found->kind == SESSION_PENDING) {
        return KAFKA_UNKNOWN_MEMBER_ID;
    }
    *session = found;
    return KAFKA_NONE;
}
