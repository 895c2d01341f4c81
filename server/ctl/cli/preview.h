/* A command that deletes or overwrites stored data does so only with --execute. Without it, the
 * command says what would be lost and exits with CTL_OK. --force never confirms anything: it only
 * overrides a safety check. */
#ifndef SERVER_CTL_CLI_PREVIEW_H
#define SERVER_CTL_CLI_PREVIEW_H

#include "server/ctl/ctl.h"

/* Whether a preview fails if the cluster does not have what it would delete. */
enum preview_existence { PREVIEW_MUST_EXIST, PREVIEW_MAY_BE_MISSING };

/* Reports that the command would delete [loss], a phrase about the [kind] of thing with this
 * [name]. The kind is "group", "topic" or "user". For a topic it also names the groups that use it.
 */
enum ctl_status preview_deletion(struct ctl *ctl,
                                 const char *kind,
                                 const char *name,
                                 enum preview_existence existence,
                                 const char *loss);

/* Lists which of the shards [names] would be deleted and which are unknown, and the groups that use
 * [topic]. */
enum ctl_status preview_shard_deletion(struct ctl *ctl, const char *topic, int count, char **names);

/* Warns on stderr that nothing was deleted, also with -o json, so that a script's log shows it. */
void preview_warn(void);

#endif
