/* The leader's background task that deletes expired offsets and unused groups (KIP-211):
 * protocol.md, "Offset expiry". */
#ifndef SERVER_CORE_EXPIRY_H
#define SERVER_CORE_EXPIRY_H

#include <stdint.h>

struct coordinator;

void expiry_init(struct coordinator *c);
void expiry_close(struct coordinator *c);
/* Call on becoming leader. The first regular pass runs after one check interval. An early pass is
 * scheduled too, because the previous leader may have left offsets of deleted topics. */
void expiry_start(struct coordinator *c);
/* Schedules a pass after LIMIT_EXPIRE_EARLY_MS for the offsets of deleted topics, which still count
 * against the state quota. Does nothing on a follower. */
void expiry_schedule_early(struct coordinator *c);
/* See coordinator_retain_group(). */
void expiry_retain_group(struct coordinator *c, uint64_t group, bool is_retained);
/* Call on loss of leadership. */
void expiry_stop(struct coordinator *c);

#endif
