/* Confirms that a topic was deleted in Kafka. Dropping a topic deletes its offsets, and any one
 * broker's metadata may be stale, so a single response is never enough.
 *
 * A known topic that a refresh does not list is marked missing. A probe then requests it from every
 * listed broker, and is unanimous if all report its id as unknown. The topic is dropped
 *
 * - when all probes have been unanimous for gateway.topic.drop.delay.ms, or
 * - at the first unanimous probe, if the last refresh listed its name with another id. Until then,
 *   clients that use names would apply the old topic's offsets to the new one.
 *
 * This state is not replicated, so a new leader restarts the delay. No clock or I/O. Initialize
 * with zeros. */
#ifndef SERVER_GATEWAY_METADATA_DELETION_CHECK_H
#define SERVER_GATEWAY_METADATA_DELETION_CHECK_H

#include "rpc/kafka/api.h"
#include "server/core/containers/table.h"
#include "server/core/state/state.h"

struct missing_topic {
    struct missing_topic *next;
    struct uuid uuid;
    uint64_t refresh;  /* the last refresh that lacked it */
    bool is_recreated; /* that refresh listed its name with another id */
    bool is_due;       /* not probed since then */
    bool is_denied;    /* the gateway's user may not describe it */
    int64_t gone_ms;   /* end of the first unanimous probe in a row; -1: none */

    /* The current probe. */
    bool is_probed;
    int32_t unknown_count; /* brokers that do not know the topic */
    int32_t last_broker;
};

struct deletion_check {
    struct missing_topic *first;
    struct table by_uuid;
    uint64_t refresh; /* sequence number of the current refresh */
    bool is_any_due;  /* may be a false positive */
    int64_t probe_ms; /* start of the current probe */
};

void deletion_check_close(struct deletion_check *check);

/* A refresh adds each missing topic. Ending it forgets those that it did not add. */
const struct missing_topic *deletion_check_add(struct deletion_check *check,
                                               const struct uuid *uuid,
                                               bool is_recreated);
void deletion_check_end_refresh(struct deletion_check *check);
/* Call after a failed refresh. Probes all topics again, so that an outage of Kafka does not count
 * toward the delay. */
void deletion_check_retry_all(struct deletion_check *check);

/* Fills [request] with up to METADATA_SYNC_PROBE_MAX due topics. [by_id] needs Metadata v12. By
 * name, a broker does not reveal the deletion of a topic whose ACLs were deleted too. */
void deletion_check_begin_probe(struct deletion_check *check,
                                const struct state *state,
                                bool by_id,
                                int64_t now_ms,
                                struct arena *arena,
                                struct metadata_request *request);
/* Counts a broker's response. Ignores one that has an error, comes from another cluster, lists an
 * unknown broker, or lists none (a starting broker may have no metadata yet). */
void deletion_check_on_response(struct deletion_check *check,
                                const struct state *state,
                                int32_t broker_id,
                                const struct metadata_response *response);
/* Ends a probe of [brokers] brokers. Appends the struct uuid of each topic to drop to [gone]. */
void deletion_check_end_probe(struct deletion_check *check,
                              int32_t brokers,
                              int64_t delay_ms,
                              int64_t now_ms,
                              struct buf *gone);

#endif
