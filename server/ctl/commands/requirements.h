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

/* For `shard create`, which gives [labels] to the shards in the array [names]. Returns CTL_REJECTED
 * after naming those that would lose a label: one of their own, or if they are new, one that they
 * would inherit from the array [parents], which may be NULL. */
enum ctl_status requirements_guard_removal(struct ctl *ctl,
                                           const char *topic,
                                           const json_t *names,
                                           const json_t *parents,
                                           const json_t *labels);

/* Adds to the object [stopped] the names of those shards that would lose their owner if they got
 * their labels, and prints the groups. With --execute it finds none. */
enum ctl_status requirements_find_stopped(struct ctl *ctl,
                                          const char *topic,
                                          json_t *labels_by_name,
                                          json_t *stopped);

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
