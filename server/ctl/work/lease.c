#include "server/ctl/work/lease.h"

#include "rpc/base/minmax.h"

struct lease lease_of(int64_t sent_ms, int64_t valid_ms, int64_t stop_timeout_ms)
{
    int64_t kill_at_ms = sent_ms + valid_ms - min(valid_ms / 10, LEASE_KILL_MARGIN_MS);
    return (struct lease){kill_at_ms - min(valid_ms / 3, stop_timeout_ms), kill_at_ms};
}
