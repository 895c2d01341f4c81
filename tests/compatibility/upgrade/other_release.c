/* Makes a rosterd of another release, whose apply differs in one detail: it draws one more id for a
 * proposal that contains the word "extra-id", such as in the name of a new topic. All groups that
 * are created later then have other ids. It is linked with --wrap, so the product has no trace of
 * it. */
#include <string.h>

#include "raftlog/raftlog.h"
#include "server/core/state/state_edit.h"

typedef enum raftlog_error raftlog_open_fn(struct raftlog **log,
                                           const struct raftlog_options *options,
                                           const struct raftlog_events *events,
                                           void *ctx,
                                           char *message,
                                           size_t message_len);
raftlog_open_fn __real_raftlog_open, __wrap_raftlog_open;

typedef int state_apply_fn(struct state *state,
                           uint64_t index,
                           uint64_t term,
                           int64_t stamp_ms,
                           struct span records,
                           struct apply_result *apply_results,
                           int apply_results_max);
state_apply_fn __real_state_apply, __wrap_state_apply;

enum raftlog_error __wrap_raftlog_open(struct raftlog **log,
                                       const struct raftlog_options *options,
                                       const struct raftlog_events *events,
                                       void *ctx,
                                       char *message,
                                       size_t message_len)
{
    struct raftlog_options changed = *options;
    changed.release = "0.0.9+the-longest-name-that-fits"; /* RAFTLOG_RELEASE_LEN_MAX bytes */
    return __real_raftlog_open(log, &changed, events, ctx, message, message_len);
}

int __wrap_state_apply(struct state *state,
                       uint64_t index,
                       uint64_t term,
                       int64_t stamp_ms,
                       struct span records,
                       struct apply_result *apply_results,
                       int apply_results_max)
{
    static const char word[] = "extra-id";
    if (records.len > 0 && memmem(records.data, records.len, word, strlen(word)) != NULL) {
        state->next_id++;
    }
    return __real_state_apply(state, index, term, stamp_ms, records, apply_results,
                              apply_results_max);
}
