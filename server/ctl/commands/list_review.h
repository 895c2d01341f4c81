/* Turns the text of a list into the items of a sync, and finds its doubtful lines: those that
 * cannot be read with certainty, and those that would stop a running shard.
 *
 * One such line must neither hold up the other shards nor change its own. So the request has the
 * bare name of its shard if that is listed, and the line itself as an invalid name. The leader
 * skips that, deletes no unlisted shard, and tells the doctor. It rejects a stream's listing for
 * it, since a shard that is left out would let its children run too early. */
#ifndef SERVER_CTL_COMMANDS_LIST_REVIEW_H
#define SERVER_CTL_COMMANDS_LIST_REVIEW_H

#include "rpc/base/buf.h"
#include "server/ctl/commands/list_line.h"
#include "server/ctl/ctl.h"

/* The caller sets the first two fields, and zeroes the others. */
struct list_review {
    enum list_format format;
    struct buf text;
    struct list_line *lines;
    size_t count;
    size_t doubtful_count;
    bool is_unreadable; /* no line could be read, so the list's source has probably failed */
};

/* With CTL_OK, [*items] is a new array for the field "names" or "stream_shards". It is right for
 * the version that the topic had before this call. Otherwise an error was printed. */
enum ctl_status list_review_run(struct list_review *review,
                                struct ctl *ctl,
                                const char *topic_name,
                                json_t **items);

/* Prints the first doubtful lines as an error. [is_applied]: the leader has accepted the items. */
void list_review_report(const struct list_review *review, bool is_applied);

/* Leaves it as it was before its text was read. */
void list_review_close(struct list_review *review);

#endif
