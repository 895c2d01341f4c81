#include "server/gateway/proxy/downstream_intercept.h"

#include "server/gateway/listener/intercept.h"
#include "server/system/tasks/lazy_free.h"

static void send_frame(struct downstream *downstream, enum message_kind kind, struct buf *frame)
{
    bool is_authenticated =
        !downstream->listener->has_sasl || downstream->observer.state == SASL_OBSERVER_ACCEPTED;
    mailbox_post(&downstream->thread->mailbox, (struct message){.kind = kind,
                                                                .target = downstream->session,
                                                                .bytes = *frame,
                                                                .number = is_authenticated});
    *frame = BUF_EMPTY;
}

/* ---- Intercepted requests ---- */

static void on_forward(void *ctx, struct buf *frame)
{
    send_frame(ctx, MESSAGE_FORWARD, frame);
}

static void on_pass(void *ctx)
{
    struct downstream *downstream = ctx;
    downstream->intercept = NULL;
    send_frame(downstream, MESSAGE_PASS, &downstream->request);
}

static void on_end(void *ctx, struct buf *frame)
{
    struct downstream *downstream = ctx;
    downstream->intercept = NULL;
    lazy_free_buf(&downstream->endpoint->proxy->server->loop, &downstream->request);
    if (frame == NULL) {
        downstream_reject(downstream, "the node cannot respond to its request");
    } else {
        send_frame(downstream, MESSAGE_RESPOND, frame);
    }
}

static void intercept(struct downstream *downstream, struct buf *request)
{
    static const struct intercept_events events = {
        .forward = on_forward, .end = on_end, .pass = on_pass};
    struct intercept_client client = {.listener = downstream->listener,
                                      .principal = downstream->principal,
                                      .heartbeat = &downstream->heartbeat,
                                      .memo = &downstream->memo};
    downstream->request = *request;
    *request = BUF_EMPTY;
    downstream->intercept = intercept_begin(downstream->endpoint->proxy->owner.frontend, &client,
                                            buf_span(&downstream->request), &events, downstream);
}

/* ---- SASL ---- */

static int64_t clock_ms(const struct downstream *downstream)
{
    return (int64_t)uv_now(&downstream->endpoint->proxy->server->loop);
}

static void log_login_failure(struct downstream *downstream, const char *why)
{
    char client[ADDRESS_TEXT_BYTES];
    struct log_text name;
    address_format(&downstream->address, client);
    downstream->endpoint->counters.client_errors++;
    log_limited(&downstream->endpoint->proxy->rates.login, LOG_LEVEL_WARN,
                "endpoint_login_rejected client=%s listener=%s broker=%d user=\"%s\" why=%s",
                client, downstream->listener->name, downstream->endpoint->broker_id,
                log_text(&name, buf_span(&downstream->observer.name)), why);
}

static void audit(struct downstream *downstream, const char *why)
{
    downstream_audit(downstream, config_mechanism_name(downstream->observer.mechanism), why);
}

static void fail_login(struct downstream *downstream, const char *why)
{
    log_login_failure(downstream, why);
    audit(downstream, why);
}

static void on_sasl_request(struct downstream *downstream, struct buf *request)
{
    bool is_logging_in = downstream->observer.state == SASL_OBSERVER_EXCHANGING;
    const struct config *config = downstream->endpoint->proxy->server->config;
    struct sasl_observer_config rules = {downstream->listener->mechanisms,
                                         config->token_name_claim};
    struct buf response = BUF_EMPTY;
    switch (sasl_observer_request(&downstream->observer, &rules, buf_span(request),
                                  clock_ms(downstream), &response)) {
        case SASL_OBSERVER_RELAY:
            send_frame(downstream, MESSAGE_FORWARD, request);
            break;
        case SASL_OBSERVER_OTHER:
            intercept(downstream, request);
            break;
        case SASL_OBSERVER_RESPOND:
            log_login_failure(downstream, downstream->observer.why);
            send_frame(downstream, MESSAGE_RESPOND, &response);
            break;
        case SASL_OBSERVER_CLOSE:
            log_login_failure(downstream, downstream->observer.why);
            if (is_logging_in) {
                audit(downstream, downstream->observer.why);
            }
            downstream_close(downstream, MESSAGE_CLOSE);
            break;
    }
}

/* After a failed login, closing the connection is left to the broker. */
static void on_sasl_response(struct downstream *downstream, struct buf *response)
{
    sasl_observer_response(&downstream->observer, buf_span(response), clock_ms(downstream));
    bool is_accepted = downstream->observer.state == SASL_OBSERVER_ACCEPTED;
    /* Roster's ACLs and limits cannot apply to a user without a name. */
    if (is_accepted && downstream->observer.name.len == 0) {
        fail_login(downstream, "user-name-unknown");
        downstream_close(downstream, MESSAGE_CLOSE);
        return;
    }

    if (is_accepted) {
        downstream_set_principal(downstream, buf_span(&downstream->observer.name));
        audit(downstream, NULL);
    } else if (downstream->observer.state == SASL_OBSERVER_REJECTED) {
        fail_login(downstream, "broker");
    }
    send_frame(downstream, MESSAGE_RESPOND, response);
    /* This may close the connection, so it comes after the response. */
    if (is_accepted) {
        downstream_count_user(downstream);
    }
}

void downstream_intercept_on_message(struct downstream *downstream, struct message *message)
{
    if (message->kind == MESSAGE_RESPONSE && downstream->intercept != NULL) {
        intercept_responded(downstream->intercept, &message->bytes);
    } else if (message->kind == MESSAGE_RESPONSE) {
        on_sasl_response(downstream, &message->bytes);
    } else if (downstream->listener->has_sasl) {
        on_sasl_request(downstream, &message->bytes);
    } else {
        intercept(downstream, &message->bytes);
    }
}

/* A close during the exchange counts as a failed login: after SaslHandshake v0 a broker rejects by
 * closing, and a client whose token is rejected may disconnect one step before the error. */
void downstream_intercept_close(struct downstream *downstream)
{
    if (downstream->observer.state == SASL_OBSERVER_EXCHANGING &&
        downstream->observer.messages > 0) {
        fail_login(downstream, "closed");
    }
    if (downstream->intercept != NULL) {
        intercept_cancel(downstream->intercept);
    }
    lazy_free_buf(&downstream->endpoint->proxy->server->loop, &downstream->request);
    sasl_observer_close(&downstream->observer);
}
