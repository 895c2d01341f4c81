#include "server/gateway/endpoint/talk.h"

#include "server/gateway/front/consultation.h"
#include "server/system/disposal.h"

static void send_frame(struct guest *guest, enum letter_kind kind, struct buf *frame)
{
    bool is_trusted = !guest->door->has_sasl || guest->witness.state == WITNESS_ACCEPTED;
    mailbox_post(
        &guest->carrier->mailbox,
        (struct letter){.kind = kind, .about = guest->pair, .bytes = *frame, .number = is_trusted});
    *frame = BUF_EMPTY;
}

/* ---- Consultations ---- */

static void on_ask(void *ctx, struct buf *frame)
{
    send_frame(ctx, LETTER_ASK, frame);
}

static void on_end(void *ctx, struct buf *frame)
{
    struct guest *guest = ctx;
    guest->consultation = NULL;
    disposal_buf(&guest->site->endpoints->server->loop, &guest->request);
    if (frame == NULL) {
        guest_expel(guest, "the node cannot answer its request");
    } else {
        send_frame(guest, LETTER_ANSWER, frame);
    }
}

static void consult(struct guest *guest, struct buf *request)
{
    static const struct consultation_events events = {.ask = on_ask, .end = on_end};
    struct consultation_client client = {.door = guest->door, .principal = guest->principal};
    guest->request = *request;
    *request = BUF_EMPTY;
    guest->consultation = consultation_begin(guest->site->endpoints->owner.front, &client,
                                             buf_span(&guest->request), &events, guest);
}

/* ---- Logins ---- */

static int64_t now_of(const struct guest *guest)
{
    return (int64_t)uv_now(&guest->site->endpoints->server->loop);
}

static void log_refusal(struct guest *guest, const char *why)
{
    char client[ADDRESS_TEXT_BYTES];
    struct log_text name;
    address_format(&guest->address, client);
    guest->site->counters.client_errors++;
    log_limited(&guest->site->endpoints->rates.login, LOG_LEVEL_WARN,
                "endpoint_login_refused client=%s listener=%s broker=%d user=\"%s\" why=%s", client,
                guest->door->name, guest->site->broker_id,
                log_text(&name, buf_span(&guest->witness.name)), why);
}

static void audit(struct guest *guest, const char *why)
{
    guest_audit(guest, config_mechanism_name(guest->witness.mechanism), why);
}

/* A login that has begun has failed. */
static void fail_login(struct guest *guest, const char *why)
{
    log_refusal(guest, why);
    audit(guest, why);
}

static void take_request(struct guest *guest, struct buf *request)
{
    bool is_logging_in = guest->witness.state == WITNESS_EXCHANGING;
    const struct config *config = guest->site->endpoints->server->config;
    struct witness_rules rules = {guest->door->mechanisms, config->token_name_claim};
    struct buf answer = BUF_EMPTY;
    switch (witness_request(&guest->witness, &rules, buf_span(request), now_of(guest), &answer)) {
        case WITNESS_RELAY:
            send_frame(guest, LETTER_ASK, request);
            break;
        case WITNESS_OTHER:
            consult(guest, request);
            break;
        case WITNESS_ANSWER:
            log_refusal(guest, guest->witness.why);
            send_frame(guest, LETTER_ANSWER, &answer);
            break;
        case WITNESS_CLOSE:
            log_refusal(guest, guest->witness.why);
            if (is_logging_in) {
                audit(guest, guest->witness.why);
            }
            guest_dismiss(guest, LETTER_CLOSE);
            break;
    }
}

/* After a refusal the broker closes the connection, when it sees fit. */
static void take_reply(struct guest *guest, struct buf *reply)
{
    witness_reply(&guest->witness, buf_span(reply), now_of(guest));
    if (guest->witness.state == WITNESS_ACCEPTED && guest->witness.name.len == 0) {
        fail_login(guest, "user-not-shown");
        guest_dismiss(guest, LETTER_CLOSE);
        return;
    }
    bool is_accepted = guest->witness.state == WITNESS_ACCEPTED;
    if (is_accepted) {
        guest_welcome(guest, buf_span(&guest->witness.name));
        audit(guest, NULL);
    } else if (guest->witness.state == WITNESS_REFUSED) {
        fail_login(guest, "broker");
    }
    send_frame(guest, LETTER_ANSWER, reply);
    if (is_accepted) {
        guest_count(guest);
    }
}

void talk_read(struct guest *guest, struct letter *letter)
{
    if (letter->kind == LETTER_REPLY && guest->consultation != NULL) {
        consultation_replied(guest->consultation, &letter->bytes);
    } else if (letter->kind == LETTER_REPLY) {
        take_reply(guest, &letter->bytes);
    } else if (guest->door->has_sasl) {
        take_request(guest, &letter->bytes);
    } else {
        consult(guest, &letter->bytes);
    }
}

/* After SaslHandshake v0 a broker refuses by closing. And a client whose token is refused learns it
 * one step before the error, so it may leave then. */
void talk_close(struct guest *guest)
{
    if (guest->witness.state == WITNESS_EXCHANGING && guest->witness.messages > 0) {
        fail_login(guest, "closed");
    }
    if (guest->consultation != NULL) {
        consultation_cancel(guest->consultation);
    }
    disposal_buf(&guest->site->endpoints->server->loop, &guest->request);
    witness_close(&guest->witness);
}
