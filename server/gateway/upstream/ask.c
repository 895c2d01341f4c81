/* An ask is a series of tries:
 *
 *   find the station -> wait for a line -> encode -> wait for the reply -> decode -> judge
 *
 * Its timer begins each try and calls done(), so nobody is called from inside a station. */
#include "server/gateway/upstream/ask.h"

#include <stdio.h>
#include <stdlib.h>

#include "rpc/ensure.h"
#include "rpc/errors.h"
#include "server/core/store/key.h"
#include "server/gateway/upstream/complaint.h"
#include "server/gateway/upstream/upstream_state.h"
#include "server/system/disposal.h"

enum addressee { TO_ANY, TO_BROKER, TO_COORDINATOR };

struct asking {
    struct ask ask; /* must be the first field */
    struct upstream *upstream;
    uv_loop_t *loop;
    enum addressee to;
    struct span group;
    ask_done *done;
    void *ctx;
    int64_t due_ms, pause_ms;
    uv_timer_t timer;
    bool is_closed; /* the timer is, and the memory goes when no chore has it */

    /* Of the try. */
    struct ask *finding; /* FindCoordinator; NULL: none is under way */
    struct ticket ticket;
    struct endpoint at;
    struct line *line;
    struct envelope envelope;
    struct chore *chore;  /* NULL: none */
    bool is_dropped;      /* the chore was cancelled */
    struct buf frame;     /* of the request, and then of the reply */
    struct arena structs; /* of the response */
    enum codec_error error;
    struct complaint complaint;
};

static void begin_try(uv_timer_t *timer);

static int64_t now_of(const struct asking *a)
{
    return (int64_t)uv_now(a->loop);
}

static struct asking *of_ticket(struct ticket *ticket)
{
    return (struct asking *)(void *)((char *)ticket - offsetof(struct asking, ticket));
}

static void complain(struct asking *a, enum trouble trouble, const char *what)
{
    char detail[200];
    snprintf(detail, sizeof detail, "%s: %s", a->envelope.api->name, what);
    trouble_log(&a->upstream->links.hints, now_of(a), trouble, &a->at, detail);
}

/* ---- The end of a try ---- */

/* With no time at all, libuv would run a chain of failures in one turn. */
static void call_after(struct asking *a, int64_t ms, uv_timer_cb then)
{
    ensure(uv_timer_start(&a->timer, then, ms < 1 ? 1 : (uint64_t)ms, 0) == 0);
}

static void drop_try(struct asking *a)
{
    station_leave(&a->ticket);
    if (a->chore != NULL && !a->is_dropped) {
        a->is_dropped = true;
        slicer_cancel(a->upstream->slicer, a->chore);
    }
    if (a->finding != NULL) {
        ask_free(a->finding);
        a->finding = NULL;
    }
}

static void tell(uv_timer_t *timer)
{
    struct asking *a = timer->data;
    drop_try(a);
    uv_timer_stop(timer);
    a->ask.response = a->ask.trouble == TROUBLE_NONE ? a->ask.response : NULL;
    a->done(a->ctx, &a->ask);
}

static void give_up(struct asking *a, enum trouble trouble)
{
    a->ask.trouble = trouble;
    call_after(a, 0, tell);
}

static struct upstream_coordinator *coordinator_of(const struct asking *a, uint32_t *hash)
{
    uint64_t key = key_hash(a->group);
    *hash = (uint32_t)(key >> 32) | 1;
    return &a->upstream->coordinators[key % UPSTREAM_COORDINATORS];
}

static void try_again(struct asking *a, enum trouble trouble)
{
    uint32_t hash;
    if (a->to == TO_COORDINATOR) {
        coordinator_of(a, &hash)->hash = 0;
    }
    a->ask.trouble = trouble;
    a->ask.pauses_ms -= a->pause_ms;
    bool has_time = now_of(a) + a->pause_ms < a->due_ms && a->ask.pauses_ms >= 0;
    call_after(a, has_time ? a->pause_ms : 0, has_time ? begin_try : tell);
    a->pause_ms = a->pause_ms == 0 ? UPSTREAM_PAUSE_MS_MIN : 2 * a->pause_ms;
    a->pause_ms = a->pause_ms < UPSTREAM_PAUSE_MS_MAX ? a->pause_ms : UPSTREAM_PAUSE_MS_MAX;
}

static void judge(struct asking *a)
{
    if (a->error != CODEC_OK) {
        enum trouble trouble = a->error == CODEC_LIMIT ? TROUBLE_LARGE : TROUBLE_PROTOCOL;
        complain(a, trouble, "the reply cannot be read");
        give_up(a, trouble);
    } else if (a->to == TO_COORDINATOR && a->complaint.astray != 0) {
        try_again(a, TROUBLE_NO_BROKER);
    } else {
        if (a->complaint.denied != 0) {
            complain(a, TROUBLE_DENIED, kafka_error_name(a->complaint.denied));
        }
        a->ask.trouble = TROUBLE_NONE;
        tell(&a->timer);
    }
}

