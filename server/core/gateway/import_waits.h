/* Queues requests that must wait for information about their group from Kafka.
 *
 * The coordinator does no I/O, so it queues an import and attaches the request to it. The gateway's
 * offset sync runs the import and reports REQUEST_OFFSET_SYNC_IMPORT_DONE, and the requests are
 * handled again. They fail with COORDINATOR_LOAD_IN_PROGRESS if the import fails, if it is queued
 * or runs for longer than LIMIT_IMPORT_MS, or if LIMIT_IMPORT_WAITERS are waiting already. A retry
 * within LIMIT_IMPORT_MS keeps its position in the queue, or gets the result of its move. */
#ifndef SERVER_CORE_GATEWAY_IMPORT_WAITS_H
#define SERVER_CORE_GATEWAY_IMPORT_WAITS_H

#include "server/core/gateway/import_queue.h"
#include "server/core/request/request.h"

struct group;

void import_waits_init(struct coordinator *c);
void import_waits_close(struct coordinator *c);
/* Fails all waiting requests. Call on loss of leadership and at shutdown. */
void import_waits_fail_all(struct coordinator *c);
bool import_waits_has_observer(const struct coordinator *c);
/* The number of requests in the fullest queue. */
int64_t import_waits_longest_queue(const struct coordinator *c);
void import_waits_group_changed(struct coordinator *c, const struct group *group);

/* Delays [req] until the import is done. If it cannot be queued, the import counts as failed. */
void import_waits_add(struct coordinator *c,
                      struct request *req,
                      enum import_kind kind,
                      struct span group,
                      struct span topics);
bool import_waits_is_adoption_overdue(const struct coordinator *c, struct span group);
/* A failed move is rejected with [message], unless that is empty. After a success it is a warning.
 */
void import_waits_finish(struct coordinator *c,
                         uint64_t number,
                         bool has_failed,
                         struct span message);
/* Fails the request's current group, which is Kafka's. Returns false if the request has other
 * groups, and true if it has received a response. */
bool import_waits_redirect(struct coordinator *c, struct request *req);
/* Resumes the requests that wait for the group's import, before newer ones can overtake them. */
void import_waits_imported(struct coordinator *c, const struct group *group);

/* Returns the id of the group whose release is proposed but not yet applied, or 0. */
uint64_t import_waits_releasing_group(const struct coordinator *c);

#endif
