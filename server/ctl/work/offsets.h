/* Asks the coordinator for the ids of the topics, and for the offset at which each new task begins.
 * Also lets commit.c send its commits, on the same connection (offsets_link.h). */
#ifndef CTL_WORK_OFFSETS_H
#define CTL_WORK_OFFSETS_H

#include <stdbool.h>
#include <stdint.h>

#include "rpc/uuid.h"
#include "server/ctl/work/options.h"

struct worker;

struct offsets {
    struct uuid topic_ids[OPTIONS_TOPICS_MAX]; /* of options.topics; zero: not known yet */
    bool was_asked_for_names;
    bool is_busy;     /* a request has not been answered yet */
    bool is_void;     /* that request is from before we were fenced: its answer is ignored */
    uint64_t contact; /* contact->losses when the request was sent */
    int64_t names_at_ms;
    int64_t ask_at_ms;      /* earliest time to ask again after a question failed */
    int64_t commit_at_ms;   /* time of the next commit, unless one is urgent */
    int64_t recommit_at_ms; /* earliest time to commit again after a commit failed */
};

/* Sends the next request if one is due. Returns the time when the next one will be. */
int64_t offsets_turn(struct worker *worker, int64_t now_ms);

/* Returns NULL if the name is not known yet. The name lives as long as the worker. */
const char *offsets_topic_name(const struct worker *worker, struct uuid topic_id);

#endif
