#include "tests/benchmarks/loadgen/fleet.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "tests/benchmarks/loadgen/console.h"
#include "tests/benchmarks/loadgen/web_client.h"

enum { JOINS_AT_ONCE = 200, HOLD_MS = 25000, LINE_BYTES = 512 };

static struct {
    char about[LINE_BYTES]; /* the fields of a heartbeat that may be a join */
    struct buf events;
    long events_count;
    long awaited; /* events that the present command waits for; -1: there is no command */
    /* The commands "join", "start" and "replace". */
    struct worker *workers;
    int node, count, groups, started, settled, leaving, last_id;
    size_t shards, owned; /* of all workers: the goal, and the current number */
    size_t expired;       /* leases of workers that had shards */
    bool is_joining, saves_offsets;
} fleet = {.awaited = -1};

static void *make(size_t bytes)
{
    void *made = calloc(1, bytes);
    ensure(made != NULL);
    return made;
}

static long long number_in(const json_t *object, const char *name)
{
    return json_integer_value(json_object_get(object, name));
}

/* ---- Events ---- */

static void respond_if_due(void)
{
    if (fleet.awaited >= 0 && fleet.events_count >= fleet.awaited) {
        buf_append(&fleet.events, "done\n", strlen("done\n"));
        fwrite(fleet.events.data, 1, fleet.events.len, stdout);
        fleet.events.len = 0;
        fleet.events_count = 0;
        fleet.awaited = -1;
    }
}

static void note(const char *what, const struct web_client *by, size_t number, const char *shard)
{
    if (!fleet.is_joining) {
        char *line = (char *)buf_reserve(&fleet.events, LINE_BYTES);
        fleet.events.len += (size_t)snprintf(line, LINE_BYTES, "%s %lld %zu %.300s\n", what,
                                             (long long)by->received_us, number, shard);
        fleet.events_count++;
        respond_if_due();
    }
}

/* ---- Workers ---- */

struct worker {
    struct web_client web;
    char path[96];
    long long version, valid_ms;
    int64_t lease_end_us;
    enum { RUNNING, LEAVING, DELETING } phase;
    json_t *share;  /* the owner epoch of each shard */
    char *released; /* as JSON; NULL: nothing */
};

static void heartbeat(struct web_client *client)
{
    struct worker *worker = (struct worker *)client;
    char req[LINE_BYTES];
    snprintf(req, sizeof req, "%s %s", worker->phase == DELETING ? "DELETE" : "PUT", worker->path);
    if (worker->phase == DELETING) {
        web_client_send(client, req, "", 0);
        return;
    }
    bool is_promised = web_client_now_us() < worker->lease_end_us;
    bool is_urgent = client->failures > 0 || !is_promised;
    char *body, offsets[LINE_BYTES] = "";
    const char *shard = json_object_iter_key(json_object_iter(worker->share));
    if (fleet.saves_offsets && shard != NULL) {
        snprintf(offsets, sizeof offsets,
                 "\"offsets\":{\"%.300s\":{\"owner_epoch\":%lld,\"offset\":%lld}},", shard,
                 number_in(worker->share, shard), (long long)web_client_now_us());
    }
    ensure(asprintf(&body, "{%s%s\"version\":%lld,%s%s\"delta\":true,\"released\":%s}", offsets,
                    is_promised ? "" : fleet.about, is_promised ? worker->version : 0,
                    is_urgent ? "\"wait_ms\":0," : "",
                    worker->phase == LEAVING ? "\"leaving\":true," : "",
                    worker->released != NULL ? worker->released : "null") > 0);
    web_client_send(client, req, body, is_urgent ? 0 : worker->valid_ms / 4);
    free(body);
}

static void follow_share(struct worker *worker, json_t *response)
{
    struct web_client *client = &worker->web;
    json_t *shards = json_object_get(response, "shards"),
           *release = json_object_get(response, "release");
    bool is_whole = shards != NULL && json_object_get(response, "since") == NULL;
    const char *shard;
    json_t *value;
    void *next;
    json_object_foreach(shards, shard, value)
    {
        if (number_in(worker->share, shard) != number_in(value, "owner_epoch")) {
            json_object_set(worker->share, shard, json_object_get(value, "owner_epoch"));
            note("gained", client, client->response_bytes, shard);
        }
    }
    json_object_foreach_safe(worker->share, next, shard, value)
    {
        if (is_whole ? !json_object_get(shards, shard) : !!json_object_get(release, shard)) {
            note("lost", client, client->response_bytes, shard);
            json_object_del(worker->share, shard);
        }
    }
    free(worker->released);
    worker->released = release != NULL ? json_dumps(release, JSON_COMPACT) : NULL;
}

static void start_worker(void);

static void assign_id(struct worker *worker)
{
    snprintf(worker->path, sizeof worker->path,
             "/v1/groups/g%d/members/00000000-0000-4000-8000-%012d",
             (int)((worker - fleet.workers) * fleet.groups / fleet.count), ++fleet.last_id);
}

/* Whether the worker has the average number of shards, rounded up or down. */
static bool is_settled(const struct worker *worker)
{
    return labs((long)json_object_size(worker->share) * fleet.count - (long)fleet.shards) <
           fleet.count;
}

