/* What becomes of requests when their client closes its half of the connection, closes all of it,
 * or breaks it. */
#include <criterion/criterion.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/unit/server/net/fixture.h"

TestSuite(conns_end, .init = fixture_set_up);

static const int16_t final_requests[] = {API_OffsetCommit, API_Heartbeat, API_LeaveGroup};

static void shut(int fd)
{
    cr_assert_eq(shutdown(fd, SHUT_WR), 0);
    fixture_iteration();
}

static void reset(int fd)
{
    struct linger linger = {.l_onoff = 1, .l_linger = 0};
    cr_assert_eq(setsockopt(fd, SOL_SOCKET, SO_LINGER, &linger, sizeof linger), 0);
    close(fd);
    fixture_iteration();
}

static void respond_to_next(size_t i)
{
    cr_assert_eq(fixture.started, i + 1);
    fixture_respond(i);
    fixture_iteration();
}

Test(conns_end, a_half_closed_connection_gets_its_responses)
{
    fixture_begin();
    int fd = fixture_dial();
    fixture_call(fd, 1, 3, final_requests);
    shut(fd);
    for (int32_t i = 0; i < 3; i++) {
        cr_assert_eq(fixture.conns.count, 1);
        respond_to_next((size_t)i);
        cr_assert_eq(fixture_next_response(fd), i + 1);
    }
    cr_assert_eq(fixture_next_response(fd), -2);
    cr_assert_eq(fixture.conns.count, 0);
    cr_assert_eq(fixture.gone, 0);
    close(fd);
    fixture_end();
}

/* The first response goes to a closed socket, and the next one cannot be written. */
Test(conns_end, requests_still_run_after_the_client_has_closed)
{
    fixture_begin();
    int fd = fixture_dial();
    fixture_call(fd, 1, 3, final_requests);
    close(fd);
    fixture_iteration();
    for (size_t i = 0; i < 3; i++) {
        respond_to_next(i);
    }
    cr_assert_eq(fixture.conns.count, 0);
    cr_assert_eq(fixture.conns.budget.used, 0);
    fixture_end();
}

Test(conns_end, a_half_closed_connection_is_served_beyond_the_pipeline_limit)
{
    fixture_begin();
    int fd = fixture_dial();
    fixture_send_heartbeats(fd, 1, 2 * fixture.limits.pipeline_max + 1);
    shut(fd);
    fixture.responds_at_once = true;
    fixture_respond(0);
    fixture_iteration();
    for (int32_t i = 1; i <= 2 * (int32_t)fixture.limits.pipeline_max + 1; i++) {
        cr_assert_eq(fixture_next_response(fd), i);
    }
    cr_assert_eq(fixture_next_response(fd), -2);
    close(fd);
    fixture_end();
}

/* The first JoinGroup would wait minutes for other members, so it is dropped. The requests behind
 * it are carried out. */
Test(conns_end, a_join_dies_with_its_client)
{
    static const int16_t keys[] = {API_JoinGroup, API_LeaveGroup, API_JoinGroup};
    fixture_begin();
    int fd = fixture_dial();
    fixture_call(fd, 1, 3, keys);
    cr_assert_eq(fixture.started, 1);
    shut(fd);
    cr_assert_eq(fixture.gone, 1);
    cr_assert_eq(fixture.started, 2);
    fixture_respond(1);
    fixture_iteration();
    cr_assert_eq(fixture_next_response(fd), 2);
    cr_assert_eq(fixture_next_response(fd), -2);
    cr_assert_eq(fixture.started, 3);
    cr_assert_eq(fixture.gone, 2, "also one that is begun only then");
    cr_assert_eq(fixture.conns.requests.in_use, 2);
    close(fd);
    fixture_end();
}

Test(conns_end, a_leave_behind_many_dead_joins_is_carried_out)
{
    static const int16_t keys[] = {API_JoinGroup, API_JoinGroup, API_JoinGroup, API_LeaveGroup};
    fixture_begin();
    int fd = fixture_dial();
    fixture_call(fd, 1, 4, keys);
    shut(fd);
    cr_assert_eq(fixture.gone, 3);
    cr_assert_eq(fixture.started, 4);
    close(fd);
    fixture_end();
}

