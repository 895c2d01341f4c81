/* The leader's metadata refresh loop.
 *
 *   Metadata for all topics, from one broker (round-robin)
 *      +--> broker_slots.h ------------------------+
 *      +--> topic_diff.h --+-- new topics ---------+--> publisher.h --> Raft log
 *                          '-- deletion_check.h ---+
 *   ApiVersions from all --> common_versions.h ----+
 *
 * Refreshes, deletion probes and ApiVersions requests run independently, so an unresponsive broker
 * delays only one refresh. */
#ifndef SERVER_GATEWAY_METADATA_REFRESHER_H
#define SERVER_GATEWAY_METADATA_REFRESHER_H

#include "server/gateway/metadata/broker_slots.h"
#include "server/gateway/metadata/common_versions.h"
#include "server/gateway/metadata/fan_out.h"
#include "server/gateway/metadata/metadata_sync.h"
#include "server/gateway/metadata/publisher.h"
#include "server/gateway/metadata/refresh_backoff.h"
#include "server/gateway/metadata/topic_diff.h"

/* Borrowed from metadata_sync, which outlives the refresher. */
struct refresher_env {
    struct server *server;
    struct kafka_client *kafka;
    struct alarm *alarm; /* triggers refresher_step() */
    struct publisher *publisher;
    struct metadata_sync_status *status;
};

struct refresher {
    struct refresher_env env;
    struct refresh_backoff backoff;
    struct log_hints hints;

    /* The current refresh. */
    enum { REFRESH_IDLE, REFRESH_FETCHING, REFRESH_COMPARING, REFRESH_WRITING } phase;
    struct kafka_request *req;
    struct scheduler_task *task;
    struct topic_diff diff;
    size_t written;      /* entries of diff.added already proposed */
    bool has_changes;    /* some of them were applied */
    int32_t last_broker; /* round-robin position */
    int32_t failures;    /* consecutive refreshes without a response */

    /* The cluster. */
    struct buf cluster_id;
    struct broker_slots slots;
    struct fan_out versions;
    struct api_versions_request versions_request;
    struct common_versions collected, common; /* of the current and the last fan-out */
    int64_t versions_due_ms;
    bool is_cluster_due; /* it may differ from the stored one */

    /* Topics that may have been deleted. */
    struct deletion_check check;
    struct fan_out probe;
    struct arena probe_arena;
    struct buf gone; /* struct uuid */
};

/* The publisher must have nothing in flight. */
struct refresher *refresher_new(const struct refresher_env *env);
void refresher_free(struct refresher *refresher); /* Accepts NULL. */
/* Runs the work that is due, and sets the alarm for the next step. */
void refresher_step(struct refresher *refresher);

#endif
