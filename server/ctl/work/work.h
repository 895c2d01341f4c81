/* `rosterctl work`: joins a group and runs a command for each shard that it is assigned. */
#ifndef CTL_WORK_WORK_H
#define CTL_WORK_WORK_H

#define WORK_NAME "work"

enum { WORK_HELP = -1 };

/* [argv] begins with WORK_NAME. Returns the exit status, or WORK_HELP if it has --help. */
int work_run(int argc, char **argv);

#endif
