#include "server/core/group/worker/departed.h"

#include "rpc/base/memory.h"
#include "server/core/containers/hash.h"
#include "server/core/state/consumer/consumer_group.h"

struct departed {
    uint64_t key;
    int64_t until_ms;
};

static uint64_t key_of(struct span group_id, struct span member_id)
{
    return hash_end(hash_span(hash_of_span(group_id), member_id));
}

static void add(struct coordinator *c, uint64_t key, int32_t for_ms)
{
    if (c->departed == NULL) {
        c->departed = memory_new(LIMIT_DEPARTED * sizeof *c->departed);
    }
    c->departed[key % LIMIT_DEPARTED] = (struct departed){key, c->now_ms + for_ms};
}

static bool has(const struct coordinator *c, uint64_t key)
{
    if (c->departed == NULL) {
        return false;
    }
    const struct departed *found = &c->departed[key % LIMIT_DEPARTED];
    return found->key == key && c->now_ms < found->until_ms;
}

void departed_add(struct coordinator *c, struct span group_id, struct span member_id)
{
    add(c, key_of(group_id, member_id), LIMIT_DEPARTED_MS);
}

bool departed_has(const struct coordinator *c, struct span group_id, struct span member_id)
{
    return has(c, key_of(group_id, member_id));
}

/* Differs from the key of a member id with the same text. */
static uint64_t process_key_of(struct span group_id, struct span process)
{
    return ~key_of(group_id, process);
}

void departed_add_process(struct coordinator *c,
                          struct span group_id,
                          struct span process,
                          int32_t for_ms)
{
    add(c, process_key_of(group_id, process), for_ms);
}

bool departed_has_process(const struct coordinator *c, struct span group_id, struct span process)
{
    return has(c, process_key_of(group_id, process));
}

bool departed_by_restore(const struct coordinator *c, const struct member *member)
{
    return consumer_is_fenced(member) &&
           consumer_worker_of(member)->version <= state_totals(c->state)->epoch_base;
}
