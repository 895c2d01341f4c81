/* Delayed requests of a consumer group time out in batches. */
#include "server/core/group/consumer/consumer_runtime.h"
#include "tests/unit/server/core/group/consumer/fixture.h"

static struct group_slot *slot(void)
{
    return state_group(core->state, SPAN_LITERAL("g"));
}

static void add_member(void)
{
    begin(1);
    add_group("g", false);
    struct record_consumer_member member = member_of("g", 0);
    member.client_id = SPAN_LITERAL("c");
    member.client_host = SPAN_LITERAL("/h");
    apply(RECORD_CONSUMER_MEMBER, &member);
}

/* So many joins wait for a target that is never computed. */
static void check_time_out(size_t joins)
{
    add_member();
    lead();
    while (jobs_count == 0) {
        step();
    }
    for (size_t i = 1; i <= joins; i++) {
        struct consumer_group_heartbeat_request *request = first_heartbeat(1);
        request->member_id = names[i];
        send_request(API_ConsumerGroupHeartbeat, 1, request);
    }
    ensure(slot()->runtime->consumer->for_epoch.count == joins);
    now_ms += LIMIT_PROPOSAL_TIMEOUT_MS - 1;
    while (joins > 0) {
        joins -= joins < LIMIT_READY_REQUESTS ? joins : LIMIT_READY_REQUESTS;
        tick();
        const struct consumer_group_heartbeat_response *response = last_response;
        ensure(coordinator_delayed_requests(core) == joins);
        ensure(response->error_code == KAFKA_COORDINATOR_NOT_AVAILABLE);
    }
    end();
}

int main(void)
{
    begin_all();
    check_time_out(LIMIT_READY_REQUESTS);
    check_time_out(3 * LIMIT_READY_REQUESTS + 1);
    arena_close(&arena);
    puts("pass");
    return 0;
}
