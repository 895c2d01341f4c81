/* What the leader remembers of a group while it has work for it. Groups without work have no ward,
 * and cost nothing. */
#ifndef SERVER_GATEWAY_OFFSETS_WARD_H
#define SERVER_GATEWAY_OFFSETS_WARD_H

#include <sys/queue.h>

#include "rpc/span.h"
#include "server/core/store/roll.h"
#include "server/core/store/table.h"

struct group;
struct mover;
struct runner;

/* What the ward's next round does. The values are bits. */
enum ward_need { WARD_WRITE = 1, WARD_LEARN = 2, WARD_VISIT = 4, WARD_AUDIT = 8 };
enum { WARD_TEXT_BYTES = 64 };

struct ward_text {
    size_t len;
    uint8_t bytes[WARD_TEXT_BYTES];
};

struct ward {
    struct span name;
    uint64_t number;
    int32_t holders; /* runners, and the queue */
    unsigned needs;
    bool is_queued;
    int64_t due_ms;
    TAILQ_ENTRY(ward) link;

    bool is_locked;    /* An errand is under way. Commits in transactions need no lock. */
    int64_t locked_ms; /* since when */
    bool is_writing;   /* It writes to Kafka, or waits until there are no relays. */
    int32_t relays;    /* commits in transactions between Kafka and their mark */

    int64_t owed_ms;     /* since when Kafka lacks a change; -1: it lacks none */
    const char *trouble; /* NULL: none */
    int32_t strays;      /* members that the group had at Kafka ... */
    int64_t strays_ms;   /* ... at this time */
    struct ward_text client_id, client_host;
};

struct wards {
    struct table by_name;
    struct roll by_number;
    uint64_t last_number;
    TAILQ_HEAD(, ward) queue; /* by due_ms */
};

/* Finds or makes the ward, and holds it. */
struct ward *ward_hold(struct mover *mover, struct span name);
void ward_release(struct mover *mover, struct ward *ward);

/* Gives it a round within one interval, and keeps it until then. [needs] may be 0. */
void ward_queue(struct mover *mover, struct ward *ward, unsigned needs);
/* The same for a group that may have no ward yet. */
void ward_queue_name(struct mover *mover, struct span name, unsigned needs);
/* The same with what the facts say that the group needs, if anything. */
void ward_queue_group(struct mover *mover, const struct group *group);
/* Takes the first ward that is due at [now_ms] out of the queue, and holds it; NULL: none is. */
struct ward *ward_next_due(struct mover *mover, int64_t now_ms);

/* Waits for the lock of the runner's ward; false: that has taken too long, or another errand has
 * had it for too long. */
bool ward_lock(struct runner *r);
void ward_set_owed(struct mover *mover, struct ward *ward, int64_t owed_ms);
void ward_set_strays(struct mover *mover,
                     struct ward *ward,
                     int32_t count,
                     struct span client_id,
                     struct span client_host);

/* Log a warning about the runner's group, once a minute. Both return false. */
bool ward_warn(struct runner *r, const char *event, const char *why, const char *what_to_do);
bool ward_warn_of_strays(struct runner *r, const char *event, const char *what_to_do);

static inline struct span ward_text(const struct ward_text *text)
{
    return span_of(text->bytes, text->len);
}

#endif
