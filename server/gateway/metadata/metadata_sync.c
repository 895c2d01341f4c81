#include "server/gateway/metadata/metadata_sync.h"

#include <stdlib.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/core/coordinator.h"
#include "server/driver/leader_call.h"
#include "server/gateway/metadata/limits.h"
#include "server/gateway/metadata/log_ends.h"
#include "server/gateway/metadata/reachability.h"
#include "server/gateway/metadata/refresher.h"

struct metadata_sync {
    struct server *server;
    struct kafka_client *kafka;
    uv_prepare_t prepare; /* polls the coordinator for changes */
    struct alarm alarm;
    struct reachability reachability;
    struct publisher publisher;
    struct metadata_sync_status status;
    uint64_t topics_missed; /* last seen value of the coordinator's counter */
    bool was_leading;       /* in the last loop iteration */

    struct refresher *refresher; /* NULL unless leading */
    struct log_ends *ends;       /* NULL unless polling */
    int64_t ends_wanted_ms;      /* a follower polls until then */
};

static const struct {
    const char *name;
    const char *remedy;
} problems[] = {
    [METADATA_SYNC_OK] = {"none", ""},
    [METADATA_SYNC_NOT_YET] = {"not_yet", "The first metadata refresh is in progress."},
    [METADATA_SYNC_NO_RESPONSE] = {"no_response",
                                   "See the upstream_error events in the leader's log."},
    [METADATA_SYNC_OTHER_CLUSTER] =
        {"other_cluster",
         "Kafka's cluster id differs from the one that Roster has stored. Correct "
         "gateway.bootstrap.servers, or run rosterctl gateway forget."},
    [METADATA_SYNC_UNSUPPORTED] =
        {"unsupported",
         "Kafka must have a cluster id and 1 to 1000 brokers, whose hosts and racks "
         "have at most 255 bytes."},
    [METADATA_SYNC_NOT_WRITTEN] =
        {"not_written", "The metadata changes were not committed. The leader will retry."},
};
static_assert(LIMIT_KAFKA_BROKERS == 1000 && LIMIT_KAFKA_TEXT_BYTES == 255, "a text says so");

const char *metadata_sync_problem_name(enum metadata_sync_problem problem)
{
    return problems[problem].name;
}

const char *metadata_sync_problem_remedy(enum metadata_sync_problem problem)
{
    return problems[problem].remedy;
}

static const struct state *state_of(const struct metadata_sync *sync)
{
    return driver_state(&sync->server->driver);
}

static void wake(struct metadata_sync *sync)
{
    alarm_schedule(&sync->alarm, driver_now_ms(&sync->server->driver));
}

/* ---- Leading ---- */

static void stop_refresher(struct metadata_sync *sync)
{
    refresher_free(sync->refresher);
    sync->refresher = NULL;
    hidden_topics_close(&sync->status.hidden);
    sync->status = (struct metadata_sync_status){
        .problem = METADATA_SYNC_NOT_YET, .refreshed_ms = -1, .counters = sync->status.counters};
}

static void start_refresher(struct metadata_sync *sync)
{
    /* It would take the response to an earlier refresher's proposal for its own. */
    if (!sync->publisher.is_in_flight) {
        const struct refresher_env env = {sync->server, sync->kafka, &sync->alarm, &sync->publisher,
                                          &sync->status};
        sync->status.problem = METADATA_SYNC_NOT_YET;
        sync->refresher = refresher_new(&env);
    }
}

static void stop_log_ends(struct metadata_sync *sync)
{
    log_ends_free(sync->ends);
    sync->ends = NULL;
}

static void update_log_ends(struct metadata_sync *sync)
{
    bool was_read_recently = driver_now_ms(&sync->server->driver) < sync->ends_wanted_ms;
    if (sync->refresher == NULL && !was_read_recently) {
        stop_log_ends(sync);
        return;
    }
    if (sync->ends == NULL) {
        sync->ends = log_ends_new(sync->server, sync->kafka, &sync->alarm);
    }
    log_ends_step(sync->ends);
}

