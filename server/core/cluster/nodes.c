/* Every node caches the registrations that it receives. The leader proposes those that differ from
 * the registry, its own first. It retries if the log is full. If apply rejects a registration, it
 * waits for the next one from that node. */
#include "server/core/cluster/nodes.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/state/records/record.h"

enum { RETRY_MS = 1000 };

struct announced {
    uint64_t id;
    struct buf registration;
    int32_t feature_level;
    bool is_rejected; /* apply did not accept this registration */
    struct announced *next;
};

struct registrations {
    struct announced *first; /* this node, then the others in order of arrival */
    int count;
    struct deadline retry;
};

static bool has_left(const struct announced *node)
{
    return node->registration.len == 0;
}

/* Whether the registry reflects the node's latest announcement, even if that is its departure. */
static bool is_in_registry(const struct coordinator *c, const struct announced *node)
{
    const struct node *known = state_node(c->state, node->id);
    if (known == NULL) {
        return has_left(node);
    }
    return span_equal(known->registration, buf_span(&node->registration));
}

static void node_done(struct coordinator *c,
                      struct proposal *proposal,
                      const struct apply_result *apply_results,
                      int count)
{
    struct announced *node = proposal->data;
    ensure(count >= 1);
    if (is_in_registry(c, node)) {
        effects_log(&c->effects, EFFECT_INFO, "%s node=%llu",
                    node->registration.len > 0 ? "node_registered" : "node_unregistered",
                    (unsigned long long)node->id);
    } else if (apply_results[0].error != 0) {
        node->is_rejected = true;
        effects_log(&c->effects, EFFECT_WARN, "node_rejected node=%llu error=%d",
                    (unsigned long long)node->id, apply_results[0].error);
    } else {
        nodes_propose(c); /* the node has sent another registration in the meantime */
    }
}

static bool is_in_flight(const struct coordinator *c, const struct announced *node)
{
    const struct proposal *proposal;
    TAILQ_FOREACH (proposal, &c->proposals.all, link) {
        if (proposal->done == node_done && proposal->data == node) {
            return true;
        }
    }
    return false;
}

static void propose_registration(struct coordinator *c, struct announced *node)
{
    struct record_node record = {.node = node->id, .registration = SPAN_EMPTY};
    if (!has_left(node)) {
        record.registration = buf_span(&node->registration);
    }
    struct buf records = BUF_EMPTY;
    record_append(&records, RECORD_NODE, &record);
    struct proposal *proposal = proposal_submit(c, NULL, &records, node_done);
    proposal->data = node;
}

void nodes_propose(struct coordinator *c)
{
    if (c->role != ROLE_LEADING) {
        return;
    }

    bool is_outdated = false;
    for (struct announced *node = c->announced->first; node != NULL; node = node->next) {
        if (node->is_rejected || is_in_registry(c, node)) {
            continue;
        }
        is_outdated = true;
        if (!is_in_flight(c, node)) {
            propose_registration(c, node);
        }
    }

    /* node_done() is not called for a proposal that the log rejects. */
    if (is_outdated) {
        deadline_set(&c->deadlines, &c->announced->retry, c->now_ms + RETRY_MS);
    }
}

static void retry(void *ctx, struct deadline *deadline)
{
    (void)deadline;
    nodes_propose(ctx);
}

static struct announced *find(struct coordinator *c, uint64_t node_id)
{
    for (struct announced *node = c->announced->first; node != NULL; node = node->next) {
        if (node->id == node_id) {
            return node;
        }
    }
    return NULL;
}

static struct announced *add(struct coordinator *c, uint64_t node_id)
{
    struct registrations *registrations = c->announced;
    struct announced *node = memory_new(sizeof *node);
    node->id = node_id;

    /* This node goes to the front, and any other to the end. */
    struct announced **link = &registrations->first;
    while (node_id != c->node_id && *link != NULL) {
        link = &(*link)->next;
    }
    node->next = *link;
    *link = node;
    registrations->count++;
    return node;
}

/* Evicts one node that has left and is no longer in the registry. */
static void evict_departed(struct coordinator *c)
{
    for (struct announced **link = &c->announced->first; *link != NULL; link = &(*link)->next) {
        struct announced *node = *link;
        bool is_unregistered = has_left(node) && is_in_registry(c, node);
        /* A proposal in flight points to its node. */
        if (is_unregistered && !is_in_flight(c, node)) {
            *link = node->next;
            c->announced->count--;
            buf_close(&node->registration);
            free(node);
            return;
        }
    }
}

static int count_present(const struct coordinator *c)
{
    int count = 0;
    for (const struct announced *node = c->announced->first; node != NULL; node = node->next) {
        if (!has_left(node)) {
            count++;
        }
    }
    return count;
}

void nodes_register(struct coordinator *c, uint64_t node_id, struct span registration)
{
    struct announced *node = find(c, node_id);
    if (node == NULL && c->announced->count >= LIMIT_NODES) {
        evict_departed(c);
    }
    bool has_room = node != NULL || c->announced->count < LIMIT_NODES;
    if (registration.len > NODE_REGISTRATION_BYTES_MAX || !has_room) {
        effects_log(&c->effects, EFFECT_WARN,
                    "node_ignored node=%llu registration_bytes=%zu nodes=%d",
                    (unsigned long long)node_id, registration.len, c->announced->count);
        return;
    }

    if (node == NULL) {
        node = add(c, node_id);
    } else if (span_equal(buf_span(&node->registration), registration)) {
        return;
    }
    node->registration.len = 0;
    buf_append(&node->registration, registration.data, registration.len);
    struct node *decoded = node_new(node_id, registration);
    node->feature_level = decoded == NULL ? -1 : decoded->feature_level;
    free(decoded);
    node->is_rejected = false;

    c->is_alone = count_present(c) == 1;
    nodes_propose(c);
}

int32_t nodes_feature_level(struct coordinator *c, uint64_t node_id)
{
    const struct announced *node = find(c, node_id);
    return node == NULL ? -1 : node->feature_level;
}

/* A new cluster forms only after all its nodes have exchanged registrations. */
int32_t nodes_first_level(const struct coordinator *c)
{
    uint64_t at = 0;
    const struct announced *node = c->announced->first;
    if (node == NULL || state_next_node(c->state, &at) != NULL) {
        return -1;
    }
    int32_t level = node->feature_level;
    while ((node = node->next) != NULL) {
        level = min(level, node->feature_level);
    }
    return level > state_totals(c->state)->feature_level ? level : -1;
}

void nodes_init(struct coordinator *c)
{
    c->announced = memory_new(sizeof *c->announced);
    deadline_init(&c->announced->retry, retry);
}

void nodes_close(struct coordinator *c)
{
    while (c->announced->first != NULL) {
        struct announced *gone = c->announced->first;
        c->announced->first = gone->next;
        buf_close(&gone->registration);
        free(gone);
    }
    free(c->announced);
    c->announced = NULL;
}
