/* The rule "standby" of docs/reference/workers.md: decides when to load each listed shard, and
 * reports which copies (copies.h) are ready. */
#ifndef SERVER_CTL_WORK_STANDBY_H
#define SERVER_CTL_WORK_STANDBY_H

#include <jansson.h>
#include <stdint.h>

struct worker;

/* Of one membership. Initialize with zeros. */
struct standby {
    int64_t version;    /* 0: no node has sent a list */
    int64_t refresh_ms; /* 0: never */
    json_t *listed;     /* the readiness that was last sent for each shard */
    json_t *unacked;    /* the part of that which no response has confirmed */
    size_t fetch_count; /* of the last heartbeat */
    int64_t fetch_at_ms;
};

/* Leaves it all zero. */
void standby_close(struct standby *standby);

bool standby_is_listed(const struct standby *standby, const char *shard);

/* Adds no field until a node has sent a list, since older nodes would reject it. */
void standby_report(struct worker *worker, json_t *heartbeat, int64_t now_ms);

/* Takes the successful response to the heartbeat of the last standby_report(). */
void standby_receive(struct standby *standby, const json_t *response);

#endif
