#include "server/core/group/migration/group_types.h"

#include "server/core/group/classic/classic_runtime.h"
#include "server/core/group/classic/rebalance.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/migration/migration.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/group/runtime/runtime_kind.h"

/* An idle consumer group may be due for a downgrade. */
static void process_consumer_group(struct coordinator *c, struct group_runtime *runtime)
{
    if (consumer_runtime_process(c, runtime)) {
        downgrade_group(c, runtime);
    }
}

static bool is_consumer_group_idle(const struct group_runtime *runtime)
{
    /* Strikes and the last error of a paused shard outlast the members. */
    const struct consumer_runtime *cg = runtime->consumer;
    bool has_memories = cg->strikes.topics.count > 0 || failures_has_paused(runtime);
    return consumer_runtime_is_idle(runtime) && !has_memories;
}

const struct runtime_kinds group_types = {
    .classic =
        {
            .arm_member = classic_runtime_arm_member,
            .arm = classic_runtime_arm,
            .advance = rebalance_advance,
            .orphan = classic_runtime_orphan,
            .redirect = classic_runtime_redirect,
            .is_idle = classic_runtime_is_idle,
        },
    .server_assigned =
        {
            .arm_member = consumer_runtime_arm_member,
            .arm = consumer_runtime_arm,
            .advance = process_consumer_group,
            .orphan = consumer_runtime_orphan,
            .redirect = consumer_runtime_redirect,
            .is_idle = is_consumer_group_idle,
            .free = consumer_runtime_free,
        },
};
