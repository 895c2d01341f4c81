/* Reports a permission that Kafka denies the gateway's user (gateway/offsets/denial.h). */
#include "server/admin/health/check.h"
#include "server/gateway/gateway.h"
#include "server/gateway/offsets/denial.h"

void check_denial(struct check *check)
{
    const struct gateway *gateway = check->health->server->to_kafka;
    if (gateway == NULL || check->is_disabled[FINDING_KAFKA_DENIED]) {
        return;
    }
    const struct denial *denial = denial_find(gateway->offset_sync, check->slot->committed->name);
    if (denial == NULL) {
        return;
    }
    /* report.c adds the name and the grant, since only some users may see them. */
    check->findings[FINDING_KAFKA_DENIED].count = 1;

    /* That finding would advise creating a topic that probably exists. Only one denial is kept, so
     * any other unknown topic may be denied too. */
    check->findings[FINDING_MISSING_TOPIC].count = 0;
}
