/* rosterctl group set, and the syntax of group settings. */
#ifndef SERVER_CTL_COMMANDS_GROUP_SET_H
#define SERVER_CTL_COMMANDS_GROUP_SET_H

#include <stddef.h>

#include "server/ctl/ctl.h"

struct group_set_option {
    const char *key;   /* in a manifest, and in struct ctl */
    size_t offset;     /* in struct ctl */
    const char *name;  /* on the command line */
    const char *field; /* in the admin API */
    const char *(*parse)(const char *text, json_t **value);
};

extern const struct group_set_option group_set_options[]; /* The last row has no key. */

/* Sets [*value] for the admin API and returns NULL, or returns an error message. "default" is JSON
 * null. The server checks the ranges. */
const char *group_set_parse(const struct group_set_option *option,
                            const char *text,
                            json_t **value);

#define GROUP_SET_NO_EFFECT "its settings have no effect there"

#endif