static bool take_share(struct web_client *client, json_t *response)
{
    struct worker *worker = (struct worker *)client;
    if (worker->phase == DELETING) {
        worker->phase = RUNNING;
        worker->lease_end_us = 0;
        assign_id(worker);
        fleet.leaving--;
        return true;
    }
    if (worker->valid_ms == 0) {
        start_worker();
    }
    if (client->failures > 0) {
        note("back", client, (size_t)client->failures, strrchr(worker->path, '-') + 1);
    }
    worker->version = number_in(response, "version");
    worker->valid_ms = number_in(response, "valid_ms");
    fleet.expired +=
        json_object_size(worker->share) > 0 && client->received_us > worker->lease_end_us;
    worker->lease_end_us = client->accepted_us + worker->valid_ms * 1000;
    fleet.settled -= is_settled(worker);
    fleet.owned -= json_object_size(worker->share);
    follow_share(worker, response);
    fleet.settled += is_settled(worker);
    fleet.owned += json_object_size(worker->share);
    if (worker->phase == LEAVING && json_object_size(worker->share) == 0 &&
        worker->released == NULL) {
        worker->phase = DELETING;
    }
    if (fleet.is_joining && fleet.settled == fleet.count && fleet.owned == fleet.shards &&
        fleet.leaving == 0) {
        fleet.is_joining = false;
        note("joined", client, fleet.expired, "-");
    }
    return true;
}

static void start_worker(void)
{
    static const struct web_client_kind kind = {heartbeat, take_share};
    if (fleet.started < fleet.count) {
        struct worker *worker = &fleet.workers[fleet.started++];
        assign_id(worker);
        worker->share = json_object();
        web_client_start(&worker->web, &kind, fleet.node);
    }
}

static void await_settled(void)
{
    fleet.is_joining = true;
    fleet.expired = 0;
    fleet.awaited = fleet.events_count + 1;
}

static void start_workers(int at_once)
{
    ensure(fleet.workers == NULL && fleet.shards >= (size_t)fleet.count);
    fleet.workers = make((size_t)fleet.count * sizeof *fleet.workers);
    await_settled();
    for (int i = 0; i < at_once; i++) {
        start_worker();
    }
}

static void replace_workers(int first, int end)
{
    ensure(first >= 0 && end <= fleet.started);
    await_settled();
    for (int i = first; i < end; i++) {
        fleet.leaving++;
        fleet.workers[i].phase = LEAVING;
        web_client_interrupt(&fleet.workers[i].web);
    }
}

/* ---- Watchers ---- */

struct watcher {
    struct web_client web;
    long long version;
};

static void watch(struct web_client *client)
{
    char req[LINE_BYTES];
    snprintf(req, sizeof req, "GET /v1/groups/g0/owners?version=%lld&wait_ms=%d",
             ((struct watcher *)client)->version, HOLD_MS);
    web_client_send(client, req, "", HOLD_MS);
}

static bool take_owners(struct web_client *client, json_t *response)
{
    const char *shard;
    json_t *owner;
    ((struct watcher *)client)->version = number_in(response, "version");
    json_object_foreach(json_object_get(response, "owners"), shard, owner)
    {
        note("seen", client, 0, shard);
    }
    return true;
}

static void start_watchers(int node, int count, long long version)
{
    static const struct web_client_kind kind = {watch, take_owners};
    struct watcher *watchers = make((size_t)count * sizeof *watchers);
    for (int i = 0; i < count; i++) {
        watchers[i].version = version;
        web_client_start(&watchers[i].web, &kind, node);
    }
}

/* ---- New shards ---- */

struct maker {
    struct web_client web;
    char *body;
};

static void create(struct web_client *client)
{
    web_client_send(client, "POST /v1/topics/bots/shards", ((struct maker *)client)->body, HOLD_MS);
}

static bool take_created(struct web_client *client, json_t *response)
{
    (void)response;
    fleet.awaited = 0;
    note("made", client, (size_t)(client->received_us - client->sent_us), "-");
    return false;
}

static void start_maker(int node, int first, int end)
{
    static const struct web_client_kind kind = {create, take_created};
    struct maker *maker = make(sizeof *maker);
    json_t *names = json_array(), *body = json_pack("{so}", "create", names);
    for (int n = first; n < end; n++) {
        json_array_append_new(names, json_sprintf("bot-%d", n));
    }
    maker->body = json_dumps(body, JSON_COMPACT);
    json_decref(body);
    web_client_start(&maker->web, &kind, node);
}

/* ---- Commands ---- */

static void obey(void *loop, const char *line)
{
    int node, count, first, end;
    long long version;
    if (line == NULL) {
        uv_stop(loop);
    } else if (sscanf(line, "create %d %d %d", &node, &first, &end) == 3) {
        start_maker(node, first, end);
    } else if (sscanf(line, "join %d %d %d %zu", &fleet.node, &fleet.count, &fleet.groups,
                      &fleet.shards) == 4) {
        fleet.shards *= (size_t)fleet.count;
        start_workers(JOINS_AT_ONCE);
    } else if (sscanf(line, "start %d %d %zu", &fleet.node, &fleet.count, &fleet.shards) == 3) {
        fleet.groups = 1;
        fleet.saves_offsets = true;
        start_workers(fleet.count);
    } else if (sscanf(line, "replace %d %d", &first, &end) == 2) {
        replace_workers(first, end);
    } else if (sscanf(line, "watch %d %d %lld", &node, &count, &version) == 3) {
        start_watchers(node, count, version);
        fleet.awaited = 0;
    } else {
        ensure(sscanf(line, "await %ld", &fleet.awaited) == 1);
    }
    respond_if_due();
}

bool fleet_run(const char *nodes, unsigned session_ms)
{
    uv_loop_t *loop = uv_default_loop();
    if (!web_client_init_all(loop, nodes)) {
        return false;
    }
    snprintf(fleet.about, sizeof fleet.about,
             "\"topics\":[\"bots\"],\"address\":\"10.0.0.7:8080\",\"session_timeout_ms\":%u,",
             session_ms);
    console_open(loop, obey, loop);
    uv_run(loop, UV_RUN_DEFAULT);
    return true;
}
