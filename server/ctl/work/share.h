/* The shards of the member: turns the answers to beats into tasks, and tasks into what the next
 * beat says about shards. */
#ifndef CTL_WORK_SHARE_H
#define CTL_WORK_SHARE_H

#include <jansson.h>
#include <stdbool.h>

struct worker;

/* A beat is full with so many shards, or so many bytes about them. The next one has the rest. */
enum { SHARE_BEAT_SHARDS = 5000, SHARE_BEAT_BYTES = 256 * 1024 };

/* What the tasks have to say, and no beat has carried yet. */
enum share_news {
    SHARE_QUIET,
    SHARE_PROGRESS, /* it can wait for --commit-interval */
    SHARE_URGENT,   /* a handover, the worker's end or a run of --cron waits for it */
};

enum share_news share_news(const struct worker *worker);

/* Adds progress, releases and loads to [beat], also those that a lost beat has carried. */
void share_report(struct worker *worker, json_t *beat);

/* The beat of the last share_report() was accepted with [answer]. */
void share_take(struct worker *worker, json_t *answer);

/* That beat was the last one of a dismissed member. It is stored, though the answer is 410. */
void share_take_farewell(struct worker *worker);

/* Stops all commands for good. */
void share_revoke(struct worker *worker);

/* The membership is over, and so are all tasks. Frees them. */
void share_forget(struct worker *worker);

#endif
