#include <criterion/criterion.h>

#include "rpc/kafka/frame.h"
#include "server/gateway/listener/sasl_observer.h"

static struct sasl_observer observer;
static const struct sasl_observer_config rules = {(1 << CONFIG_MECHANISMS) - 1, "sub"};
static int version; /* of SaslAuthenticate; -1: the messages are bare */

static void tear_down(void)
{
    sasl_observer_close(&observer);
}

TestSuite(sasl_observer, .fini = tear_down);

static enum sasl_observer_action show(struct buf *frame, int64_t now_ms)
{
    struct buf response = BUF_EMPTY;
    frame_end_response(frame, 0);
    enum sasl_observer_action action =
        sasl_observer_request(&observer, &rules, buf_span(frame), now_ms, &response);
    cr_assert_eq(response.len > 0, action == SASL_OBSERVER_RESPOND);
    buf_close(&response);
    buf_close(frame);
    return action;
}

static enum sasl_observer_action forward(int key,
                                         int in_version,
                                         const void *request,
                                         int64_t now_ms)
{
    struct buf frame = BUF_EMPTY;
    frame_begin_request(&frame, api_find(key), in_version, 7, SPAN_EMPTY);
    if (request != NULL) {
        codec_encode(api_find(key)->request(), in_version, request, &frame);
    }
    return show(&frame, now_ms);
}

static void respond(int key, int in_version, const void *response)
{
    struct buf frame = BUF_EMPTY;
    frame_begin_response(&frame, api_find(key), in_version, 7);
    codec_encode(api_find(key)->response(), in_version, response, &frame);
    sasl_observer_response(&observer, buf_span(&frame), 1000);
    buf_close(&frame);
}

static void step_handshake(const char *mechanism, int16_t error)
{
    struct sasl_handshake_request request = {.mechanism = span_from_cstr(mechanism)};
    cr_assert_eq(forward(API_SaslHandshake, version >= 0, &request, 0), SASL_OBSERVER_RELAY);
    respond(API_SaslHandshake, version >= 0,
            &(struct sasl_handshake_response){.error_code = error});
}

static void begin(const char *mechanism)
{
    sasl_observer_close(&observer);
    observer = (struct sasl_observer){0};
    step_handshake(mechanism, 0);
}

static void exchange(struct span sent, struct span received, int16_t error)
{
    if (version >= 0) {
        struct sasl_authenticate_request request = {.auth_bytes = sent};
        cr_assert_eq(forward(API_SaslAuthenticate, version, &request, 0), SASL_OBSERVER_RELAY);
        respond(API_SaslAuthenticate, version,
                &(struct sasl_authenticate_response){
                    .error_code = error, .auth_bytes = received, .session_lifetime_ms = 500});
        return;
    }
    struct buf frame = BUF_EMPTY;
    buf_put_be32(&frame, 0);
    buf_append(&frame, sent.data, sent.len);
    cr_assert_eq(show(&frame, 0), SASL_OBSERVER_RELAY);
    buf_put_be32(&frame, (uint32_t)received.len);
    buf_append(&frame, received.data, received.len);
    sasl_observer_response(&observer, buf_span(&frame), 1000);
    buf_close(&frame);
}

static bool is_accepted_as(const char *name)
{
    return observer.state == SASL_OBSERVER_ACCEPTED &&
           span_compare(buf_span(&observer.name), span_from_cstr(name)) == 0;
}

/* The claims are {"sub":"eve?>"}, which need the alphabet for URLs. */
#define TOKEN SPAN_LITERAL("n,,\1auth=Bearer e30.eyJzdWIiOiJldmU_PiJ9.\1\1")

Test(sasl_observer, learns_the_name_with_each_mechanism_and_version)
{
    for (version = -1; version <= 2; version++) {
        begin("PLAIN");
        exchange(SPAN_LITERAL("\0ann\0secret"), SPAN_EMPTY, 0);
        cr_assert(is_accepted_as("ann"));
        cr_assert_eq(observer.ends_ms, version >= 1 ? 1500 : INT64_MAX);
        begin("SCRAM-SHA-512");
        exchange(SPAN_LITERAL("n,,n=b=2Cb,r=x"), SPAN_LITERAL("v=early"), 0);
        cr_assert_eq(observer.state, SASL_OBSERVER_EXCHANGING);
        exchange(SPAN_LITERAL("c=biws"), SPAN_LITERAL("v=proof"), 0);
        cr_assert(is_accepted_as("b,b"));
        begin("OAUTHBEARER");
        exchange(TOKEN, SPAN_EMPTY, 0);
        cr_assert(is_accepted_as("eve?>"));
        begin("OAUTHBEARER");
        exchange(SPAN_LITERAL("n,,\1auth=Bearer opaque\1\1"), SPAN_EMPTY, 0);
        cr_assert(is_accepted_as(""));
    }
}

Test(sasl_observer, accepts_nobody_whom_the_broker_rejects)
{
    version = 2;
    begin("PLAIN");
    exchange(SPAN_LITERAL("\0ann\0wrong"), SPAN_EMPTY, 58);
    cr_assert_eq(observer.state, SASL_OBSERVER_REJECTED);
    cr_assert_eq(forward(API_ApiVersions, 0, NULL, 0), SASL_OBSERVER_CLOSE);
    begin("OAUTHBEARER");
    exchange(TOKEN, SPAN_LITERAL("{\"status\":\"invalid_token\"}"), 0);
    exchange(SPAN_LITERAL("\1"), SPAN_EMPTY, 0);
    cr_assert_eq(forward(API_Metadata, 1, NULL, 0), SASL_OBSERVER_CLOSE);
    begin("SCRAM-SHA-256");
    exchange(SPAN_LITERAL("n,,n=bob,r=x"), SPAN_LITERAL("r=xy"), 0);
    exchange(SPAN_LITERAL("c=biws"), SPAN_LITERAL("e=invalid-proof"), 0);
    cr_assert_eq(forward(API_Metadata, 1, NULL, 0), SASL_OBSERVER_CLOSE);
    observer.state = SASL_OBSERVER_NEW;
    step_handshake("PLAIN", 33);
    cr_assert_eq(observer.state, SASL_OBSERVER_REJECTED);
}

Test(sasl_observer, allows_only_api_versions_before_a_login_and_nothing_after_its_end)
{
    version = 1;
    cr_assert_eq(forward(API_ApiVersions, 0, NULL, 0), SASL_OBSERVER_OTHER);
    cr_assert_eq(forward(API_Metadata, 1, NULL, 0), SASL_OBSERVER_CLOSE);
    begin("PLAIN");
    exchange(SPAN_LITERAL("\0ann\0secret"), SPAN_EMPTY, 0);
    step_handshake("PLAIN", 0);
    cr_assert_eq(observer.state, SASL_OBSERVER_EXCHANGING);
    exchange(SPAN_LITERAL("\0ann\0secret"), SPAN_EMPTY, 0);
    cr_assert_eq(forward(API_Metadata, 1, NULL, 1499), SASL_OBSERVER_OTHER);
    cr_assert_eq(forward(API_Metadata, 1, NULL, 1500), SASL_OBSERVER_CLOSE);
}

Test(sasl_observer, rejects_a_mechanism_that_it_cannot_follow)
{
    struct sasl_handshake_request request = {.mechanism = SPAN_LITERAL("GSSAPI")};
    cr_assert_eq(forward(API_SaslHandshake, 1, &request, 0), SASL_OBSERVER_RESPOND);
}
