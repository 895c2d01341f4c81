#include "server/gateway/front/consultation.h"

#include <stdlib.h>

#include "rpc/limits.h"
#include "server/gateway/front/front.h"
#include "server/net/conn_account.h"
#include "server/net/conn_pipeline.h"
#include "server/net/conn_reply.h"
#include "server/system/disposal.h"

enum stage { FOR_FACTS, BEGINNING, FOR_ROOM, ASKING, ENDING };

/* Replies that are expected to be smaller need no reservation. */
enum { SMALL_BYTES = 65536 };

struct consultation {
    struct front *front;
    struct consultation_client client;
    const struct consultation_events *events; /* NULL: it was cancelled */
    void *ctx;
    enum stage stage;
    TAILQ_ENTRY(consultation) link; /* while it waits */
    int64_t due_ms;                 /* FOR_FACTS and FOR_ROOM */
    struct chore *chore;            /* BEGINNING and ENDING */

    struct amendment amendment;
    enum amendment_step step;
    struct directory *directory;
    struct arena arena;
    struct client_memo memo; /* at an endpoint */
    struct buf reply;
    size_t charged, reserved;
};

/* ---- Memory ---- */

/* An endpoint's client has no connection here, so its bytes count as those of a closed one. */
static void charge_for(struct consultation *c, size_t bytes)
{
    struct budget *budget = &c->front->server->conns.budget;
    if (c->client.conn != NULL) {
        conn_account_give(c->client.conn, c->charged);
        conn_account_take(c->client.conn, bytes);
    } else {
        budget_give(budget, c->charged);
        budget_take(budget, bytes);
        budget->abandoned += bytes - c->charged;
    }
    c->charged = bytes;
}

static void charge(void *data)
{
    struct consultation *c = data;
    const struct amendment *a = &c->amendment;
    charge_for(c, c->arena.held + c->reply.cap + a->out.cap + a->scratch.cap);
}

/* The reply and its amended copy are there at the same time. */
static size_t room_needed(const struct consultation *c)
{
    return c->amendment.expected_bytes < SMALL_BYTES ? 0 : 2 * c->amendment.expected_bytes;
}

static bool is_metadata(const struct consultation *c)
{
    return c->amendment.header.api_key == API_Metadata;
}

static struct front_line *line_of(const struct consultation *c)
{
    return &c->front->lines[is_metadata(c) ? FRONT_LINE_METADATA : FRONT_LINE_OTHERS];
}

/* Large replies to Metadata may take half of the budget, and others a quarter. So a crowd that asks
 * for all topics waits in line, and nobody's connection is closed for it. */
static bool has_room(const struct consultation *c)
{
    size_t reserved = line_of(c)->reserved;
    size_t share = c->front->server->conns.budget.max / (is_metadata(c) ? 2 : 4);
    return reserved == 0 || reserved + room_needed(c) <= share;
}

static void free_consultation(struct consultation *c)
{
    struct front *front = c->front;
    uv_loop_t *loop = &front->server->loop;
    charge_for(c, 0);
    line_of(c)->reserved -= c->reserved;
    if (c->reserved > 0 && !TAILQ_EMPTY(&line_of(c)->waiting)) {
        alarm_ask(&front->alarm, (int64_t)uv_now(loop));
    }
    disposal_buf(loop, &c->amendment.out);
    disposal_buf(loop, &c->amendment.scratch);
    disposal_buf(loop, &c->reply);
    disposal_arena(loop, &c->arena);
    directory_release(c->directory);
    principal_release(c->client.principal);
    free(c);
}

/* ---- Steps ---- */

static void end(struct consultation *c)
{
    const struct amendment *a = &c->amendment;
    struct conns *conns = &c->front->server->conns;
    if (a->fault != NULL) {
        struct log_text client_id;
        conns->counters.bad_requests++;
        log_limited(&conns->rates.bad_requests, LOG_LEVEL_WARN,
                    "bad_request effect=closed client=%s client_id=\"%s\" api=%d version=%d why=%s",
                    c->client.conn != NULL ? c->client.conn->client_host : "(endpoint)",
                    log_text(&client_id, a->header.client_id), a->header.api_key,
                    a->header.api_version, a->fault);
    }
    if (c->step == AMENDMENT_ANSWER && c->client.conn != NULL && a->api != NULL) {
        conn_reply_count(conns, a->api, a->error);
    }
    charge_for(c, 0);
    c->client.conn = NULL; /* end() may close it */
    c->events->end(c->ctx, c->step == AMENDMENT_ANSWER ? &c->amendment.out : NULL);
    free_consultation(c);
}

