/* The labels that shards require, as arrays of strings, and the *guard* of all commands that change
 * them: a change that would leave a running shard without an owner needs --execute. */
#ifndef SERVER_CTL_COMMANDS_REQUIREMENTS_H
#define SERVER_CTL_COMMANDS_REQUIREMENTS_H

#include "server/ctl/ctl.h"

/* Returns a new array for the value of --require, or NULL after printing an error. */
json_t *requirements_parse(const char *text);
/* Whether two arrays have the same labels. NULL has none. */
bool requirements_are_same(const json_t *a, const json_t *b);
/* Returns a new string with commas between the labels, or JSON null if there are none. */
json_t *requirements_format(const json_t *labels);

/* Adds the labels of each named shard to the object [labels_by_name], an empty array if it has
 * none. A missing topic has no shards. */
enum ctl_status requirements_fetch(struct client *client,
                                   const char *topic,
                                   json_t *labels_by_name);

/* These name the groups in which a shard would lose its owner, and then return CTL_REJECTED. With
 * --execute they ask nothing. In a dry run of `apply` they only warn. */

/* For giving these shards these labels. */
enum ctl_status requirements_guard(struct ctl *ctl, const char *topic, json_t *labels_by_name);
/* For the child of two shards, which requires the labels of both. */
enum ctl_status requirements_guard_merge(struct ctl *ctl,
                                         const char *topic,
                                         const char *first,
                                         const char *second);
/* For a change of a group's [settings], which may make it follow requirements again. */
enum ctl_status requirements_guard_settings(struct ctl *ctl,
                                            const char *group,
                                            const json_t *settings);

#endif