static void step(void *ctx)
{
    struct metadata_sync *sync = ctx;
    if (sync->server->stop_phase != STOP_RUNNING) {
        stop_refresher(sync);
        return;
    }

    /* After `rosterctl gateway forget` the refresher starts over. This is read before
     * reachability_step() updates the hash. */
    bool is_forgotten =
        sync->reachability.cluster_hash != 0 && kafka_cluster_of(state_of(sync)) == NULL;
    int64_t next_ms = reachability_step(&sync->reachability);
    alarm_schedule(&sync->alarm, next_ms);

    if (is_forgotten || !driver_is_leading(&sync->server->driver)) {
        stop_refresher(sync);
    }
    if (sync->refresher == NULL && driver_is_leading(&sync->server->driver)) {
        start_refresher(sync);
    }
    /* Requests may be waiting for a second refresh, and the one that was cut off did not count. */
    if (is_forgotten && sync->refresher != NULL) {
        refresh_backoff_trigger(&sync->refresher->backoff);
    }
    if (sync->refresher != NULL) {
        refresher_step(sync->refresher);
    }
    update_log_ends(sync);
}

/* Asks for an early refresh. One that is running sets the alarm when it ends. */
static void trigger(struct metadata_sync *sync)
{
    if (sync->refresher == NULL) {
        return;
    }
    refresh_backoff_trigger(&sync->refresher->backoff);
    if (sync->refresher->phase == REFRESH_IDLE) {
        alarm_schedule(&sync->alarm, refresh_backoff_due_ms(&sync->refresher->backoff));
    }
}

/* Only sets the alarm: a proposal made here might miss this loop iteration's flush. */
static void on_prepare(uv_prepare_t *prepare)
{
    struct metadata_sync *sync = prepare->data;
    const struct driver *driver = &sync->server->driver;
    uint64_t topics_missed = coordinator_counters(driver->coordinator)->topics_missed;
    if (sync->topics_missed != topics_missed) {
        sync->topics_missed = topics_missed;
        trigger(sync);
    }
    if (sync->was_leading != driver_is_leading(driver)) {
        sync->was_leading = !sync->was_leading;
        stop_refresher(sync);
        wake(sync);
    } else if (reachability_is_stale(&sync->reachability) &&
               sync->server->stop_phase == STOP_RUNNING) {
        wake(sync);
    }
}

/* ---- Waiting for a refresh ---- */

static uint64_t count_ended_refreshes(const struct metadata_sync *sync)
{
    return sync->status.counters.refreshes + sync->status.counters.refreshes_failed;
}

/* After a failure, the next refresh may take long, and will probably fail as well. */
static bool expects_refresh(const struct metadata_sync *sync)
{
    enum metadata_sync_problem problem = sync->status.problem;
    bool has_failed = problem != METADATA_SYNC_OK && problem != METADATA_SYNC_NOT_YET;
    return sync->refresher != NULL && !has_failed;
}

uint64_t metadata_sync_request_refresh(struct metadata_sync *sync)
{
    if (!expects_refresh(sync)) {
        return 0;
    }
    trigger(sync);

    /* A refresh that is running may have got its list before the topic was created. */
    bool is_running = sync->refresher->phase != REFRESH_IDLE;
    return count_ended_refreshes(sync) + (is_running ? 2 : 1);
}

bool metadata_sync_is_refresh_pending(const struct metadata_sync *sync, uint64_t number)
{
    /* A recreated topic is added only after a probe has confirmed that the old one is gone. One
     * refresh may overlap that probe. If a broker does not confirm it, nobody waits any longer. */
    enum { REPLACEMENT_REFRESHES = 2 };
    if (sync->status.is_replacing) {
        number += REPLACEMENT_REFRESHES;
    }
    return expects_refresh(sync) && count_ended_refreshes(sync) < number;
}

