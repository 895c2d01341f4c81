#include "server/gateway/upstream/station.h"

#include <stdlib.h>

#include "rpc/ensure.h"

static const struct line_owner of_line;

static int64_t now_of(const struct station *station)
{
    return (int64_t)uv_now(station->links->loop);
}

static const struct station_place *end_of(const struct station *station)
{
    return station->places + UPSTREAM_LINES;
}

static void set_status(struct station *station, bool is_reached, enum trouble trouble)
{
    station->status.trouble = trouble;
    station->has_answered = trouble == TROUBLE_NONE;
    if (station->status.is_reached != is_reached) {
        station->status.is_reached = is_reached;
        station->status.since_ms = now_of(station);
        if (station->id >= 0) {
            log_event(is_reached ? LOG_LEVEL_INFO : LOG_LEVEL_WARN, "%s id=%d trouble=%s",
                      is_reached ? "broker_reached" : "broker_lost", station->id,
                      trouble_name(trouble));
        }
    }
}

/* ---- Tickets ---- */

static void end_ticket(struct ticket *ticket, enum trouble trouble, struct buf *frame)
{
    if (ticket != NULL) {
        station_leave(ticket);
        ticket->ended(ticket, trouble, frame);
    }
}

static void end_waiting(struct station *station, enum trouble trouble)
{
    while (!TAILQ_EMPTY(&station->waiting)) {
        end_ticket(TAILQ_FIRST(&station->waiting), trouble, NULL);
    }
}

static void vacate(struct station_place *place, enum trouble trouble)
{
    end_ticket(place->ticket, trouble, NULL);
    if (place->line != NULL) {
        line_free(place->line);
        place->line = NULL;
    }
}

static bool is_idle(const struct station_place *place)
{
    return place->line != NULL && place->ticket == NULL && line_is_idle(place->line);
}

/* Such a line does not tell whether the broker is slow or gone. */
static bool is_stuck(const struct station *station, const struct station_place *place)
{
    const struct line *line = place->line;
    return line != NULL && line->is_ready && line->own.api == NULL && !line_is_idle(line) &&
           now_of(station) - line->heard_ms >= UPSTREAM_STUCK_MS;
}

bool station_is_silent(const struct station *station)
{
    bool has_idle = false;
    for (const struct station_place *place = station->places; place < end_of(station); place++) {
        has_idle |= is_idle(place);
    }
    return !has_idle && now_of(station) - station->heard_ms >= UPSTREAM_STUCK_MS;
}

/* Gives idle lines to those who wait, and opens one more line if that is needed. */
static void pump(struct station *station)
{
    struct station_place *vacant = NULL;
    int lines = 0;
    bool is_opening = false;
    for (struct station_place *place = station->places; place < end_of(station); place++) {
        if (is_idle(place) && now_of(station) > place->line->stale_ms) {
            vacate(place, TROUBLE_NONE);
        }
        for (struct ticket *next; is_idle(place) && (next = TAILQ_FIRST(&station->waiting));) {
            TAILQ_REMOVE(&station->waiting, next, link);
            place->ticket = next;
            if (!next->granted(next, place->line)) {
                station_leave(next);
            }
        }
        vacant = vacant == NULL && place->line == NULL ? place : vacant;
        lines += place->line != NULL && !is_stuck(station, place);
        is_opening |= place->line != NULL && !place->line->is_ready;
    }
    bool is_needed = !TAILQ_EMPTY(&station->waiting) || (lines == 0 && station->is_kept);
    if (is_needed && vacant != NULL && !is_opening && now_of(station) >= station->next_try_ms) {
        vacant->line = line_new(station->links, &station->at, &of_line, station);
    }
}

void station_enter(struct station *station, struct ticket *ticket)
{
    if (station->status.trouble != TROUBLE_NONE) {
        ticket->ended(ticket, station->status.trouble, NULL);
        return;
    }
    ticket->station = station;
    TAILQ_INSERT_TAIL(&station->waiting, ticket, link);
    pump(station);
}

