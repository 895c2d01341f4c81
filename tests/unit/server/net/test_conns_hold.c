/* What keeps the next request of a connection from beginning: the handler, a quota, and the limit
 * of a user's connections. */
#include <criterion/criterion.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/core/request/principal.h"
#include "server/net/conn_pipeline.h"
#include "server/net/conn_user.h"
#include "tests/unit/server/net/fixture.h"

TestSuite(conns_hold, .init = fixture_set_up);

static const int16_t commit[] = {API_OffsetCommit};

/* R12 (order on a connection). */
Test(conns_hold, no_commit_overtakes_one_that_is_being_decoded)
{
    fixture_begin();
    int fd = fixture_dial();
    fixture_call(fd, 1, 1, commit);
    conn_pipeline_hold(fixture_only_conn(), true);
    fixture_call(fd, 2, 1, commit);
    cr_assert_eq(fixture.started, 1);
    conn_pipeline_hold(fixture_only_conn(), false);
    fixture_iteration();
    cr_assert_eq(fixture.started, 2);
    close(fd);
    fixture_end();
}

Test(conns_hold, no_commit_that_has_waited_is_begun_behind_a_rejected_one)
{
    fixture_begin();
    int fd = fixture_dial();
    fixture_call(fd, 1, 1, commit);
    conn_pipeline_hold(fixture_only_conn(), true);
    fixture_call(fd, 2, 1, commit);
    fixture_call(fd, 3, 1, commit);
    fixture.rejected_key = API_OffsetCommit;
    conn_pipeline_hold(fixture_only_conn(), false);
    fixture_iteration();
    cr_assert_eq(fixture.started, 2);
    close(fd);
    fixture_end();
}

Test(conns_hold, a_join_is_not_abandoned_while_it_is_being_decoded)
{
    static const int16_t join[] = {API_JoinGroup};
    fixture_begin();
    int fd = fixture_dial();
    fixture_call(fd, 1, 1, join);
    conn_pipeline_hold(fixture_only_conn(), true);
    cr_assert_eq(shutdown(fd, SHUT_WR), 0);
    fixture_iteration();
    cr_assert_eq(fixture.gone, 0);
    conn_pipeline_hold(fixture_only_conn(), false);
    fixture_iteration();
    cr_assert_eq(fixture.gone, 1);
    close(fd);
    fixture_end();
}

Test(conns_hold, a_throttled_client_is_served_when_its_time_is_over)
{
    fixture_begin();
    int fd = fixture_dial();
    conn_pipeline_mute(fixture_only_conn(), 3600 * 1000);
    fixture_call(fd, 1, 1, commit);
    cr_assert_eq(fixture.started, 0);
    conn_pipeline_mute(fixture_only_conn(), 1);
    for (int i = 0; i < 1000 && fixture.started == 0; i++) {
        fixture_run_for(1);
    }
    cr_assert_eq(fixture.started, 1);
    close(fd);
    fixture_end();
}

/* Returns a new connection, on which the same user as on all others has sent a commit. */
static int commit_at(const struct config_listener *listener)
{
    int fd = fixture_dial();
    struct conn *conn = LIST_FIRST(&fixture.conns.all);
    conn->listener = listener;
    principal_release(conn->principal);
    conn->principal = principal_new(SPAN_LITERAL("user"), conn->address.bytes);
    conn->has_logged_in = true;
    conn_user_attach(conn);
    fixture_call(fd, 1, 1, commit);
    return fd;
}

Test(conns_hold, connections_of_a_user_count_with_certificates_and_with_passwords)
{
    static const struct config_listener tls = {.name = "A", .has_tls = true};
    static const struct config_listener sasl = {.name = "B", .has_sasl = true};
    fixture.limits.connections_per_user_max = 2;
    fixture_begin();
    int first = commit_at(&tls);
    int second = commit_at(&sasl);
    int third = commit_at(&tls);
    cr_assert_eq(fixture.started, 2);
    fixture_run_until_closed(third);
    close(first);
    close(second);
    close(third);
    fixture_end();
}
