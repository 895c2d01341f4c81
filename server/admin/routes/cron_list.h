/* Cron jobs. Their state is the text that `rosterctl work --cron` commits (ctl/work/cron_job.h), so
 * it outlasts both the workers and the leader. */
#ifndef SERVER_ADMIN_ROUTES_CRON_LIST_H
#define SERVER_ADMIN_ROUTES_CRON_LIST_H

#include "server/core/state/state.h"

/* [row] may be NULL. */
bool cron_list_is_job(const struct offset_row *row);
/* Adds the member "cron" if [row] is the offset of a cron job. [row] may be NULL. */
void cron_list_set_job(struct buf *out,
                       const struct group *group,
                       const struct topic *topic,
                       const struct offset_row *row);

#endif