/* ask() may cancel the consultation, so the request must not belong to it. */
static void ask(struct consultation *c)
{
    uv_loop_t *loop = &c->front->server->loop;
    struct buf frame = c->amendment.out;
    c->amendment.out = BUF_EMPTY;
    c->stage = ASKING;
    c->reserved = room_needed(c);
    line_of(c)->reserved += c->reserved;
    c->front->counters.asked++;
    c->events->ask(c->ctx, &frame);
    disposal_buf(loop, &frame);
}

static void work(void *data, struct pace *pace)
{
    struct consultation *c = data;
    struct amendment *a = &c->amendment;
    struct conn *conn = c->client.conn;
    struct directory *before = c->directory;
    a->directory = c->directory = directory_hold(c->front->directory);
    directory_release(before);
    a->local = dispatch_local_context(&c->front->server->dispatch, c->client.door,
                                      conn != NULL ? &conn->memo : &c->memo);
    a->local.cluster_id =
        span_is_null(a->directory->cluster_id) ? "" : (const char *)a->directory->cluster_id.data;
    c->step = c->stage == BEGINNING
                  ? amendment_begin(a, pace)
                  : amendment_end(a, c->reply.len == 0 ? SPAN_NULL : buf_span(&c->reply), pace);
}

/* Roster's request_percentage counts for this work, too. The reply tells only Kafka's throttle. */
static void bill(const struct consultation *c)
{
    struct dispatch *dispatch = &c->front->server->dispatch;
    struct principal *principal = c->client.principal;
    struct span client_id = c->amendment.header.client_id;
    int64_t now_ms = driver_now_ms(dispatch->driver);
    struct shares shares =
        meter_shares(&dispatch->meter, driver_state(dispatch->driver), principal, client_id);
    if (!shares_are_on(&shares)) {
        return;
    }
    meter_charge(&dispatch->meter, &shares, METER_REQUEST_US + slicer_used_us(&dispatch->slicer),
                 now_ms);
    int32_t throttle_ms =
        meter_throttle_ms(&dispatch->meter, &shares, principal, client_id, now_ms);
    if (throttle_ms > 0 && c->client.conn != NULL) {
        conn_pipeline_mute(c->client.conn, throttle_ms);
    }
}

/* Heartbeats may wait behind a member's Metadata. */
static bool is_urgent(const struct consultation *c)
{
    return is_metadata(c) && c->client.conn != NULL && c->client.conn->is_members;
}

static void wait_for_room(struct consultation *c)
{
    const struct server *server = c->front->server;
    c->stage = FOR_ROOM;
    c->due_ms =
        driver_now_ms(&server->driver) +
        (is_urgent(c) ? server->config->gateway_metadata_ms : server->config->gateway_request_ms);
    c->front->counters.crowded++;
    TAILQ_INSERT_TAIL(&line_of(c)->waiting, c, link);
}

/* If memory is short, the node closes the listeners' connections, but it cannot close those of the
 * endpoints. So requests that wait there for a broker get only half of the budget. */
static bool takes_too_much(const struct consultation *c)
{
    const struct budget *budget = &c->front->server->conns.budget;
    return (c->charged > SMALL_BYTES && budget_is_far_over(budget)) ||
           (c->client.conn == NULL && c->charged > BUDGET_ALLOWANCE_BYTES &&
            budget->abandoned > budget->max / 2);
}

static void worked(void *data, bool is_whole)
{
    struct consultation *c = data;
    struct conns *conns = &c->front->server->conns;
    c->chore = NULL;
    if (c->events == NULL) {
        free_consultation(c);
        return;
    }
    charge(c);
    if (is_whole && c->client.principal != NULL) {
        bill(c);
    }
    bool is_crowded = takes_too_much(c);
    if (c->step == AMENDMENT_ASK && is_crowded) {
        conns->counters.limit_budget_closed++;
        log_limited(&conns->rates.limit_budget_closed, LOG_LEVEL_WARN,
                    "limit key=queued.max.bytes effect=closed api=%d bytes=%zu",
                    c->amendment.header.api_key, c->charged);
    }
    if (!is_whole || (c->step == AMENDMENT_ASK && is_crowded)) {
        c->step = AMENDMENT_CLOSE;
    }
    if (c->step != AMENDMENT_ASK) {
        end(c);
    } else if (room_needed(c) == 0 || (TAILQ_EMPTY(&line_of(c)->waiting) && has_room(c))) {
        ask(c);
    } else {
        wait_for_room(c);
    }
}

