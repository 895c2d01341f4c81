/* Regular expressions for topic names: SubscribedTopicRegex of ConsumerGroupHeartbeat (KIP-848).
 *
 * Kafka uses RE2, and matches the whole name. Roster uses PCRE2's DFA matcher, which does not
 * backtrack, so no pattern takes exponential time. pattern_syntax_find() rejects what RE2 lacks:
 * backreferences, lookaround, possessive quantifiers, comments, conditionals, recursion and verbs.
 * Every accepted pattern therefore works in Kafka, and matches the same names.
 *
 * Patterns are untrusted, so their length, nesting, repeat counts, wide ranges, compiled size and
 * active states are limited. The caller limits the matching time.
 *
 * All functions are thread-safe. A compiled pattern is immutable. */
#ifndef SERVER_PATTERN_H
#define SERVER_PATTERN_H

#include <stddef.h>
#include <stdint.h>

#include "rpc/base/buf.h"
#include "rpc/base/span.h"

enum {
    PATTERN_BYTES_MAX = 4096,
    PATTERN_COMPILED_BYTES_MAX = 64 * 1024, /* size of a compiled pattern in memory */
    PATTERN_DEPTH_MAX = 100,                /* how deep groups may be nested */
    PATTERN_REPEAT_MAX = 1000,              /* the largest n in {n} and {m,n}, as in RE2 */
    PATTERN_WIDE_RANGES_MAX = 2, /* case-insensitive, ending in \x{...} or above U+07FF */
    PATTERN_STATES_MAX = 1000,   /* simultaneously active states */
};

struct pattern;

/* Compiles a pattern. Returns NULL if [text] is not a pattern or exceeds a limit. [error], unless
 * it is NULL, then receives a text for the client (INVALID_REGULAR_EXPRESSION) with the position in
 * bytes. */
struct pattern *pattern_compile(struct span text, struct buf *error);

void pattern_free(struct pattern *pattern);

/* Returns a deadline for pattern_match(): the moment when the calling thread will have used
 * [budget_ms] more of processor time. Several patterns may share a deadline. It is valid only in
 * the thread that asked for it. */
int64_t pattern_deadline_ms(int64_t budget_ms);

enum pattern_result {
    PATTERN_MATCHED, /* [matches] is complete */
    PATTERN_COSTLY,  /* the deadline or PATTERN_STATES_MAX was exceeded */
};

/* Sets [matches] for each name: whether the whole name matches. After PATTERN_COSTLY [matches] is
 * not valid. One name takes at most about 20 ms (PATTERN_STATES_MAX, and the longest topic name),
 * so the call may exceed its deadline by that. */
enum pattern_result pattern_match(const struct pattern *pattern,
                                  const struct span *names,
                                  size_t count,
                                  int64_t deadline_ms,
                                  bool *matches);

#endif