/* ---- Chores ---- */

static void destroy(struct asking *a)
{
    disposal_buf(a->loop, &a->frame);
    disposal_arena(a->loop, &a->structs);
    disposal_arena(a->loop, &a->ask.arena);
    free(a);
}

/* Returns whether the try goes on. */
static bool end_chore(struct asking *a, bool is_whole)
{
    bool goes_on = is_whole && !a->is_dropped;
    a->chore = NULL;
    a->is_dropped = false;
    if (a->is_closed) {
        destroy(a);
    }
    return goes_on;
}

static void keep_waiting(void *data)
{
    (void)data;
}

static void encode(void *data, struct pace *pace)
{
    struct asking *a = data;
    envelope_write(&a->envelope, a->ask.request, &a->frame, pace);
}

/* An impatient ask must not make a broker look silent. */
static void on_encoded(void *data, bool is_whole)
{
    struct asking *a = data;
    if (end_chore(a, is_whole)) {
        int64_t ms = a->line->links->config->gateway_request_ms;
        line_send(a->line, &a->frame, a->ask.timeout_ms > ms ? a->ask.timeout_ms : ms);
    }
}

static void decode(void *data, struct pace *pace)
{
    struct asking *a = data;
    a->complaint = (struct complaint){0};
    a->error =
        envelope_read(&a->envelope, buf_span(&a->frame), &a->structs, &a->ask.response, pace);
    if (a->error == CODEC_OK) {
        complaint_gather(&a->complaint, a->envelope.api->response(), a->ask.response, pace);
    }
}

static void on_decoded(void *data, bool is_whole)
{
    if (end_chore(data, is_whole)) {
        judge(data);
    }
}

/* ---- What the station tells ---- */

static bool on_granted(struct ticket *ticket, struct line *line)
{
    static const struct chore_kind encoding = {encode, keep_waiting, on_encoded};
    struct asking *a = of_ticket(ticket);
    struct ask *ask = &a->ask;
    int row = a->envelope.api->row;
    int16_t max = line->versions.of[row].max;
    ask->version = max < ask->max_version ? max : ask->max_version;
    if (!line->versions.of[row].is_there || ask->version < ask->min_version ||
        ask->version < line->versions.of[row].min) {
        complain(a, TROUBLE_VERSION, "the broker has no version that the gateway can use");
        give_up(a, TROUBLE_VERSION);
        return false;
    }
    a->line = line;
    a->envelope.version = ask->version;
    a->envelope.correlation_id = ++line->last_id;
    a->chore = slicer_add(a->upstream->slicer, &encoding, a);
    return true;
}

static void on_ended(struct ticket *ticket, enum trouble trouble, struct buf *frame)
{
    static const struct chore_kind decoding = {decode, keep_waiting, on_decoded};
    struct asking *a = of_ticket(ticket);
    if (trouble == TROUBLE_NONE) {
        a->frame = *frame;
        *frame = BUF_EMPTY;
        a->chore = slicer_add(a->upstream->slicer, &decoding, a);
        return;
    }
    drop_try(a);
    (a->to == TO_BROKER || trouble == TROUBLE_LARGE ? give_up : try_again)(a, trouble);
}

/* ---- The beginning of a try ---- */

static void enter(struct asking *a, struct station *station)
{
    a->at = station->at;
    a->ask.broker_id = station->id;
    station_enter(station, &a->ticket);
}

static void on_found(void *ctx, struct ask *finding)
{
    struct asking *a = ctx;
    const struct find_coordinator_response *found = finding->response;
    struct endpoint at = {0};
    uint32_t hash;
    a->finding = NULL;
    if (found == NULL && finding->trouble == TROUBLE_SILENT) {
        try_again(a, TROUBLE_SILENT);
    } else if (found == NULL) {
        give_up(a, finding->trouble);
    } else if (((struct asking *)finding)->complaint.denied != 0) {
        give_up(a, TROUBLE_DENIED);
    } else if (found->error_code != KAFKA_NONE || found->node_id < 0 || found->port <= 0 ||
               found->port > UINT16_MAX || endpoint_parse_host(found->host, &at) != NULL) {
        try_again(a, TROUBLE_NO_BROKER);
    } else {
        struct upstream_coordinator *known = coordinator_of(a, &hash);
        *known = (struct upstream_coordinator){hash, found->node_id};
        at.port = (uint16_t)found->port;
        enter(a, upstream_meet(a->upstream, found->node_id, &at));
    }
    ask_free(finding);
}

