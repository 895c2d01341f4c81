/* The temporary pause under which `group seek` and `group import` set offsets. */
#ifndef SERVER_CTL_GROUP_PAUSE_H
#define SERVER_CTL_GROUP_PAUSE_H

#include "server/ctl/ctl.h"

/* Returns the names of the shards of [plan] (plan.h) that the seek must pause and resume, or of
 * their topics if they are many. [reasons] has each row's pause reason, or null. A pause that an
 * interrupted seek has left counts as this seek's own. The caller frees the array. */
json_t *group_pause_scope(const json_t *plan, const json_t *reasons);
/* Pauses [scope] and waits for its release. */
enum ctl_status group_pause_begin(struct ctl *ctl, const char *group, const json_t *scope);
enum ctl_status group_pause_end(struct ctl *ctl, const char *group, const json_t *scope);

#endif
