/* R37 (confirmed reads): a response counts only for the request that it responds to. The control
 * connection to one peer is played by the test. */
#include <criterion/criterion.h>

#include "raftlog/peer/peer_control.h"
#include "raftlog/peer/peer_link.h"

enum { PEER = 2 };

static struct peer_control control;
static struct peer_link connection;
static uint64_t last_request;
static int responses; /* that were passed on */

/* The linker's names: see CMakeLists.txt. */
// NOLINTBEGIN(bugprone-reserved-identifier)
typeof(dial_start) __wrap_dial_start;
typeof(peer_link_start) __wrap_peer_link_start;
typeof(peer_link_send) __wrap_peer_link_send;

static handshake_cb on_dialed;
static void *dialer;

struct dial *__wrap_dial_start(uv_loop_t *,
                               const struct dial_target *,
                               enum hello_purpose,
                               const struct handshake_self *,
                               handshake_cb done,
                               void *ctx)
{
    on_dialed = done;
    dialer = ctx;
    return nullptr;
}

struct peer_link *__wrap_peer_link_start(struct peer_socket *,
                                         uint64_t,
                                         struct span,
                                         void (*received)(struct peer_link *,
                                                          const struct peer_status *),
                                         void (*)(struct peer_link *),
                                         void *owner)
{
    connection = (struct peer_link){.node_id = PEER, .received = received, .owner = owner};
    return &connection;
}

void __wrap_peer_link_send(struct peer_link *, const struct peer_status *status)
{
    last_request = status->number;
}
// NOLINTEND(bugprone-reserved-identifier)

static bool find(void *, uint64_t, struct dial_target *)
{
    return true;
}

static void describe(void *, uint64_t, struct peer_status *)
{
}

static void dialed(void *, uint64_t, const struct handshake_result *)
{
}

static void on_status(void *, uint64_t, const struct peer_status *, int64_t)
{
    responses++;
}

static void fire(uv_handle_t *handle, void *)
{
    uv_timer_t *timer = (uv_timer_t *)handle;
    timer->timer_cb(timer);
}

/* Runs the peer's timer without advancing the loop's clock, so that no stall ends the connection.
 */
static void end_period(void)
{
    uv_walk(control.loop, fire, nullptr);
}

static void set_up(void)
{
    static const struct peer_control_events events = {
        .find = find, .describe = describe, .dialed = dialed, .on_status = on_status};
    static struct peer_socket socket;
    control = (struct peer_control){.loop = uv_default_loop(), .events = &events};
    peer_control_start(&control);
    peer_control_add(&control, PEER);
    end_period();
    on_dialed(dialer, &(struct handshake_result){.socket = &socket});
}

static void respond(uint64_t number)
{
    connection.received(&connection,
                        &(struct peer_status){.kind = PEER_STATUS_RESPONSE, .number = number});
}

/* The old response may have been written before a read arrived, or before a later term began. */
Test(peer_control, an_old_response_does_not_pass_for_that_of_a_repeated_request, .init = set_up)
{
    uint64_t first = last_request;
    end_period();
    cr_assert_gt(last_request, first);
    respond(first);
    cr_assert_eq(responses, 0);
    respond(last_request);
    cr_assert_eq(responses, 1);
}
