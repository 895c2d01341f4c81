#include "server/core/state/group/standalone_commits.h"

#include "rpc/base/minmax.h"
#include "server/core/limits.h"

/* One commit may be an admin tool's reset, so only a repetition counts. The tasks of a job commit
 * in bursts, so a short gap lowers the interval only by its own length. */
void standalone_commits_add(struct standalone_commits *commits, int64_t now_ms)
{
    uint32_t now_s = (uint32_t)(now_ms / 1000);
    uint32_t gap_s = now_s > commits->last_s ? now_s - commits->last_s : 0;
    if (commits->last_s == 0 || gap_s > LIMIT_STANDALONE_INTERVAL_S) {
        commits->interval_s = 0;
    } else if (commits->interval_s > 2 * gap_s) {
        commits->interval_s -= gap_s;
    } else {
        commits->interval_s = max(gap_s, 1u);
    }
    commits->last_s = now_s;
}

int64_t standalone_commits_left_s(const struct standalone_commits *commits, int64_t now_ms)
{
    if (commits->interval_s == 0) {
        return 0;
    }
    int64_t end_s = commits->last_s + 2 * (int64_t)commits->interval_s + LIMIT_STANDALONE_GRACE_S;
    return max(end_s - now_ms / 1000, 0);
}
