/* Fixed limits of the admin port. Other limits are configuration keys (admin.*). */
#ifndef SERVER_ADMIN_LIMITS_H
#define SERVER_ADMIN_LIMITS_H

#include "server/http/limits.h"

enum {
    /* Items that are examined for one page. So a page can be short if a filter rejects many. */
    ADMIN_SCAN_ITEMS = 20000,
    /* Partitions and topics on a page of members. The page ends with the member that exceeds it. */
    ADMIN_PAGE_NUMBERS = 10000,
    /* A page of members or offsets is copied without yielding, for consistency. It ends with the
     * item that exceeds this size. */
    ADMIN_PAGE_BYTES = 512 << 10,
    /* Full cells in a group's overview. With more shards, each cell stands for several. */
    ADMIN_OVERVIEW_CELLS = 2500,
    /* Members that an overview names. The shards of all others are listed together. */
    ADMIN_OVERVIEW_MEMBERS = 1000,
    /* Topics whose permissions are checked for a group's total lag, without yielding. With more,
     * the user needs a rule about all topics. */
    ADMIN_LAG_TOPICS = 256,
    /* Scrapes that wait or are being made. A further one gets status 503, because each of them
     * keeps other long reads waiting. */
    ADMIN_SCRAPES = 4,
    /* Requests that wait for Kafka's offsets. A further one gets status 503. */
    ADMIN_OFFSET_LOOKUPS = 16,
    /* Concurrent gateway checks, each with a connection to every broker. Likewise. */
    ADMIN_GATEWAY_CHECKS = 2,
    /* Requests that wait for the names of Kafka's groups. Likewise. */
    ADMIN_GROUP_LISTINGS = 2,
    /* Moving groups that get a finding of their own. One more finding counts the others. */
    ADMIN_NAMED_MOVES = 10,
    /* Groups that the plan for a change of requirements names. It counts the others. */
    ADMIN_PLANNED_GROUPS = 100,
    /* Shards that one request seals, or whose ends it reports. */
    ADMIN_CHANGED_SHARDS = 5000,
    /* Groups, and topics, in one ACL request. */
    ADMIN_GRANTED_NAMES = 1000,

    /* A topic that uses more of its partition numbers may get the finding `topic_filling`. */
    ADMIN_FILLING_PERCENT = 80,
};

#endif
