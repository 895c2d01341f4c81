#include <stdlib.h>

#include "rpc/ensure.h"
#include "server/gateway/upstream/upstream_state.h"

/* ---- The brokers ---- */

/* The place of the first broker whose id is not smaller. */
static size_t place_of(const struct upstream_stations *list, int32_t id)
{
    size_t low = 0;
    for (size_t high = list->count; low < high;) {
        size_t middle = (low + high) / 2;
        if (list->at[middle]->id < id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static void insert(struct upstream_stations *list, size_t place, struct station *station)
{
    list->at = realloc(list->at, (list->count + 1) * sizeof(struct station *));
    ensure(list->at != NULL);
    memmove(&list->at[place + 1], &list->at[place],
            (list->count++ - place) * sizeof(struct station *));
    list->at[place] = station;
}

struct station *upstream_find(const struct upstream *upstream, int32_t id)
{
    const struct upstream_stations *list = &upstream->brokers;
    size_t place = place_of(list, id);
    return place < list->count && list->at[place]->id == id ? list->at[place] : NULL;
}

struct station *upstream_meet(struct upstream *upstream, int32_t id, const struct endpoint *at)
{
    struct station *station = upstream_find(upstream, id);
    if (station == NULL) {
        station = station_new(&upstream->links, id, at);
        insert(&upstream->brokers, place_of(&upstream->brokers, id), station);
        station_tend(station, true);
    }
    return station;
}

static bool is_at(const struct station *station, const struct endpoint *at)
{
    return station->at.port == at->port && strcmp(station->at.host, at->host) == 0;
}

static bool is_among(const struct station *station,
                     const struct upstream_broker *brokers,
                     size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (brokers[i].id == station->id) {
            return is_at(station, &brokers[i].at);
        }
    }
    return false;
}

void upstream_set_brokers(struct upstream *upstream,
                          const struct upstream_broker *brokers,
                          size_t count)
{
    struct upstream_stations *list = &upstream->brokers;
    size_t kept = 0;
    for (size_t i = 0; i < list->count; i++) {
        if (is_among(list->at[i], brokers, count)) {
            list->at[kept++] = list->at[i];
        } else {
            station_free(list->at[i]);
        }
    }
    list->count = kept;
    for (size_t i = 0; i < count; i++) {
        upstream_meet(upstream, brokers[i].id, &brokers[i].at);
    }
}

struct upstream_status upstream_status(const struct upstream *upstream, int32_t id)
{
    const struct station *station = upstream_find(upstream, id);
    return station != NULL ? station->status
                           : (struct upstream_status){.trouble = TROUBLE_NO_BROKER};
}

/* ---- Some broker ---- */

/* The higher, the better. A broker that refuses the gateway's login may still serve clients. */
static int rank_of(const struct station *station)
{
    if (station->has_answered && station->is_kept && !station_is_silent(station)) {
        return station->id >= 0 ? 4 : 3;
    }
    return station->status.trouble == TROUBLE_NONE ? 2 : station->status.is_reached ? 1 : 0;
}

static struct station *nth(const struct upstream *upstream, size_t n)
{
    n %= upstream->brokers.count + upstream->seeds.count;
    return n < upstream->brokers.count ? upstream->brokers.at[n]
                                       : upstream->seeds.at[n - upstream->brokers.count];
}

struct station *upstream_any(struct upstream *upstream)
{
    size_t best = upstream->picks + 1;
    for (size_t i = 2; i <= upstream->brokers.count + upstream->seeds.count; i++) {
        if (rank_of(nth(upstream, upstream->picks + i)) > rank_of(nth(upstream, best))) {
            best = upstream->picks + i;
        }
    }
    upstream->picks = best;
    return nth(upstream, best);
}

bool upstream_pick(struct upstream *upstream, struct endpoint *broker)
{
    const struct station *station = upstream_any(upstream);
    *broker = station->at;
    return station->status.is_reached;
}

bool upstream_has_lost(const struct upstream *upstream, const struct endpoint *broker)
{
    for (size_t i = 0; i < upstream->brokers.count + upstream->seeds.count; i++) {
        if (is_at(nth(upstream, i), broker)) {
            return !nth(upstream, i)->status.is_reached;
        }
    }
    return false;
}

/* ---- Beginning, time, end ---- */

static void tend(uv_timer_t *timer)
{
    struct upstream *upstream = timer->data;
    bool has_broker = false;
    for (size_t i = 0; i < upstream->brokers.count; i++) {
        station_tend(upstream->brokers.at[i], true);
        has_broker |= upstream->brokers.at[i]->has_answered;
    }
    for (size_t i = 0; i < upstream->seeds.count; i++) {
        station_tend(upstream->seeds.at[i], !has_broker);
    }
}

struct upstream *upstream_new(struct server *server)
{
    const struct config_gateway *config = &server->config->gateway;
    struct upstream *upstream = calloc(1, sizeof *upstream);
    ensure(upstream != NULL && config->servers_count > 0);
    upstream->slicer = &server->dispatch.slicer;
    link_init_all(&upstream->links, &server->loop, &server->tls.door[CONFIG_DOOR_KAFKA]);
    for (size_t i = 0; i < config->servers_count; i++) {
        insert(&upstream->seeds, i, station_new(&upstream->links, -1, &config->servers[i]));
    }
    ensure(uv_timer_init(&server->loop, &upstream->timer) == 0);
    upstream->timer.data = upstream;
    ensure(uv_timer_start(&upstream->timer, tend, 0, UPSTREAM_PAUSE_MS_MIN) == 0);
    return upstream;
}

static void free_upstream(uv_handle_t *timer)
{
    free(timer->data);
}

/* The timer is closed first, so libuv ends it last, and the memory outlives all other handles. */
void upstream_free(struct upstream *upstream)
{
    uv_close((uv_handle_t *)&upstream->timer, free_upstream);
    upstream_set_brokers(upstream, NULL, 0);
    for (size_t i = 0; i < upstream->seeds.count; i++) {
        station_free(upstream->seeds.at[i]);
    }
    free(upstream->brokers.at);
    free(upstream->seeds.at);
    link_close_all(&upstream->links);
}

struct links *upstream_links(struct upstream *upstream)
{
    return &upstream->links;
}
