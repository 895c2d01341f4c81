/* Short names for random ids: "m1-#1" is a member id that ends in the first UUID of the file, and
 * "@t.2" is the id of the second topic that was called t. */
#ifndef TESTS_SCENARIOS_RUNNER_NAMES_H
#define TESTS_SCENARIOS_RUNNER_NAMES_H

#include <stdint.h>

#include "rpc/base/arena.h"
#include "rpc/base/buf.h"
#include "rpc/kafka/uuid.h"

enum { NAMES_UUID_CHARS = 36, NAMES_MAX = 4096 };

struct names {
    char members[NAMES_MAX][NAMES_UUID_CHARS];
    int members_count;
    struct {
        char name[256];
        struct uuid uuid;
    } topics[NAMES_MAX];
    int topics_count;
};

/* Replaces "m1-#1" by the real id, in [arena]. Other text stays as it is. */
struct span names_expand(const struct names *names, struct span text, struct arena *arena);
/* Replaces real ids by short names, and appends the text to [out]. A new UUID gets the next
 * number. */
void names_shrink(struct names *names, struct span text, struct buf *out);

void names_add_topic(struct names *names, struct span name, struct uuid uuid);
/* The id of "@t" or "@t.2". "@none" is an id that no topic has. Returns false if there is no such
 * name. */
bool names_topic(const struct names *names, struct span text, struct uuid *uuid);
void names_print_topic(const struct names *names, struct uuid uuid, struct buf *out);

#endif
