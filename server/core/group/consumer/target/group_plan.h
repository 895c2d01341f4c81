/* The internal request for a dry run of a group's assignor. It writes nothing (balance.h). Errors:
 * GROUP_ID_NOT_FOUND, RESOURCE_NOT_FOUND, and INVALID_REQUEST if the group is classic or empty. */
#ifndef SERVER_CORE_GROUP_CONSUMER_TARGET_GROUP_PLAN_H
#define SERVER_CORE_GROUP_CONSUMER_TARGET_GROUP_PLAN_H

#include "server/core/request/response.h"

/* These are opaque outside the core. The functions at the end read them. */
struct assignor_member;
struct job_totals;

enum { REQUEST_GROUP_PLAN = 20180 };

struct group_plan_request {
    struct span group_id;
    struct span without; /* member id or instance id to drain; may be null */
};

struct planned_move {
    struct span topic;
    struct span shard;
    double load;
    const struct assignor_member *from; /* NULL: none */
    const struct assignor_member *to;   /* NULL: none */
};

/* Allocated entirely in the request's arena. */
struct group_plan_response {
    struct request_error failure;
    struct span assignor;
    int64_t cooldown_ms; /* time until load-based moves are allowed */
    const struct assignor_member *members;
    const struct job_totals *totals; /* one for each member */
    int32_t members_count;
    struct planned_move *moves; /* the first LIMIT_PLANNED_MOVES */
    int32_t moves_count;
    int32_t moves_total;
};

/* A member's share under the current target, and under the plan. */
struct planned_member {
    struct span member_id;
    struct span instance_id; /* may be null */
    int32_t capacity;
    int32_t shard_count_before, shard_count_after;
    double load_before, load_after;
};

/* [index] is below plan->members_count. */
struct planned_member group_plan_member(const struct group_plan_response *plan, int32_t index);
/* The member id of one side of a move; null if [member] is NULL. */
struct span group_plan_member_id(const struct assignor_member *member);

#endif
