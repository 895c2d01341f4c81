#include "server/kafka/local_handler.h"

#include "rpc/kafka/errors.h"

/* ---- The cluster ---- */

/* Without a known leader this node may itself be partitioned, so it reports no peer as away. */
static bool is_away(const struct local_context *ctx, uint64_t node_id)
{
    bool can_be_away = ctx->leader_id != 0 && node_id != ctx->leader_id && node_id != ctx->node_id;
    return can_be_away && ctx->is_reachable != NULL &&
           !ctx->is_reachable(ctx->reachable_ctx, node_id);
}

static void add_node(const struct local_context *ctx,
                     const struct node *node,
                     struct arena *arena,
                     struct local_cluster *cluster)
{
    bool away = is_away(ctx, node->id);
    int32_t id = (int32_t)((uint64_t)ctx->id_base + node->id);
    cluster->node_ids[cluster->nodes_count++] = id;
    if (away) {
        cluster->away_ids[cluster->away_count++] = id;
    } else {
        cluster->present_ids[cluster->present_count++] = id;
    }
    const struct node_listener *listener = node_listener(node, ctx->listener);
    if (listener == NULL) {
        cluster->leader_lacks_listener |= node->id == ctx->leader_id;
        return;
    }
    struct local_broker *broker = &cluster->brokers[cluster->brokers_count++];
    *broker = (struct local_broker){
        .id = id,
        .host = arena_copy(arena, listener->host),
        .port = listener->port,
        .rack = arena_copy(arena, node->rack),
        .is_away = away,
    };
    uint64_t leader_id = ctx->leader_id;
    if (node->id == leader_id) {
        cluster->leader = broker;
    }
}

/* Returns this node's registration if the registry lacks it, and NULL otherwise. */
static const struct node *unregistered_self(const struct local_context *ctx)
{
    return ctx->self != NULL && state_node(ctx->state, ctx->self->id) == NULL ? ctx->self : NULL;
}

void local_find_cluster(const struct local_context *ctx,
                        struct arena *arena,
                        struct local_cluster *cluster)
{
    size_t count = 1;
    uint64_t at = 0;
    while (state_next_node(ctx->state, &at) != NULL) {
        count++;
    }
    *cluster = (struct local_cluster){
        .brokers = arena_alloc(arena, count * sizeof *cluster->brokers),
        .node_ids = arena_alloc(arena, count * sizeof *cluster->node_ids),
        .present_ids = arena_alloc(arena, count * sizeof *cluster->present_ids),
        .away_ids = arena_alloc(arena, count * sizeof *cluster->away_ids),
    };
    const struct node *self = unregistered_self(ctx);
    at = 0;
    for (const struct node *node; (node = state_next_node(ctx->state, &at)) != NULL;) {
        if (self != NULL && self->id < node->id) {
            add_node(ctx, self, arena, cluster);
            self = NULL;
        }
        add_node(ctx, node, arena, cluster);
    }
    if (self != NULL) {
        add_node(ctx, self, arena, cluster);
    }
}

/* ---- Small checks ---- */

const struct topic *local_topic_of(const struct topic *topic, int32_t partition)
{
    bool exists = topic != NULL && !topic->is_upstream && partition >= 0 &&
                  partition < topic->partitions_count;
    return exists ? topic : NULL;
}

int16_t local_not_found_error(const struct local_context *ctx, int16_t error, int16_t retriable)
{
    return ctx->has_caught_up && ctx->leader_id != 0 ? error : retriable;
}

int16_t local_partition_error(const struct local_context *ctx,
                              const struct topic *topic,
                              int16_t error)
{
    bool is_elsewhere = ctx->id_base != 0 && topic != NULL && topic->is_upstream;
    return is_elsewhere ? KAFKA_NOT_LEADER_OR_FOLLOWER
                        : local_not_found_error(ctx, error, KAFKA_NOT_LEADER_OR_FOLLOWER);
}

/* Returns whether ACLs apply to this principal, and counts the steps of the check. */
static bool needs_acl_check(const struct local_context *ctx, const struct request *req)
{
    if (access_is_super(ctx->access, req->principal)) {
        return false;
    }
    if (req->yield != NULL) {
        req->yield->steps += ACCESS_STEPS;
    }
    return true;
}

int16_t local_authorize(const struct local_context *ctx,
                        const struct request *req,
                        enum acl_operation operation,
                        enum acl_resource resource,
                        struct span name,
                        int16_t retriable)
{
    if (!needs_acl_check(ctx, req)) {
        return KAFKA_NONE;
    }
    if (!ctx->has_caught_up) {
        return retriable;
    }
    if (access_decide(ctx->access, req->principal, operation, resource, name) == ACCESS_UNDECIDED) {
        return retriable;
    }
    if (ctx->leader_id == 0) {
        return access_allows(ctx->access, req->principal, operation, resource, name) ? KAFKA_NONE
                                                                                     : retriable;
    }
    return access_check(ctx->access, req->principal, operation, resource, name)
               ? KAFKA_NONE
               : access_error(resource);
}

bool local_may_describe(const struct local_context *ctx,
                        const struct request *req,
                        struct span topic)
{
    return !needs_acl_check(ctx, req) ||
           access_allows(ctx->access, req->principal, ACL_DESCRIBE, ACL_TOPIC, topic);
}

int32_t local_cluster_operations(const struct local_context *ctx, const struct request *req)
{
    int32_t set = access_operations(ctx->access, req->principal, ACL_CLUSTER, ACL_CLUSTER_NAME);
    return (set & 1 << ACL_DESCRIBE) != 0 ? set : 0;
}

int16_t local_check_epoch(int32_t current_leader_epoch)
{
    if (current_leader_epoch == -1 || current_leader_epoch == LOCAL_LEADER_EPOCH) {
        return KAFKA_NONE;
    }
    return current_leader_epoch < LOCAL_LEADER_EPOCH ? KAFKA_FENCED_LEADER_EPOCH
                                                     : KAFKA_UNKNOWN_LEADER_EPOCH;
}

void local_hint(const struct local_context *ctx,
                const char *event,
                struct span key,
                const char *text)
{
    if (ctx->hint != NULL) {
        ctx->hint(ctx->hint_ctx, event, key, text);
    }
}
