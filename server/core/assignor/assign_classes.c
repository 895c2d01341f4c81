#include "server/core/assignor/assign_classes.h"

#include "rpc/base/ensure.h"

const struct assignor_subscription **assign_classes_make(struct assign_plan *plan)
{
    const struct assignor_input *input = plan->input;
    /* Per subscription: its class + 1, or 0 if not seen yet. */
    int32_t *known = assign_plan_ints(plan, input->subscription_count);
    const struct assignor_subscription **subscriptions =
        arena_alloc(plan->arena, (size_t)input->subscription_count * sizeof *subscriptions);
    plan->class_of = assign_plan_ints(plan, plan->member_count);
    if (plan->is_one_subscription) {
        subscriptions[0] = input->subscriptions;
        plan->class_count = 1;
        return subscriptions;
    }

    for (int32_t i = 0; i < plan->member_count; i++) {
        int32_t subscription = assign_plan_member(plan, i)->subscription;
        ensure(subscription >= 0 && subscription < input->subscription_count);
        if (known[subscription] == 0) {
            subscriptions[plan->class_count] = &input->subscriptions[subscription];
            plan->class_count++;
            known[subscription] = plan->class_count;
        }
        plan->class_of[i] = known[subscription] - 1;
    }
    return subscriptions;
}

/* Partition refinement over the topics: each class splits every topic group that it subscribes to
 * only in part. The arrays are indexed by group. */
struct refinement {
    int32_t *size;    /* number of topics */
    int32_t *inside;  /* how many of them the current class subscribes to */
    int32_t *moved;   /* the new group that these move to; 0: none */
    int32_t *touched; /* list of the groups that the current class intersects */
    int32_t count;
};

static void check_subscription(const struct assign_plan *plan,
                               const struct assignor_subscription *subscription)
{
    int32_t last = -1;
    for (int32_t i = 0; i < subscription->topic_count; i++) {
        ensure(subscription->topics[i] > last);
        last = subscription->topics[i];
    }
    ensure(last < plan->input->topic_count);
}

static void split(struct assign_plan *plan,
                  struct refinement *groups,
                  const struct assignor_subscription *subscription)
{
    const int32_t *topics = subscription->topics;
    int32_t touched = 0;
    for (int32_t i = 0; i < subscription->topic_count; i++) {
        int32_t group = plan->group_of[topics[i]];
        if (groups->inside[group] == 0) {
            groups->touched[touched++] = group;
        }
        groups->inside[group]++;
    }

    /* If the class has only some topics of a group, those form a new group. */
    for (int32_t i = 0; i < subscription->topic_count; i++) {
        int32_t group = plan->group_of[topics[i]];
        if (groups->inside[group] == groups->size[group]) {
            continue;
        }
        if (groups->moved[group] == 0) {
            groups->moved[group] = groups->count++;
        }
        plan->group_of[topics[i]] = groups->moved[group];
    }

    /* Visiting only the touched groups keeps the cost proportional to the subscription. */
    for (int32_t i = 0; i < touched; i++) {
        int32_t group = groups->touched[i];
        if (groups->moved[group] != 0) {
            groups->size[groups->moved[group]] = groups->inside[group];
            groups->size[group] -= groups->inside[group];
        }
        groups->inside[group] = 0;
        groups->moved[group] = 0;
    }
}

/* Numbers the groups by their first topic. A topic without a subscriber or without an assignable
 * partition is in no group. */
static void renumber(struct assign_plan *plan, struct refinement *groups)
{
    int32_t *number = groups->moved; /* reused for each group's new number + 1; 0: none yet */
    memset(number, 0, (size_t)groups->count * sizeof *number);
    for (int32_t t = 0; t < plan->input->topic_count; t++) {
        int32_t group = plan->group_of[t];
        if (group == 0 || plan->pool.assignable[t] == 0) {
            plan->group_of[t] = -1;
            continue;
        }
        if (number[group] == 0) {
            plan->group_count++;
            number[group] = plan->group_count;
        }
        plan->group_of[t] = number[group] - 1;
    }
}

/* With one class there is one group: the topics that the class has. */
static void group_for_one(struct assign_plan *plan,
                          const struct assignor_subscription *subscription)
{
    memset(plan->group_of, -1, (size_t)plan->input->topic_count * sizeof *plan->group_of);
    for (int32_t i = 0; i < subscription->topic_count; i++) {
        int32_t topic = subscription->topics[i];
        if (plan->pool.assignable[topic] > 0) {
            plan->group_of[topic] = 0;
            plan->group_count = 1;
        }
    }
}

void assign_classes_group_topics(struct assign_plan *plan,
                                 const struct assignor_subscription **subscriptions)
{
    int32_t topics = plan->input->topic_count;
    plan->group_of = assign_plan_ints(plan, topics);
    for (int32_t c = 0; c < plan->class_count; c++) {
        check_subscription(plan, subscriptions[c]);
    }
    if (plan->class_count == 1) {
        group_for_one(plan, subscriptions[0]);
        return;
    }

    /* All topics begin in group 0. It counts one topic more than there are, so that no class ever
     * has all of it. Only the topics without a subscriber therefore remain there. */
    struct refinement groups = {
        .size = assign_plan_ints(plan, topics + 2),
        .inside = assign_plan_ints(plan, topics + 2),
        .moved = assign_plan_ints(plan, topics + 2),
        .touched = assign_plan_ints(plan, topics + 2),
        .count = 1,
    };
    groups.size[0] = topics + 1;
    for (int32_t c = 0; c < plan->class_count; c++) {
        split(plan, &groups, subscriptions[c]);
    }
    renumber(plan, &groups);
}
