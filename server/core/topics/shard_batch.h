/* A batch is one atomic change of a topic's named shards: it creates, unlists or deletes them with
 * a single record. The requests ShardNames and ShardSync each propose one batch after the other.
 *
 * A handler calls shard_batch_add() and shard_batch_propose(). Its callback begins with
 * shard_batch_settle(). */
#ifndef SERVER_CORE_TOPICS_SHARD_BATCH_H
#define SERVER_CORE_TOPICS_SHARD_BATCH_H

#include "server/core/request/change_set.h"
#include "server/core/request/response.h"
#include "server/core/state/topic/declaration.h"

enum shard_batch_kind {
    SHARD_BATCH_CREATE, /* also relists, sets the weight and requirements, and creates a missing
                           topic */
    SHARD_BATCH_UNLIST,
    SHARD_BATCH_DELETE
};

struct shard_batch {
    enum shard_batch_kind kind;
    struct span topic;
    const struct span *names; /* all are legal */
    int32_t count;
    bool is_conditional; /* apply rejects it unless the topic's shards have [if_version] */
    uint64_t if_version;

    const struct shard_declaration *declarations; /* of creations, one for each name; or NULL */
    const struct shard_requirement *requirements; /* the same */
    int32_t weight;                               /* of creations; -1: unchanged */
    bool is_forced;                               /* it may delete listed stream shards */
};

static inline const struct shard_declaration *shard_batch_declaration(
    const struct shard_batch *batch,
    int32_t i)
{
    return declaration_at(batch->declarations, batch->declarations == NULL ? 0 : batch->count, i);
}

/* Finds the batch's topic. Sets [*topic] to NULL if it is missing, which is no error. Errors:
 * OPERATION_NOT_ATTEMPTED if it is Kafka's, TOPIC_ALREADY_EXISTS if it is numbered, and
 * INVALID_UPDATE_VERSION. */
struct request_error shard_batch_find_topic(struct coordinator *c,
                                            struct request *req,
                                            const struct shard_batch *batch,
                                            const struct topic **topic);
/* The error for a conditional request whose topic has changed. */
struct request_error shard_batch_version_conflict(struct request *req);

/* Whether the topic has name [i] of the creations, as it is declared. [topic] may be NULL. */
bool shard_batch_is_repeated(const struct shard_batch *batch, const struct topic *topic, int32_t i);

/* Whether name [i] of the creations exists with other requirements. [topic] may be NULL. */
bool shard_batch_changes_requirements(const struct shard_batch *batch,
                                      const struct topic *topic,
                                      int32_t i);

/* Whether name [i] of the creations is that of a deleted parent. It is skipped: an application that
 * declares its shards at each start may not know of the split, and the new shard would start at 0
 * beside the children. [topic] may be NULL. */
bool shard_batch_is_deleted_parent(const struct shard_batch *batch,
                                   const struct topic *topic,
                                   int32_t i);

/* Adds the batch's record to the empty [change_set], unless it would change nothing. [topic] is
 * from shard_batch_find_topic(), and may be NULL only for creations. Errors: POLICY_VIOLATION at a
 * limit, INVALID_TOPIC_EXCEPTION, and OPERATION_NOT_ATTEMPTED for a listed stream shard. */
struct request_error shard_batch_add(struct coordinator *c,
                                     struct request *req,
                                     const struct shard_batch *batch,
                                     const struct topic *topic,
                                     struct change_set *change_set);

/* Takes ownership of [change_set], and proposes it. A costly batch may have to wait instead
 * (request/costly_writes.h), and the request is then dispatched again. */
void shard_batch_propose(struct coordinator *c,
                         struct request *req,
                         const struct shard_batch *batch,
                         struct change_set *change_set,
                         proposal_fn *done);

/* Counts and logs what was applied, and frees the change set. Returns the record's result, whose id
 * is the number of created, unlisted or deleted shards. Without a record it is zero. */
struct apply_result shard_batch_settle(struct coordinator *c,
                                       const struct proposal *proposal,
                                       const struct apply_result *apply_results,
                                       int count);
/* Logs the result's late links, if it has any. */
void shard_batch_warn_of_late_parents(struct coordinator *c,
                                      struct span topic,
                                      const struct apply_result *result);

#endif
