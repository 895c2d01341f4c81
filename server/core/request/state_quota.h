/* Limits the size of the state (coordinator.max.state.bytes), like etcd's backend quota, and each
 * client's part of it.
 *
 * A write that grows the state reserves the bytes first. The reservation belongs to the request,
 * then to its proposal until that is applied, so concurrent writes cannot exceed the limit
 * together. Writes that add nothing always pass.
 *
 * A full cluster must keep serving its existing groups. Each use below therefore has more headroom
 * than the one before it (LIMIT_STATE_RESERVE_PART).
 *
 * The resources of one user (state/usage.h) are limited to
 * coordinator.max.percent.per.user of the groups, topics, partitions, bytes and headroom.
 * Unauthenticated clients are accounted by address, with coordinator.max.percent.per.ip. */
#ifndef SERVER_CORE_REQUEST_STATE_QUOTA_H
#define SERVER_CORE_REQUEST_STATE_QUOTA_H

#include "server/core/limits.h"
#include "server/core/request/response.h"
#include "server/core/state/state_size.h"

enum state_quota_use {
    STATE_QUOTA_NEW,         /* topics, partitions, groups and offsets: up to the limit */
    STATE_QUOTA_METADATA,    /* longer metadata of existing offsets */
    STATE_QUOTA_MEMBERS,     /* members of existing groups */
    STATE_QUOTA_ASSIGNMENTS, /* assignments and targets of these members */
};

/* Reserves [size] bytes for a group, until the request completes or is dispatched again. Includes
 * the group itself if it does not exist. Beyond a quota, counts and logs that and returns
 * POLICY_VIOLATION.
 *
 * [req] is NULL for a write that the leader initiates. That only checks; the caller then uses
 * state_quota_force_reserve() on its proposal. */
struct request_error state_quota_reserve(struct coordinator *c,
                                         struct request *req,
                                         enum state_quota_use use,
                                         struct span group,
                                         int64_t size);
/* The same for one offset. With STATE_QUOTA_NEW it counts against the client's offset quota. */
struct request_error state_quota_reserve_offset(struct coordinator *c,
                                                struct request *req,
                                                enum state_quota_use use,
                                                struct span group,
                                                int64_t size);
/* The same for partitions of the topic [name], and [labels_size] bytes of their names. */
struct request_error state_quota_reserve_partitions(struct coordinator *c,
                                                    struct request *req,
                                                    struct span name,
                                                    int64_t partitions,
                                                    int64_t labels_size);
/* Whether [count] new offsets without metadata, which the leader stores in an existing group, fit
 * into all quotas and coordinator.max.offsets. It reserves nothing. */
bool state_quota_fits_offsets(struct coordinator *c, struct span group, int64_t count);
/* Adds [size] bytes to a reservation without a check. */
void state_quota_force_reserve(struct coordinator *c,
                               struct reservation *reservation,
                               int64_t size);

/* The id to which the request's new groups and topics are accounted; 0: no quota applies. */
uint64_t state_quota_account(const struct coordinator *c, const struct request *req);
/* An account's quotas; the stored size covers all its bytes. 0 means unlimited. */
struct usage state_quota_of(const struct coordinator_limits *limits, uint64_t account);

#endif