Test(conns_end, a_half_closed_connection_gets_fetch_responses_at_once)
{
    static const int16_t keys[] = {API_Fetch, API_Heartbeat, API_Fetch};
    fixture_begin();
    fixture.hold_ms = 60000;
    int fd = fixture_dial();
    fixture_call(fd, 1, 1, keys);
    shut(fd);
    cr_assert_eq(fixture_next_response(fd), 1);
    cr_assert_eq(fixture_next_response(fd), -2);
    int later = fixture_dial();
    fixture_call(later, 1, 3, keys);
    shut(later);
    fixture_respond(2);
    fixture_iteration();
    cr_assert_eq(fixture_next_response(later), 1);
    cr_assert_eq(fixture_next_response(later), 2);
    cr_assert_eq(fixture_next_response(later), 3);
    cr_assert_eq(fixture_next_response(later), -2);
    close(fd);
    close(later);
    fixture_end();
}

Test(conns_end, half_a_request_is_dropped)
{
    fixture_begin();
    int fd = fixture_dial();
    fixture_send_heartbeats(fd, 1, 1);
    cr_assert_eq(send(fd, "\0\0", 2, 0), 2);
    shut(fd);
    fixture_respond(0);
    fixture_iteration();
    cr_assert_eq(fixture_next_response(fd), 1);
    cr_assert_eq(fixture_next_response(fd), -2);
    cr_assert_eq(fixture.conns.budget.used, 0);
    close(fd);
    fixture_end();
}

Test(conns_end, a_reset_drops_the_requests_that_have_not_begun)
{
    static const int16_t keys[] = {API_OffsetCommit, API_OffsetCommit, API_Heartbeat};
    fixture_begin();
    int fd = fixture_dial();
    fixture_call(fd, 1, 3, keys);
    cr_assert_eq(fixture.started, 2);
    fixture_respond(1);
    reset(fd);
    cr_assert_eq(fixture.conns.count, 0);
    cr_assert_eq(fixture.gone, 1);
    cr_assert_eq(fixture.conns.requests.in_use, 1);
    fixture_respond(0);
    cr_assert_eq(fixture.conns.requests.in_use, 0);
    cr_assert_eq(fixture.started, 2);
    fixture_end();
}

/* A SyncGroup waits for the group's leader, which may take as long. */
Test(conns_end, a_sync_dies_with_its_client)
{
    static const int16_t keys[] = {API_SyncGroup};
    fixture_begin();
    int fd = fixture_dial();
    fixture_call(fd, 1, 1, keys);
    shut(fd);
    cr_assert_eq(fixture.gone, 1);
    cr_assert_eq(fixture_next_response(fd), -2);
    close(fd);
    fixture_end();
}

/* Returns a connection that has sent a ConsumerGroupHeartbeat, and then closed its half. */
static int heartbeat_and_shutdown(struct consumer_group_heartbeat_request *heartbeat)
{
    static const uint8_t frame[] = {0, 0, 0, 11, 0, API_ConsumerGroupHeartbeat, [12] = 255, 255, 0};
    int fd = fixture_dial();
    cr_assert_eq(send(fd, frame, sizeof frame, 0), sizeof frame);
    fixture_iteration();
    fixture.running[fixture.started - 1]->req.body = heartbeat;
    shut(fd);
    return fd;
}

/* Otherwise its member would hold partitions for a whole session. A leave is carried out. */
Test(conns_end, a_join_of_the_new_protocol_dies_with_its_client)
{
    static struct consumer_group_heartbeat_request leave = {.member_epoch = -1};
    static struct consumer_group_heartbeat_request join = {.member_epoch = 0};
    fixture_begin();
    int leaver = heartbeat_and_shutdown(&leave);
    cr_assert_eq(fixture.gone, 0);
    int joiner = heartbeat_and_shutdown(&join);
    cr_assert_eq(fixture.gone, 1);
    close(leaver);
    close(joiner);
    fixture_end();
}