static void begin_chore(struct consultation *c, enum stage stage)
{
    static const struct chore_kind kind = {work, charge, worked};
    c->stage = stage;
    c->chore = slicer_add(&c->front->server->dispatch.slicer, &kind, c);
}

/* What a client hears first it keeps for long. So right after a first start it waits a little. */
static bool needs_facts(struct span frame)
{
    struct reader head = reader_of(frame);
    reader_take(&head, FRAME_PREFIX_BYTES);
    uint16_t key = reader_be16(&head);
    return key == API_ApiVersions || key == API_Metadata || key == API_DescribeCluster;
}

struct consultation *consultation_begin(struct front *front,
                                        const struct consultation_client *client,
                                        struct span frame,
                                        const struct consultation_events *events,
                                        void *ctx)
{
    const struct config *config = front->server->config;
    struct consultation *c = malloc(sizeof *c);
    ensure(c != NULL);
    *c = (struct consultation){
        .front = front,
        .client = *client,
        .events = events,
        .ctx = ctx,
        .amendment = {.config = config,
                      .listener = client->door->index,
                      .is_at_endpoint = client->conn == NULL,
                      .principal = client->principal,
                      .sights = front->sights,
                      .frame = frame,
                      .arena = &c->arena},
    };
    if (client->principal != NULL) {
        principal_hold(client->principal);
    }
    arena_init(&c->arena, RPC_CALL_ARENA_BYTES);
    if (needs_facts(frame) && front_expects_facts(front)) {
        c->stage = FOR_FACTS;
        c->due_ms = driver_now_ms(&front->server->driver) + config->gateway_metadata_ms;
        TAILQ_INSERT_TAIL(&front->for_facts, c, link);
    } else {
        begin_chore(c, BEGINNING);
    }
    return c;
}

void consultation_replied(struct consultation *c, struct buf *frame)
{
    ensure(c->stage == ASKING);
    if (frame != NULL) {
        c->reply = *frame;
        *frame = BUF_EMPTY;
    }
    c->front->counters.unanswered += frame == NULL;
    charge(c);
    begin_chore(c, ENDING);
}

void consultation_cancel(struct consultation *c)
{
    charge_for(c, 0);
    c->client.conn = NULL;
    c->events = NULL;
    if (c->stage == FOR_FACTS) {
        TAILQ_REMOVE(&c->front->for_facts, c, link);
    } else if (c->stage == FOR_ROOM) {
        TAILQ_REMOVE(&line_of(c)->waiting, c, link);
    }
    if (c->chore != NULL) {
        slicer_cancel(&c->front->server->dispatch.slicer, c->chore);
    } else {
        free_consultation(c);
    }
}

/* A consultation whose time is over ends as if Kafka had not answered. This calls no event, so the
 * line stays as it is meanwhile. */
static void sweep(struct front_line *line, int64_t now_ms)
{
    for (struct consultation *c = TAILQ_FIRST(&line->waiting), *next; c != NULL; c = next) {
        next = TAILQ_NEXT(c, link);
        if (c->due_ms <= now_ms) {
            TAILQ_REMOVE(&line->waiting, c, link);
            disposal_buf(&c->front->server->loop, &c->amendment.out);
            begin_chore(c, ENDING);
        }
    }
}

void consultation_resume_all(struct front *front)
{
    int64_t now_ms = driver_now_ms(&front->server->driver);
    bool expects = !TAILQ_EMPTY(&front->for_facts) && front_expects_facts(front);
    struct consultation *c;
    while ((c = TAILQ_FIRST(&front->for_facts)) != NULL && (!expects || c->due_ms <= now_ms)) {
        TAILQ_REMOVE(&front->for_facts, c, link);
        begin_chore(c, BEGINNING);
    }
    bool sweeps = front->sweep_ms <= now_ms;
    front->sweep_ms = sweeps ? now_ms + FRONT_TICK_MS : front->sweep_ms;
    for (struct front_line *line = front->lines; line < front->lines + FRONT_LINES; line++) {
        while ((c = TAILQ_FIRST(&line->waiting)) != NULL && has_room(c)) {
            TAILQ_REMOVE(&line->waiting, c, link);
            ask(c);
        }
        if (sweeps) {
            sweep(line, now_ms);
        }
    }
}
