#include "server/ctl/work/backoff.h"

#include "rpc/base/minmax.h"

int64_t backoff_next(struct backoff *backoff)
{
    int64_t pause_ms = backoff->next_ms == 0 ? backoff->first_ms : backoff->next_ms;
    pause_ms = min(pause_ms, backoff->max_ms);
    backoff->next_ms = pause_ms * 2;
    return pause_ms;
}
