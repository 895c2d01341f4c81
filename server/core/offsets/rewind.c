#include "server/core/offsets/rewind.h"

#include <inttypes.h>

static void log_rewind(struct coordinator *c, const struct overwrite *r)
{
    struct effects *effects = &c->effects;
    const char *group = effect_text(effects, r->group->name);
    const char *topic = effect_text(effects, state_topic_by_id(c->state, r->topic)->name);
    if (r->member == 0) {
        effects_log(effects, EFFECT_INFO,
                    "offset_reset_backward group=%s topic=%s partition=%d from=%" PRId64
                    " to=%" PRId64,
                    group, topic, r->partition, r->old_offset, r->new_offset);
        return;
    }
    const struct member *member = group_member_by_id(r->group, r->member);
    effects_log(effects, EFFECT_WARN,
                "offset_rewound group=%s topic=%s partition=%d from=%" PRId64 " to=%" PRId64
                " client_id=%s host=%s hint=\"if this is unintended, set the client's "
                "enable.auto.commit=false, or the nodes' offsets.rewind.policy=reject\"",
                group, topic, r->partition, r->old_offset, r->new_offset,
                effect_text(effects, member->client_id), effect_host(effects, member->client_host));
}

void rewind_report(struct coordinator *c, const struct overwrite *overwrite)
{
    if (overwrite->new_offset >= overwrite->old_offset || c->role == ROLE_FOLLOWING) {
        return;
    }
    uint64_t index = state_totals(c->state)->index;
    c->counters.offsets_rewound++;
    if (c->rewound_index != index || c->rewound_group != overwrite->group->id) {
        c->rewound_index = index;
        c->rewound_group = overwrite->group->id;
        log_rewind(c, overwrite);
    }
}
