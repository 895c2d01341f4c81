/* The kinds of rows in the state's hash, for hash_begin(). They keep rows of different kinds with
 * equal fields apart. Snapshots store the hash and nodes compare it, so these numbers must never
 * change: R22 (divergence alarm).
 *
 * The hashes of the rows are added up, so a change subtracts the old row's and adds the new
 * one's. */
#ifndef SERVER_CORE_STATE_ROW_HASH_H
#define SERVER_CORE_STATE_ROW_HASH_H

/* [replicated] */
enum row_hash_kind {
    ROW_HASH_OFFSET = 1,
    ROW_HASH_MEMBER = 2,
    ROW_HASH_PENDING_MEMBER = 3,
    ROW_HASH_GROUP = 4,
    ROW_HASH_HIGH_OFFSET = 5,
    ROW_HASH_TOPIC = 6,
    ROW_HASH_NODE = 7,
    ROW_HASH_STATE = 8,
    ROW_HASH_STAGED_PART = 9,
    ROW_HASH_SHARD = 10,
    ROW_HASH_GROUP_SHARDS = 11,
    ROW_HASH_CONSUMER_STEP = 32,
    ROW_HASH_CURRENT_ASSIGNMENT = 33,
    ROW_HASH_TARGET_ASSIGNMENT = 34,
    ROW_HASH_MEMBER_TARGET = 35,
    ROW_HASH_CONSUMER_GROUP = 36,
    ROW_HASH_PATTERN = 40,
    ROW_HASH_ACL = 43,
    ROW_HASH_POLICY = 53,
    ROW_HASH_SEEK = 56,
    ROW_HASH_NAMED_TOPIC = 80,
    ROW_HASH_SHARD_LABEL = 81,
    ROW_HASH_REQUIREMENTS = 82,
    ROW_HASH_REBALANCE = 90,
    ROW_HASH_OWNER_CHANGE = 91,
    ROW_HASH_USER = 100,
    ROW_HASH_QUOTA = 110,
    ROW_HASH_KAFKA_CLUSTER = 120,
    ROW_HASH_KAFKA_TOPIC = 121,
    ROW_HASH_CUTOVER = 125,
    ROW_HASH_GROUP_ROUTE = 130,
    ROW_HASH_ORIGIN = 140,
};

#endif
