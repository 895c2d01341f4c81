/* The leader retires sealed shards that no group needs any more: R21 (lineage). */
#ifndef SERVER_CORE_RETIREMENT_H
#define SERVER_CORE_RETIREMENT_H

struct coordinator;

void retirement_init(struct coordinator *c);
void retirement_close(struct coordinator *c);
/* Call on becoming leader. The first scan runs after one check interval. */
void retirement_start(struct coordinator *c);
/* Call on loss of leadership. */
void retirement_stop(struct coordinator *c);

/* Whether a restore is so recent that no shard is retired or expires. A restore removes the members
 * whose subscriptions blocked retirement, and may undo the return of an unlisted shard. So the
 * workers get time to rejoin and to sync. */
bool retirement_is_after_restore(const struct coordinator *c);

#endif
