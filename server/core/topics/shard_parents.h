/* Validates the parents that a request declares (state/topic/declaration.h). */
#ifndef SERVER_CORE_TOPICS_SHARD_PARENTS_H
#define SERVER_CORE_TOPICS_SHARD_PARENTS_H

#include "server/core/topics/shard_batch.h"
#include "server/core/topics/shard_requests.h"

/* Returns INVALID_REQUEST if the batch's declarations contradict each other or [topic], which may
 * be NULL. [arena] is for scratch space. */
struct request_error shard_parents_check(struct request *req,
                                         const struct shard_batch *batch,
                                         const struct topic *topic,
                                         struct arena *arena);

/* Whether [topic], which may be NULL, has the shard [name] with other parents. [index] has all the
 * names that the request declares. */
bool shard_parents_contradict(const struct topic *topic,
                              struct span name,
                              const struct shard_declaration *declaration,
                              const struct declaration_index *index,
                              bool is_conditional);

/* Returns INVALID_REQUEST, with a message that says that the shard [name] has this [problem]. */
struct request_error shard_parents_reject(struct request *req,
                                          struct span name,
                                          const char *problem);
#define SHARD_PARENTS_TOO_MANY "has more than two parents"
#define SHARD_PARENTS_CONTRADICT \
    "exists with other parents, and a different shard needs a different name"

/* Whether a batch of creations may link a late parent, for which apply visits all groups. It may
 * err towards true. O(partitions). */
bool shard_parents_may_be_late(struct coordinator *c,
                               const struct shard_batch *batch,
                               const struct topic *topic);
/* Call just before a batch of creations is proposed. [topic] may be NULL. */
void shard_parents_note_proposal(struct coordinator *c,
                                 const struct shard_batch *batch,
                                 const struct topic *topic);

#endif
