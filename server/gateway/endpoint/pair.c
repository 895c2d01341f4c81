#include "server/gateway/endpoint/pair.h"

#include <errno.h>
#include <openssl/ssl.h>
#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>

#include "rpc/ensure.h"
#include "server/gateway/endpoint/carrier.h"
#include "server/gateway/endpoint/replies.h"
#include "server/gateway/endpoint/requests.h"
#include "server/tls/tls_context.h"

static int64_t now_of(const struct pair *pair)
{
    return (int64_t)uv_now(&pair->carrier->sides.loop);
}

static void tell(struct pair *pair, enum letter_kind kind, struct span bytes)
{
    struct letter letter = {.kind = kind, .about = pair->terms.guest, .number = (int)pair->end};
    buf_append(&letter.bytes, bytes.data, bytes.len);
    mailbox_post(&pair->carrier->all->main, letter);
}

void pair_consult(struct pair *pair, enum letter_kind kind, struct span frame)
{
    pair->talk = PAIR_TALK_AT_LOOP;
    pair->lent = frame.len;
    tell(pair, kind, frame);
}

/* ---- The end ---- */

void pair_end(struct pair *pair, enum pair_end end, const char *format, ...)
{
    if (pair->phase == PAIR_ENDED) {
        return;
    }
    char text[300];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    buf_append(&pair->why, text, strlen(text) + 1);
    bool lacks_broker = pair->phase == PAIR_CALLING;
    pair->end = end;
    pair->phase = PAIR_ENDED;
    side_flush(&pair->client);
    if (lacks_broker) {
        side_reset(&pair->client);
    } else {
        side_close(&pair->client);
    }
    if (pair->broker.fd >= 0) {
        side_flush(&pair->broker);
        side_close(&pair->broker);
    }
    alarm_close(&pair->alarm);
    LIST_REMOVE(pair, link);
    carrier_charge(pair, 0);
}

static void end_if_over(struct pair *pair)
{
    struct side *client = &pair->client;
    struct side *broker = &pair->broker;
    bool is_told = !side_is_behind(client) && pair->talk != PAIR_TALK_AT_LOOP;
    bool has_asked_all = !pair->is_stalled && pair->talk == PAIR_TALK_NONE;
    if (side_failure(client) != NULL) {
        pair_end(pair, PAIR_END_CLIENT_TLS, "%s", side_failure(client));
    } else if (client->is_deaf) {
        pair_end(pair, PAIR_END_ORDERLY, "the client has gone");
    } else if (broker->has_ended && is_told && side_failure(broker) != NULL) {
        pair_end(pair, PAIR_END_BROKER_TLS, "%s", side_failure(broker));
    } else if (broker->has_ended && is_told) {
        pair_end(pair, PAIR_END_ORDERLY, "the %s has closed",
                 broker->is_shut ? "client" : "broker");
    } else if (side_is_behind(broker)) {
        return;
    } else if (pair->is_draining && pair->request_left == 0 && is_told && replies_are_in(pair)) {
        pair_end(pair, PAIR_END_ORDERLY, "the node stops");
    } else if (client->has_ended && has_asked_all) {
        side_shut(broker);
    }
}

/* ---- The beginning ---- */

