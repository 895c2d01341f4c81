/* After a failover the new leader scans all groups and resumes their timers and rebalances: R1
 * (state implies action). */
#ifndef SERVER_CORE_GROUP_LOADING_H
#define SERVER_CORE_GROUP_LOADING_H

struct coordinator;

/* The cost of creating and advancing a group runtime, in member sessions. */
enum { GROUP_LOADING_COST = 4 };

/* Starts the scan. group_loading_scan() is due while c->group_loading_pending is set. */
void group_loading_start(struct coordinator *c);
/* Visits the next LIMIT_SCAN_BATCH groups or members. */
void group_loading_scan(struct coordinator *c);

#endif
