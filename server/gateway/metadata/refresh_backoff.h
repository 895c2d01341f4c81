/* Schedules metadata refreshes: periodically, and early after a trigger such as an unknown topic or
 * a failed refresh. Clients can cause triggers at will, so early refreshes that find nothing back
 * off exponentially. A zeroed struct is due immediately. */
#ifndef SERVER_GATEWAY_METADATA_REFRESH_BACKOFF_H
#define SERVER_GATEWAY_METADATA_REFRESH_BACKOFF_H

#include <stdint.h>

struct refresh_backoff {
    int32_t refreshes;   /* early refreshes remaining */
    bool is_triggered;   /* since the last refresh started */
    int64_t delay_ms;    /* before the next early refresh */
    int64_t ended_ms;    /* end of the last refresh */
    int64_t periodic_ms; /* time of the next periodic refresh */
};

void refresh_backoff_trigger(struct refresh_backoff *backoff);
int64_t refresh_backoff_due_ms(const struct refresh_backoff *backoff);
void refresh_backoff_begin_refresh(struct refresh_backoff *backoff);
/* [has_changes]: the refresh changed the replicated state. */
void refresh_backoff_end_refresh(struct refresh_backoff *backoff,
                                 bool has_changes,
                                 int64_t interval_ms,
                                 int64_t now_ms);

#endif
