/* The result of a step in a node's start. main.c derives the exit status from it. */
#ifndef SERVER_SYSTEM_START_RESULT_H
#define SERVER_SYSTEM_START_RESULT_H

enum start_result {
    START_OK,
    /* A restart may help: a port may become free, for example, or a volume may be mounted. */
    START_FAILED,
    /* The settings or the build contradict the node's own data directory. No restart can help. */
    START_MISMATCH,
};

#endif
