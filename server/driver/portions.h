/* Divides an OffsetCommit or OffsetDelete with many partitions, or much metadata, into portions.
 *
 * The coordinator decides a call in one turn, and every node applies it in one. For 100,000
 * partitions that would take a tenth of a second. So the coordinator gets one portion after the
 * other, each as if it were the whole request, and their responses are joined. Each portion takes
 * effect as a whole or not at all. The response tells the outcome for each partition, as ever. */
#ifndef SERVER_PORTIONS_H
#define SERVER_PORTIONS_H

#include "rpc/api.h"
#include "rpc/arena.h"

/* The most that one portion names. */
enum { PORTIONS_PARTITIONS = 2000, PORTIONS_TOPICS = 1000, PORTIONS_METADATA_BYTES = 512 << 10 };

struct portions;

/* Returns NULL if the decoded [request] is of another API, or fits into one portion. All memory
 * comes from [arena]. */
struct portions *portions_new(const struct api *api, const void *request, struct arena *arena);

/* Returns the request of the next portion; NULL: all have been answered. */
const void *portions_next(struct portions *portions);
/* Takes the response to that request, which must stay valid. A response that refuses the portion
 * without naming its topics becomes the response to the whole request.
 * Returns its error if the node could not serve the portion, and otherwise NONE. */
int16_t portions_answer(struct portions *portions, const void *response);
/* The response to the whole request, once all portions have been answered. */
const void *portions_response(const struct portions *portions);

#endif
