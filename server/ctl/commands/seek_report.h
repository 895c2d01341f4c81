/* Prints what a seek changes. [rows] is an array of the "offsets" in the server's responses. */
#ifndef SERVER_CTL_COMMANDS_SEEK_REPORT_H
#define SERVER_CTL_COMMANDS_SEEK_REPORT_H

#include "server/ctl/ctl.h"

struct seek_report {
    const char *group;
    json_t *rows;
    json_t *unfinished_ancestors; /* see seek_ancestors.h; NULL: they were not looked up */
    bool is_done;                 /* otherwise this is a dry run */
    bool is_new;                  /* the group did not exist */
    bool has_members;
};

/* Prints the old and new offsets, and the undo of a seek that is done. A dry run with
 * --remove-owner also looks up the owners' other shards, which can fail. */
enum ctl_status seek_report_print(struct ctl *ctl, const struct seek_report *report);
/* Prints a shell command that imports [export], an object as `group export -o json` prints it. */
void seek_report_print_import(const struct ctl *ctl, const char *group, const json_t *export);

#endif
