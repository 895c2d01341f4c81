/* Log lines that help the user of a client, such as "this topic does not exist". There is one line
 * for each subject and minute, so that a client in a loop cannot fill the log. */
#ifndef SERVER_SYSTEM_LOG_LOG_HINT_H
#define SERVER_SYSTEM_LOG_LOG_HINT_H

#include <stdint.h>

#include "rpc/base/span.h"
#include "server/system/log/log.h"

enum { LOG_HINT_SUBJECTS = 256, LOG_HINT_PERIOD_MS = 60000 };

struct log_hints {
    struct {
        uint64_t subject; /* hash of event and key; 0: unused */
        int64_t at_ms;
    } recent[LOG_HINT_SUBJECTS];
    struct log_rate rate; /* of all hints together */
};

/* Writes the line, unless the same subject had one a short time ago. [event] and [key], such as a
 * topic's name, are the subject. */
void log_hint_write(struct log_hints *hints,
                    int64_t now_ms,
                    const char *event,
                    struct span key,
                    const char *text);

/* Whether log_hint_write() would write a line. If so, the line counts as written. */
bool log_hint_is_due(struct log_hints *hints, int64_t now_ms, const char *event, struct span key);

#endif