void station_leave(struct ticket *ticket)
{
    struct station *station = ticket->station;
    if (station == NULL) {
        return;
    }
    ticket->station = NULL;
    for (struct station_place *place = station->places; place < end_of(station); place++) {
        if (place->ticket == ticket) {
            place->ticket = NULL;
            return;
        }
    }
    TAILQ_REMOVE(&station->waiting, ticket, link);
}

/* ---- What lines tell ---- */

static struct station_place *place_of(const struct line *line)
{
    struct station_place *place = ((struct station *)line->ctx)->places;
    while (place->line != line) {
        place++;
    }
    return place;
}

static void on_ready(struct line *line)
{
    struct station *station = line->ctx;
    station->heard_ms = now_of(station);
    set_status(station, true, TROUBLE_NONE);
    pump(station);
}

static void on_replied(struct line *line, struct buf *frame)
{
    struct station *station = line->ctx;
    station->pause_ms = 0;
    end_ticket(place_of(line)->ticket, TROUBLE_NONE, frame);
    on_ready(line);
}

static void pause_tries(struct station *station)
{
    int64_t ms = station->pause_ms == 0 ? UPSTREAM_PAUSE_MS_MIN : 2 * station->pause_ms;
    station->pause_ms = ms < UPSTREAM_PAUSE_MS_MAX ? ms : UPSTREAM_PAUSE_MS_MAX;
    station->next_try_ms = now_of(station) + station->pause_ms;
}

/* A broker may close a line for many reasons. Only a new line tells whether it is gone. Silence is
 * different: it has been waited for already. */
static void on_failed(struct line *line, enum trouble trouble)
{
    struct station *station = line->ctx;
    bool is_reached = line->is_greeted && trouble != TROUBLE_SILENT;
    bool is_judged = !line->is_ready || trouble == TROUBLE_SILENT;
    vacate(place_of(line), trouble);
    pause_tries(station);
    for (struct station_place *place = station->places; place < end_of(station); place++) {
        if (trouble == TROUBLE_SILENT && is_idle(place)) {
            vacate(place, trouble);
        }
        is_judged &= trouble == TROUBLE_SILENT || place->line == NULL || !place->line->is_ready ||
                     is_stuck(station, place);
    }
    if (is_judged) {
        set_status(station, is_reached, trouble);
        end_waiting(station, trouble);
    }
}

static const struct line_owner of_line = {on_ready, on_replied, on_failed};

/* ---- Beginning, time, end ---- */

struct station *station_new(struct links *links, int32_t id, const struct endpoint *at)
{
    struct station *station = malloc(sizeof *station);
    ensure(station != NULL);
    *station = (struct station){.links = links, .id = id, .at = *at, .status.is_reached = true};
    station->heard_ms = station->status.since_ms = now_of(station);
    TAILQ_INIT(&station->waiting);
    return station;
}

void station_tend(struct station *station, bool is_kept)
{
    bool needs_one = station->is_kept = is_kept;
    for (struct station_place *place = station->places; place < end_of(station); place++) {
        bool is_quiet =
            is_idle(place) && now_of(station) - place->line->heard_ms >= UPSTREAM_PROBE_MS;
        if (is_quiet && needs_one && now_of(station) <= place->line->stale_ms) {
            station->pause_ms = 0;
            line_probe(place->line);
        } else if (is_quiet) {
            vacate(place, TROUBLE_NONE);
        }
        needs_one &= place->line == NULL || is_stuck(station, place);
    }
    pump(station);
}

void station_free(struct station *station)
{
    end_waiting(station, TROUBLE_NO_BROKER);
    for (struct station_place *place = station->places; place < end_of(station); place++) {
        vacate(place, TROUBLE_NO_BROKER);
    }
    free(station);
}
