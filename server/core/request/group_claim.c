#include "server/core/request/group_claim.h"

#include "server/core/request/proposal.h"
#include "server/core/request/state_quota.h"
#include "server/core/state/records/record.h"

static void on_applied(struct coordinator *c,
                       struct proposal *proposal,
                       const struct apply_result *apply_results,
                       int count)
{
    (void)apply_results;
    (void)count;
    if (proposal->req != NULL) {
        request_dispatch(c, proposal->req);
    }
}

/* [waiting] may be NULL. */
static void propose(struct coordinator *c,
                    struct request *waiting,
                    const struct group *group,
                    uint64_t account)
{
    struct record_group_claimed record = {
        .group = group->id, .old_account = group->account, .account = account};
    struct buf records = BUF_EMPTY;
    record_append(&records, RECORD_GROUP_CLAIMED, &record);
    proposal_submit(c, waiting, &records, on_applied);
}

bool group_claim_delays_join(struct coordinator *c, struct request *req, const struct group *group)
{
    /* Of two concurrent claims the first wins. The second join must not undo that. */
    if (req->join.has_checked_claim) {
        return false;
    }
    req->join.has_checked_claim = true;

    uint64_t account = state_quota_account(c, req);
    if (!usage_may_claim(group, account)) {
        return false;
    }
    propose(c, req, group, account);
    return true;
}

void group_claim_by_member(struct coordinator *c,
                           const struct request *req,
                           const struct group *group)
{
    if (!usage_is_user(group->account) && principal_is_user(req->principal)) {
        propose(c, NULL, group, state_quota_account(c, req));
    }
}
