#include "server/core/records/effort.h"

#include "server/core/records/record.h"

/* A proposal costs the leader its reply, too. */
enum { PROPOSAL_US = 4, COPIED_PER_US = 128, SHORT_BYTES = 128 };
/* A change of the members rewrites the group's timeline, and the leader decides its calls anew. */
enum { TIMELINE_US = 30 };

/* What a proposal costs that begins with a record of this type. */
struct rate {
    size_t least_us;
    size_t bytes_per_us;
};

static struct rate rate_of(int type)
{
    switch (type) {
        /* The steps by which clients make groups and get their shares. */
        case RECORD_GROUP_CREATED:
        case RECORD_CONSUMER_MEMBER:
        case RECORD_CONSUMER_TARGET:
        case RECORD_CONSUMER_CURRENT:
        case RECORD_CONSUMER_STEP:
            return (struct rate){TIMELINE_US, 16};
        /* A member that leaves may end a rebalance, and the leader may give its group up. */
        case RECORD_MEMBERS_REMOVED:
        case RECORD_CONSUMER_REMOVED:
        case RECORD_CONSUMER_DISMISSED:
            return (struct rate){TIMELINE_US * 3 / 2, 4};
        /* A name of a few bytes is entered into two tables, or a number is taken out of them. */
        case RECORD_SHARDS_NAMED:
        case RECORD_SHARDS_DELETED:
        case RECORD_SHARDS_CLEARED:
        case RECORD_SHARDS_FREED:
        case RECORD_SHARDS_RETIRED:
        case RECORD_SHARDS_SUCCEEDED:
            return (struct rate){PROPOSAL_US, 2};
        case RECORD_GENERATION:
        case RECORD_ASSIGNMENT:
        case RECORD_MEMBER_REPLACED:
            return (struct rate){TIMELINE_US, COPIED_PER_US};
        case RECORD_MEMBERS_STAGED:
        case RECORD_ASSIGNMENTS_STAGED:
        case RECORD_PART:
            return (struct rate){10, COPIED_PER_US};
        case RECORD_TOPIC_CREATED:
            return (struct rate){PROPOSAL_US, 8};
        /* Each shard may need a new page of the lineage. */
        case RECORD_SHARDS_SEALED:
        case RECORD_ENDS_REPORTED:
            return (struct rate){PROPOSAL_US, 2};
        /* Each offset may cause a step of another worker. */
        case RECORD_WORKER_SEEK:
            return (struct rate){20, 2};
        /* A part may go over LIMIT_PASSED_SHARDS, and a whole topic over a few. */
        case RECORD_SHARDS_PASSED_PART:
            return (struct rate){1000, 1};
        case RECORD_SHARDS_PASSED:
            return (struct rate){20, 1};
        case RECORD_GROUP_DELETED:
            return (struct rate){10, 1};
        /* These name by a few bytes what has to be looked up and freed. */
        case RECORD_SHARDS_HANDED_OUT:
        case RECORD_TOPIC_DELETED:
        case RECORD_TOPIC_GROWN:
        case RECORD_OFFSETS_DELETED:
        case RECORD_OFFSETS_EXPIRED:
            return (struct rate){10, 4};
        default:
            return (struct rate){PROPOSAL_US, 16};
    }
}

/* A commit may have thousands of offsets, or as many bytes of metadata for one. This counts its
 * offsets and topics. */
static size_t count_offsets(struct span records)
{
    enum { NUMBERS = 4 }; /* with which the record begins, and each of its offsets */
    struct reader reader = reader_of(records);
    size_t count = 0;
    reader_be16(&reader);
    for (int i = 0; i < NUMBERS; i++) {
        reader_uvarint(&reader);
    }
    for (uint64_t topics = reader_uvarint(&reader); topics > 1 && !reader.failed; topics--) {
        reader_uvarint(&reader);
        for (uint64_t left = reader_uvarint(&reader); left > 1 && !reader.failed; left--) {
            for (int i = 0; i < NUMBERS; i++) {
                reader_large_uvarint(&reader);
            }
            reader_take(&reader, reader_uvarint(&reader)); /* the metadata, and the end of tags */
            count++;
        }
        reader_u8(&reader);
        count++;
    }
    return count;
}

size_t effort_us(struct span records)
{
    int type = records.len == 0 ? 0 : records.data[0];
    if (type == RECORD_OFFSETS && records.len > SHORT_BYTES) {
        return PROPOSAL_US + records.len / COPIED_PER_US + count_offsets(records) * 3 / 2;
    }
    struct rate rate = rate_of(type);
    return rate.least_us + records.len / rate.bytes_per_us;
}
