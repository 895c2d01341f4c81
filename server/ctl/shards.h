/* Runs the commands that change shards: split, merge, seal and end. */
#ifndef SERVER_CTL_SHARDS_H
#define SERVER_CTL_SHARDS_H

#include "server/ctl/ctl.h"

/* [argv] has the topic, then shards as "3", "3=17" or "alice=17". [change] is the last segment of
 * the admin port's path. [done] is printed after success. */
enum ctl_status shards_change(struct ctl *ctl,
                              const char *change,
                              const char *done,
                              bool needs_end,
                              int argc,
                              char **argv);

#endif
