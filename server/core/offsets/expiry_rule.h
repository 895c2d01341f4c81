/* Decides whether an offset has expired. See the table in protocol.md, "Offset expiry". */
#ifndef SERVER_CORE_EXPIRY_RULE_H
#define SERVER_CORE_EXPIRY_RULE_H

#include "server/core/request/coordinator_private.h"

enum expiry_reason {
    EXPIRY_KEEP,
    EXPIRY_RETENTION,
    EXPIRY_EXPLICIT, /* the commit specified its own retention */
    EXPIRY_TOPIC_DELETED,
    EXPIRY_REASONS /* the number of reasons */
};

enum { EXPIRY_RULE_MEMO = 16 };

/* The rule for one group, valid until the coordinator's next input. The cache of subscriptions
 * survives expiry_rule_init() as long as the group and its version are the same. */
struct expiry_rule {
    const struct coordinator *c;
    const struct group *group;
    uint64_t group_id;
    uint64_t version;
    enum { EXPIRES_NONE, EXPIRES_ALL, EXPIRES_UNSUBSCRIBED } scope;
    int64_t since_ms; /* start of the retention period, unless an offset's commit is later */
    int64_t work;     /* number of subscriptions scanned */
    struct {
        uint64_t topic;
        bool is_subscribed;
    } memo[EXPIRY_RULE_MEMO];
};

/* [rule] must be zeroed before its first use. */
void expiry_rule_init(struct expiry_rule *rule,
                      const struct coordinator *c,
                      const struct group_slot *slot);

enum expiry_reason expiry_rule_of(struct expiry_rule *rule, const struct offset_row *row);
/* Whether the retention of the group itself is over, provided that it is empty. */
bool expiry_rule_is_group_expired(const struct expiry_rule *rule);

#endif
