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

/* Each kind has its own table, so that the joins of a deploy evict no departed id. */
enum kind { KIND_IDS, KIND_PROCESSES, KINDS };

static size_t slot_of(enum kind kind, uint64_t key)
{
    return (size_t)kind * LIMIT_DEPARTED + key % LIMIT_DEPARTED;
}

static void add(struct coordinator *c, enum kind kind, uint64_t key, int32_t for_ms)
{
    if (c->departed == NULL) {
        c->departed = memory_new((size_t)KINDS * LIMIT_DEPARTED * sizeof *c->departed);
    }
    c->departed[slot_of(kind, key)] = (struct departed){key, c->now_ms + for_ms};
}

static bool has(const struct coordinator *c, enum kind kind, uint64_t key)
{
    if (c->departed == NULL) {
        return false;
    }
    const struct departed *found = &c->departed[slot_of(kind, key)];
    return found->key == key && c->now_ms < found->until_ms;
}

void departed_add(struct coordinator *c, struct span group_id, struct span member_id)
{
    add(c, KIND_IDS, key_of(group_id, member_id), LIMIT_DEPARTED_MS);
}

bool departed_has(const struct coordinator *c, struct span group_id, struct span member_id)
{
    return has(c, KIND_IDS, key_of(group_id, member_id));
}

/* Two workers may name the same process. With other topics, one says nothing about the other. */
static uint64_t process_key_of(const struct worker_heartbeat_request *request)
{
    uint64_t hash = hash_span(hash_of_span(request->group_id), request->process);
    for (int32_t i = 0; i < request->topics_count; i++) {
        hash = hash_span(hash, request->topics[i]);
    }
    return hash_end(hash);
}

void departed_add_process(struct coordinator *c, const struct worker_heartbeat_request *request)
{
    add(c, KIND_PROCESSES, process_key_of(request), request->session_timeout_ms);
}

bool departed_has_process(const struct coordinator *c,
                          const struct worker_heartbeat_request *request)
{
    return has(c, KIND_PROCESSES, process_key_of(request));
}

bool departed_by_restore(const struct coordinator *c, const struct member *member)
{
    return consumer_is_fenced(member) &&
           consumer_worker_of(member)->version <= state_totals(c->state)->epoch_base;
}
