#include "server/ctl/work/lease.h"

#include "rpc/base/minmax.h"

struct lease lease_of(int64_t sent_ms, int64_t valid_ms, int64_t stop_timeout_ms)
{
    int64_t kill_at_ms = sent_ms + valid_ms - min(valid_ms / 10, LEASE_KILL_MARGIN_MS);
    int64_t grace_ms = min(valid_ms / 3, stop_timeout_ms);
    return (struct lease){.term_at_ms = kill_at_ms - grace_ms, .kill_at_ms = kill_at_ms};
}
