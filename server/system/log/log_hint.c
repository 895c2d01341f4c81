#include "server/system/log/log_hint.h"

#include "server/core/containers/hash.h"

bool log_hint_is_due(struct log_hints *hints, int64_t now_ms, const char *event, struct span key)
{
    uint64_t subject = hash_span(hash_begin(0), span_from_cstr(event));
    subject = hash_end(hash_span(subject, key)) | 1; /* never 0, which marks an unused slot */
    /* Colliding subjects evict each other, which only causes extra log lines. */
    size_t at = (size_t)(subject >> 1) % LOG_HINT_SUBJECTS;
    if (hints->recent[at].subject == subject &&
        now_ms - hints->recent[at].at_ms < LOG_HINT_PERIOD_MS) {
        return false;
    }
    hints->recent[at].subject = subject;
    hints->recent[at].at_ms = now_ms;
    return true;
}

void log_hint_write(struct log_hints *hints,
                    int64_t now_ms,
                    const char *event,
                    struct span key,
                    const char *text)
{
    struct log_text shown;
    if (log_hint_is_due(hints, now_ms, event, key)) {
        log_limited(&hints->rate, LOG_LEVEL_WARN, "%s key=\"%s\" advice=\"%s\"", event,
                    log_text(&shown, key), text);
    }
}
