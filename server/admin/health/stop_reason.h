/* Why a shard of a group does not run, and whether it will run again by itself.
 *
 * A shard's status (shard_status.h) says what it does. The reason is finer: of two unowned shards,
 * one is about to be assigned, and the other has no subscriber. stop_reasons.def lists the reasons,
 * and check_stops.c finds them. */
#ifndef SERVER_ADMIN_HEALTH_STOP_REASON_H
#define SERVER_ADMIN_HEALTH_STOP_REASON_H

#include "server/admin/health/finding.h"

enum stop_reason {
#define STOP_REASON(id_, ...) STOP_##id_,
#include "server/admin/health/stop_reasons.def"
#undef STOP_REASON
    STOP_REASONS,
    STOP_NONE = STOP_REASONS /* the shard runs */
};

enum stop_outlook {
    OUTLOOK_RESUMES, /* it runs again by itself */
    OUTLOOK_RELEASE, /* it does once an owner has released a shard, which a hung one never does */
    OUTLOOK_CHOSEN,  /* it does not, because an operator or the application has decided so */
    OUTLOOK_STUCK,   /* it does not, and nobody has decided so. If that lasts, it is a finding */
};

struct stop_kind {
    const char *code;
    enum stop_outlook outlook;
    const char *message;
};
extern const struct stop_kind stop_kinds[STOP_REASONS];

/* The shards of a group that have one reason. */
struct stopped_shards {
    enum stop_reason reason;
    int32_t count;
    struct range examples[FINDING_EXAMPLES]; /* the first ones; each is one shard */
};

#endif
