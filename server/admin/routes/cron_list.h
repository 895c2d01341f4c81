/* Cron jobs (admin/cron_status.h) in the responses of the admin API. */
#ifndef SERVER_ADMIN_ROUTES_CRON_LIST_H
#define SERVER_ADMIN_ROUTES_CRON_LIST_H

#include "server/core/state/state.h"

/* Adds the member "cron" if [row] is the offset of a cron job. [row] may be NULL. */
void cron_list_set_job(struct buf *out,
                       const struct group *group,
                       const struct topic *topic,
                       const struct offset_row *row);

#endif
