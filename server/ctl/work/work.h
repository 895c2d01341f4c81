/* `rosterctl work`: joins a group and runs a command for each shard that it is assigned. */
#ifndef CTL_WORK_WORK_H
#define CTL_WORK_WORK_H

#define WORK_NAME "work"

/* [argv] begins with WORK_NAME. Returns the exit status. */
int work_run(int argc, char **argv);

#endif
