#include "tests/unit/server/core/state/apply/consumers.h"

#include "rpc/base/ensure.h"

uint64_t consumers_group(struct state_fixture *fixture, const char *name)
{
    uint64_t group = state_fixture_group(fixture, name);
    struct record_group_upgraded record = {group, 1};
    ensure(state_fixture_put(fixture, RECORD_GROUP_UPGRADED, &record).error == 0);
    return group;
}

struct record_consumer_member consumers_member_record(uint64_t group,
                                                      int32_t epoch,
                                                      const char *member_id)
{
    static struct span topics[1];
    topics[0] = text("t");
    return (struct record_consumer_member){
        .group = group,
        .epoch = epoch,
        .cause = CAUSE_JOIN,
        .member_id = text(member_id),
        .client_id = text("client"),
        .client_host = text("/127.0.0.1"),
        .session_timeout_ms = 45000,
        .rebalance_timeout_ms = 60000,
        .topics = topics,
        .topics_count = 1,
    };
}

uint64_t consumers_join(struct state_fixture *fixture, uint64_t group, const char *member_id)
{
    int32_t epoch = state_fixture_facts(fixture, group)->generation + 1;
    struct record_consumer_member record = consumers_member_record(group, epoch, member_id);
    struct apply_result apply_result = state_fixture_put(fixture, RECORD_CONSUMER_MEMBER, &record);
    ensure(apply_result.error == 0);
    return apply_result.id;
}

struct apply_result consumers_leave(struct state_fixture *fixture, uint64_t group, uint64_t member)
{
    struct record_consumer_removed record = {
        .group = group,
        .members = &member,
        .members_count = 1,
        .epoch = state_fixture_facts(fixture, group)->generation + 1,
        .cause = CAUSE_LEAVE,
    };
    return state_fixture_put(fixture, RECORD_CONSUMER_REMOVED, &record);
}

static struct record_range run_of(struct part part)
{
    return (struct record_range){part.topic, (uint64_t)part.first, (uint64_t)part.count};
}

struct apply_result consumers_target(struct state_fixture *fixture,
                                     uint64_t group,
                                     uint64_t member,
                                     struct part part)
{
    struct record_range range = run_of(part);
    struct record_member_target target = {
        .member = member, .ranges = &range, .ranges_count = part.count > 0};
    struct record_consumer_target record = {
        .group = group,
        .epoch = state_fixture_facts(fixture, group)->generation,
        .assignor = text("uniform"),
        .targets = &target,
        .targets_count = 1,
    };
    return state_fixture_put(fixture, RECORD_CONSUMER_TARGET, &record);
}

struct apply_result consumers_close(struct state_fixture *fixture, uint64_t group, int32_t epoch)
{
    struct record_consumer_target record = {
        .group = group, .epoch = epoch, .assignor = text("range")};
    return state_fixture_put(fixture, RECORD_CONSUMER_TARGET, &record);
}

struct apply_result consumers_step(struct state_fixture *fixture,
                                   uint64_t group,
                                   uint64_t member,
                                   int32_t epoch,
                                   struct part owned,
                                   struct part revoking)
{
    const struct consumer_member *committed =
        member == 0 ? NULL : consumers_member(fixture, group, member);
    struct record_range owned_run = run_of(owned);
    struct record_range revoking_run = run_of(revoking);
    struct record_consumer_current record = {
        .group = group,
        .member = member,
        .epoch = epoch,
        .previous_epoch = committed == NULL ? 0 : committed->epoch,
        .state = revoking.count > 0 ? CONSUMER_UNREVOKED : CONSUMER_STABLE,
        .owned = &owned_run,
        .owned_count = owned.count > 0,
        .revoking = &revoking_run,
        .revoking_count = revoking.count > 0,
    };
    return state_fixture_put(fixture, RECORD_CONSUMER_CURRENT, &record);
}

const struct consumer_member *consumers_member(const struct state_fixture *fixture,
                                               uint64_t group,
                                               uint64_t member)
{
    const struct member *found = group_member_by_id(state_fixture_facts(fixture, group), member);
    return found == NULL ? NULL : found->consumer;
}

uint64_t consumers_owner(const struct state_fixture *fixture,
                         uint64_t group,
                         uint64_t topic,
                         int32_t partition)
{
    const struct member *owner =
        consumer_owner(state_fixture_facts(fixture, group), topic, partition);
    return owner == NULL ? 0 : owner->id;
}

void consumers_check_snapshot(struct state_fixture *fixture)
{
    struct state_fixture other;
    struct buf bytes = state_fixture_snapshot(fixture);
    state_fixture_init(&other);
    ensure(state_restore(other.state, buf_span(&bytes)) == 0);
    ensure(state_totals(other.state)->hash == state_totals(fixture->state)->hash);
    struct buf again = state_fixture_snapshot(&other);
    ensure(span_equal(buf_span(&bytes), buf_span(&again)));
    buf_close(&again);
    buf_close(&bytes);
    state_fixture_close(&other);
}
