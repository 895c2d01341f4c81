/* Internal requests with which the gateway's offset sync (server/gateway/offsets/) reports its
 * results to the coordinator. Clients cannot send them. All return a struct
 * offset_sync_response. */
#ifndef SERVER_CORE_GATEWAY_OFFSET_SYNC_REQUESTS_H
#define SERVER_CORE_GATEWAY_OFFSET_SYNC_REQUESTS_H

#include "server/core/state/records/record.h"

/* clang-format off */
#define BODY(name_) struct name_ {
/* clang-format on */
#define SCHEMA_ROWS "server/core/state/records/offset_sync_requests.def"
#include "rpc/kafka/schema_structs.h"
#undef BODY

enum {
    /* These four take a struct offset_sync_request and write one record each.
     *
     * COPY creates the group if [known_id] is 0, and charges it to the request's principal. Later
     * batches of the same copy pass the group's id, so they fail if it was deleted in between.
     * POLICY_VIOLATION means that a limit or the state quota was reached. */
    REQUEST_OFFSET_SYNC_COPY = 20500,
    REQUEST_OFFSET_SYNC_MIRRORED,
    REQUEST_OFFSET_SYNC_RELEASE, /* CONCURRENT_TRANSACTIONS: another release is in flight */
    REQUEST_OFFSET_SYNC_TXN_OUTCOME,
    /* Resumes the requests that wait for [import_id] (import_waits.h). */
    REQUEST_OFFSET_SYNC_IMPORT_DONE,
    /* These two run on behalf of the client and take a transaction's offsets as a version 9 struct
     * offset_commit_request. CHECK is a dry run of MARK. Each offset field carries the series
     * instead, as in record offsets_pending. */
    REQUEST_OFFSET_SYNC_TXN_CHECK,
    REQUEST_OFFSET_SYNC_TXN_MARK,
    /* Writes record group_routed, and audits it as a change by the request's principal. Takes a
     * struct offset_sync_request, and fails like RELEASE. */
    REQUEST_OFFSET_SYNC_ROUTE,
    /* Writes record topics_started for the one topic of a struct offset_sync_request, from its
     * partition [first] on. It fails like COPY. */
    REQUEST_OFFSET_SYNC_START,
};

#endif
