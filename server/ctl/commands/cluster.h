/* The diagnosis of the nodes and the gateway, for `doctor` and `cluster health`. */
#ifndef SERVER_CTL_COMMANDS_CLUSTER_H
#define SERVER_CTL_COMMANDS_CLUSTER_H

#include "server/ctl/ctl.h"

/* Gets the leader's view. Without a leader it returns CTL_UNREACHABLE and another node's view. Its
 * "findings" include what only a client can tell, and no node that failed before the call passes as
 * healthy. If [*view] is NULL, an error was printed; otherwise the caller frees it. */
enum ctl_status cluster_diagnose(struct ctl *ctl, json_t **view);

#endif