/* ---- Notifications and status ---- */

/* Whether Kafka's description of a topic is news. [known] may be NULL, and [uuid] zero. */
static bool is_news(const struct topic *known, struct uuid uuid, int32_t partitions)
{
    if (known == NULL) {
        return true;
    }
    if (!known->is_upstream) {
        return false;
    }
    bool is_recreated = !uuid_is_zero(uuid) && !uuid_equal(uuid, known->uuid);
    return is_recreated || partitions > known->partitions_count;
}

void metadata_sync_report_topic(struct metadata_sync *sync,
                                struct span name,
                                struct uuid uuid,
                                int32_t partitions)
{
    if (sync->refresher == NULL || partitions <= 0) {
        return;
    }
    if (is_news(state_topic(state_of(sync), name), uuid, partitions)) {
        trigger(sync);
    }
}

void metadata_sync_report_broker(struct metadata_sync *sync, int32_t broker_id)
{
    const struct record_kafka_broker *broker =
        kafka_cluster_broker(kafka_cluster_of(state_of(sync)), broker_id);
    if (broker == NULL || !broker->is_listed) {
        trigger(sync);
    }
}

void metadata_sync_report_deleted(struct metadata_sync *sync, struct span ids)
{
    if (sync->refresher != NULL) {
        buf_append(&sync->refresher->gone, ids.data, ids.len - ids.len % sizeof(struct uuid));
        wake(sync);
    } else {
        leader_call_notice(&sync->server->driver, sync->server->driver.leader_id,
                           NOTICE_TOPICS_DELETED, ids);
    }
}

void metadata_sync_cannot_serve(struct metadata_sync *sync, int32_t broker_id, bool is_unserved)
{
    reachability_set_unbound(&sync->reachability, broker_id, is_unserved);
}

void metadata_sync_withdraw(struct metadata_sync *sync)
{
    reachability_withdraw(&sync->reachability);
}

const struct metadata_sync_status *metadata_sync_status(const struct metadata_sync *sync)
{
    return &sync->status;
}

struct metadata_sync_bounds metadata_sync_bounds(struct metadata_sync *sync,
                                                 const struct topic *topic,
                                                 int32_t partition)
{
    sync->ends_wanted_ms = driver_now_ms(&sync->server->driver) + METADATA_SYNC_ENDS_WANTED_MS;
    if (sync->ends == NULL) {
        wake(sync);
        return (struct metadata_sync_bounds){-1, -1};
    }
    return log_ends_find(sync->ends, topic->id, partition);
}

void metadata_sync_watch(struct metadata_sync *sync, const struct topic *topic)
{
    if (sync->ends != NULL) {
        log_ends_watch(sync->ends, topic, METADATA_SYNC_ENDS_WANTED_MS);
    }
}

/* ---- Lifecycle ---- */

struct metadata_sync *metadata_sync_new(struct server *server, struct kafka_client *kafka)
{
    struct metadata_sync *sync = memory_new(sizeof *sync);
    sync->server = server;
    sync->reachability.server = server;
    sync->kafka = kafka;
    sync->reachability.kafka = kafka;
    stop_refresher(sync);
    alarm_init(&sync->alarm, &server->loop, step, sync);
    publisher_init(&sync->publisher, &server->driver, &sync->alarm);
    ensure(uv_prepare_init(&server->loop, &sync->prepare) == 0);
    sync->prepare.data = sync;
    ensure(uv_prepare_start(&sync->prepare, on_prepare) == 0);
    wake(sync);
    return sync;
}

static void on_alarm_gone(uv_handle_t *prepare)
{
    free(prepare->data);
}

/* libuv runs close callbacks in reverse order. */
void metadata_sync_free(struct metadata_sync *sync)
{
    stop_refresher(sync);
    stop_log_ends(sync);
    publisher_close(&sync->publisher);
    uv_close((uv_handle_t *)&sync->prepare, on_alarm_gone);
    alarm_close(&sync->alarm);
}