/* Tries the next of the broker's addresses. */
static void call(struct pair *pair)
{
    while (pair->tried < pair->terms.addresses) {
        const union lookup_address *to = &pair->terms.address[pair->tried++];
        socklen_t len = to->any.sa_family == AF_INET ? sizeof to->v4 : sizeof to->v6;
        int fd = socket(to->any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        if (fd >= 0 && (connect(fd, &to->any, len) == 0 || errno == EINPROGRESS)) {
            side_open(&pair->broker, fd);
            pair->open_sides++;
            pair->called_ms = now_of(pair);
            return;
        }
        pair->refusal = errno;
        if (fd >= 0) {
            close(fd);
        }
    }
    char text[100];
    bool is_ours = pair->refusal == EMFILE || pair->refusal == ENFILE;
    pair_end(pair, is_ours ? PAIR_END_FILES : PAIR_END_CONNECT, "%s",
             strerror_r(pair->refusal, text, sizeof text));
}

/* on_closed() calls the next address. */
static void give_up_address(struct pair *pair, int refusal)
{
    pair->refusal = refusal;
    pair->called_ms = now_of(pair);
    side_close(&pair->broker);
}

/* Takes a handshake further. Returns whether it is over; if it has failed, so is the pair. */
static bool shake(struct pair *pair, struct side *side, enum pair_end failure)
{
    if (side_is_shaking(side)) {
        side_receive(side);
    }
    side_flush(side);
    if (side_failure(side) != NULL) {
        pair_end(pair, failure, "%s", side_failure(side));
    } else if (side_is_shaking(side) && side->has_ended && !tls_session_is_busy(side->tls)) {
        bool is_probe = side == &pair->client && !tls_session_has_spoken(side->tls);
        pair_end(pair, is_probe ? PAIR_END_ORDERLY : failure, "the other side has closed");
    }
    return pair->phase != PAIR_ENDED && !side_is_shaking(side);
}

static void greet(struct pair *pair)
{
    if (!shake(pair, &pair->client, PAIR_END_CLIENT_TLS)) {
        return;
    }
    if (pair->client.tls != NULL) {
        tell(pair, LETTER_GREETED, tls_session_user(pair->client.tls));
    }
    pair->is_stranger = pair->terms.needs_login;
    pair->phase = PAIR_CALLING;
    call(pair);
}

static void await_broker(struct pair *pair)
{
    struct side *broker = &pair->broker;
    side_flush(&pair->client);
    if (broker->fd < 0 || (broker->tls == NULL && !broker->is_writable)) {
        return;
    }
    if (broker->tls == NULL) {
        int refusal = 0;
        getsockopt(broker->fd, SOL_SOCKET, SO_ERROR, &refusal, &(socklen_t){sizeof refusal});
        if (refusal != 0) {
            give_up_address(pair, refusal);
            return;
        }
        if (pair->terms.broker_tls != NULL) {
            const struct pair_terms *terms = &pair->terms;
            SSL *ssl = tls_context_call(terms->broker_tls, terms->host, terms->checks_host);
            side_secure(broker, ssl, false);
        }
    }
    if (shake(pair, broker, PAIR_END_BROKER_TLS)) {
        pair->phase = PAIR_OPEN;
    }
}

/* ---- Time ---- */

/* Each address has an equal share of the time, so that a silent one leaves some to the next. */
static int64_t call_due_ms(const struct pair *pair)
{
    int shares = pair->broker.tls == NULL ? pair->terms.addresses : 1;
    return pair->phase == PAIR_CALLING ? pair->called_ms + pair->terms.connect_ms / shares
                                       : INT64_MAX;
}

static int64_t stranger_due_ms(const struct pair *pair)
{
    return pair->is_stranger ? pair->opened_ms + pair->terms.stranger_ms : INT64_MAX;
}

/* The main loop limits its own part of a consultation. It keeps memory for the reply meanwhile, for
 * which other clients may wait. */
static int64_t reply_due_ms(const struct pair *pair)
{
    return pair->talk == PAIR_TALK_AT_BROKER ? pair->asked_ms + pair->terms.request_ms : INT64_MAX;
}

static int64_t idle_due_ms(const struct pair *pair)
{
    const struct pair_terms *terms = &pair->terms;
    if (pair->client.has_hung_up || pair->broker.has_hung_up) {
        return pair->stirred_ms + terms->request_ms;
    }
    return pair->stirred_ms + terms->idle_ms + (replies_are_in(pair) ? 0 : terms->request_ms);
}

/* ---- Events ---- */

/* Reads once each way. Returns whether it must be called again: more of a frame has come already,
 * and the last packet waits to be filled with it. */
static bool move(struct pair *pair, bool may_go_on)
{
    size_t replied = replies_move(pair);
    if (pair->phase != PAIR_OPEN) {
        return false;
    }
    bool reply_goes_on =
        may_go_on && replied > 0 && pair->reply_left > 0 && side_has_more(&pair->broker);
    size_t sent = side_send(&pair->client, reply_goes_on);
    size_t asked = requests_move(pair);
    if (pair->phase != PAIR_OPEN) {
        return false;
    }
    bool request_goes_on =
        may_go_on && asked > 0 && pair->request_left > 0 && side_has_more(&pair->client);
    sent += side_send(&pair->broker, request_goes_on);
    if (replied + sent + asked > 0) {
        pair->stirred_ms = now_of(pair);
    }
    if (asked > 0) {
        atomic_fetch_add_explicit(&pair->terms.traffic->request_bytes, asked, memory_order_relaxed);
    }
    if (replied > 0) {
        atomic_fetch_add_explicit(&pair->terms.traffic->reply_bytes, replied, memory_order_relaxed);
    }
    end_if_over(pair);
    return pair->phase == PAIR_OPEN && (reply_goes_on || request_goes_on);
}

/* When the time is over, the bytes of a slow sender pass. That must be well before it would count
 * as idle. */
static void gather(struct pair *pair)
{
    int64_t most_ms = pair->terms.idle_ms / 4;
    int64_t due_ms = pair->stirred_ms + (most_ms < RELAY_GATHER_MS ? most_ms : RELAY_GATHER_MS);
    bool has_time = now_of(pair) < due_ms;
    side_gather(&pair->client, has_time ? pair->request_left : 0);
    side_gather(&pair->broker, has_time ? pair->reply_left : 0);
    if (pair->client.low_water > 0 || pair->broker.low_water > 0) {
        alarm_ask(&pair->alarm, due_ms);
    }
}

/* Does all that can be done now, and says what to wait for. */
static void stir(void *ctx)
{
    struct pair *pair = ctx;
    if (pair->phase == PAIR_GREETING) {
        greet(pair);
    } else if (pair->phase == PAIR_CALLING) {
        await_broker(pair);
    }
    bool goes_on = pair->phase == PAIR_OPEN;
    for (int reads = 1; goes_on; reads++) {
        goes_on = move(pair, reads < RELAY_READS_PER_TURN);
    }
    if (pair->phase == PAIR_ENDED) {
        return;
    }
    bool is_open = pair->phase == PAIR_OPEN;
    gather(pair);
    side_watch(&pair->client, is_open ? requests_may_read(pair) : pair->phase == PAIR_GREETING,
               false);
    side_watch(&pair->broker, is_open ? replies_may_read(pair) : pair->broker.tls != NULL,
               !is_open && pair->broker.tls == NULL);
    alarm_ask(&pair->alarm, call_due_ms(pair));
    alarm_ask(&pair->alarm, stranger_due_ms(pair));
    alarm_ask(&pair->alarm, reply_due_ms(pair));
    alarm_ask(&pair->alarm, idle_due_ms(pair));
    carrier_charge(pair, side_held(&pair->client) + side_held(&pair->broker) + pair->lent);
}

static void on_alarm(void *ctx)
{
    struct pair *pair = ctx;
    int64_t now_ms = now_of(pair);
    if (now_ms >= call_due_ms(pair) && pair->broker.fd >= 0) {
        give_up_address(pair, ETIMEDOUT);
    } else if (now_ms >= stranger_due_ms(pair)) {
        pair_end(pair, PAIR_END_STRANGER,
                 "it has not authenticated within connections.max.unauthenticated.ms");
    } else if (now_ms >= reply_due_ms(pair)) {
        pair_end(pair, PAIR_END_SILENT, "a client's request at an endpoint");
    } else if (now_ms >= idle_due_ms(pair)) {
        pair_end(pair, PAIR_END_IDLE, "no byte has moved for %lld ms",
                 (long long)(now_ms - pair->stirred_ms));
    }
    stir(pair);
}

/* The alarm closes in the same turn, so it is gone before LETTER_FORGET can be read. */
static void on_closed(void *ctx)
{
    struct pair *pair = ctx;
    pair->open_sides--;
    if (pair->phase == PAIR_CALLING) {
        call(pair);
        stir(pair);
    } else if (pair->open_sides == 0) {
        tell(pair, LETTER_ENDED, buf_span(&pair->why));
    }
}

static void open_pair(struct pair *pair)
{
    struct sides *sides = &pair->carrier->sides;
    pair->client = pair->broker =
        (struct side){.sides = sides, .stirred = stir, .closed = on_closed, .ctx = pair, .fd = -1};
    pair->opened_ms = pair->stirred_ms = now_of(pair);
    pair->is_stranger = true;
    pair->is_trusted = !pair->terms.needs_login;
    pair->open_sides = 1;
    LIST_INSERT_HEAD(&pair->carrier->pairs, pair, link);
    alarm_init(&pair->alarm, &sides->loop, on_alarm, pair);
    side_open(&pair->client, pair->terms.fd);
    if (pair->terms.client_tls != NULL) {
        SSL *ssl = SSL_new(pair->terms.client_tls);
        ensure(ssl != NULL);
        SSL_set_accept_state(ssl);
        side_secure(&pair->client, ssl, pair->terms.is_crowded);
    }
}

struct pair *pair_new(struct carrier *carrier, const struct pair_terms *terms)
{
    struct pair *pair = calloc(1, sizeof *pair);
    ensure(pair != NULL);
    pair->terms = *terms;
    pair->carrier = carrier;
    return pair;
}

void pair_read(struct letter *letter)
{
    struct pair *pair = letter->about;
    if (letter->kind == LETTER_FORGET) {
        SSL_CTX_free(pair->terms.client_tls);
        SSL_CTX_free(pair->terms.broker_tls);
        buf_close(&pair->why);
        free(pair);
        return;
    }
    if (pair->phase == PAIR_ENDED) {
        return;
    }
    if (letter->kind == LETTER_OPEN) {
        open_pair(pair);
    } else if (letter->kind == LETTER_ASK) {
        pair->talk = PAIR_TALK_AT_BROKER;
        pair->asked_ms = now_of(pair);
        pair->lent = 0;
        side_put(&pair->broker, buf_span(&letter->bytes));
    } else if (letter->kind == LETTER_ANSWER) {
        pair->talk = PAIR_TALK_NONE;
        pair->lent = 0;
        pair->is_trusted = letter->number != 0;
        pair->is_stranger &= !pair->is_trusted;
        side_put(&pair->client, buf_span(&letter->bytes));
    } else if (letter->kind == LETTER_DRAIN && pair->phase == PAIR_OPEN) {
        pair->is_draining = true;
    } else {
        pair_end(pair, PAIR_END_ORDERLY, "the node has closed it");
    }
    stir(pair);
}