static void seek_coordinator(struct asking *a)
{
    uint32_t hash;
    const struct upstream_coordinator *known = coordinator_of(a, &hash);
    struct station *station =
        known->hash == hash ? upstream_find(a->upstream, known->broker_id) : NULL;
    if (station != NULL) {
        enter(a, station);
        return;
    }
    a->finding = ask_new(a->upstream, API_FindCoordinator);
    a->finding->max_version = 3; /* the last with one key */
    /* Another broker may know what a silent one does not tell. Each try has more time. */
    a->finding->timeout_ms = UPSTREAM_STUCK_MS + now_of(a) - (a->due_ms - a->ask.timeout_ms);
    ((struct find_coordinator_request *)a->finding->request)->key =
        arena_copy(&a->finding->arena, a->group);
    ask_any(a->finding, on_found, a);
}

static void on_due(uv_timer_t *timer)
{
    struct asking *a = timer->data;
    if (a->at.port != 0) {
        complain(a, TROUBLE_SILENT, "no reply has come in time");
    }
    a->ask.trouble = TROUBLE_SILENT;
    tell(timer);
}

static void begin_try(uv_timer_t *timer)
{
    struct asking *a = timer->data;
    if (a->chore != NULL) { /* that of the last try still has the frame */
        call_after(a, 0, begin_try);
        return;
    }
    disposal_buf(a->loop, &a->frame);
    disposal_arena(a->loop, &a->structs);
    a->line = NULL;
    call_after(a, a->due_ms - now_of(a), on_due);
    if (a->to == TO_COORDINATOR) {
        seek_coordinator(a);
        return;
    }
    struct station *station =
        a->to == TO_ANY ? upstream_any(a->upstream) : upstream_find(a->upstream, a->ask.broker_id);
    if (station == NULL || station->status.trouble != TROUBLE_NONE) {
        give_up(a, station == NULL ? TROUBLE_NO_BROKER : station->status.trouble);
    } else {
        enter(a, station);
    }
}

static void begin(struct ask *ask, enum addressee to, ask_done *done, void *ctx)
{
    struct asking *a = (struct asking *)ask;
    ensure(a->done == NULL);
    a->to = to;
    a->done = done;
    a->ctx = ctx;
    a->due_ms = now_of(a) + ask->timeout_ms;
    begin_try(&a->timer);
}

void ask_any(struct ask *ask, ask_done *done, void *ctx)
{
    begin(ask, TO_ANY, done, ctx);
}

void ask_broker(struct ask *ask, int32_t broker_id, ask_done *done, void *ctx)
{
    ask->broker_id = broker_id;
    begin(ask, TO_BROKER, done, ctx);
}

void ask_coordinator(struct ask *ask, struct span group, ask_done *done, void *ctx)
{
    ((struct asking *)ask)->group = arena_copy(&ask->arena, group);
    begin(ask, TO_COORDINATOR, done, ctx);
}

bool ask_is_stalled(const struct ask *ask)
{
    const struct asking *a = (const struct asking *)ask;
    a = a->finding != NULL ? (const struct asking *)a->finding : a;
    return a->ticket.station != NULL && station_is_silent(a->ticket.station);
}

struct ask *ask_new(struct upstream *upstream, enum api_key key)
{
    const struct api *api = api_find((int)key);
    struct links *links = &upstream->links;
    struct asking *a = malloc(sizeof *a);
    ensure(a != NULL);
    *a = (struct asking){.ask = {.min_version = api->min_version,
                                 .max_version = api->max_version,
                                 .timeout_ms = links->config->gateway_request_ms,
                                 .pauses_ms = INT64_MAX,
                                 .broker_id = -1},
                         .upstream = upstream,
                         .loop = links->loop,
                         .ticket = {.granted = on_granted, .ended = on_ended},
                         .envelope.api = api};
    arena_init(&a->ask.arena, SIZE_MAX);
    arena_init(&a->structs,
               UPSTREAM_STRUCTS_FACTOR * (size_t)links->config->gateway_response_bytes_max);
    a->ask.request = codec_new(&a->ask.arena, api->request(), 1);
    ensure(uv_timer_init(a->loop, &a->timer) == 0);
    a->timer.data = a;
    return &a->ask;
}

static void on_closed(uv_handle_t *timer)
{
    struct asking *a = timer->data;
    a->is_closed = true;
    if (a->chore == NULL) {
        destroy(a);
    }
}

void ask_free(struct ask *ask)
{
    struct asking *a = (struct asking *)ask;
    drop_try(a);
    uv_close((uv_handle_t *)&a->timer, on_closed);
}
