/* The environment of a command: our own one without the credentials, and the ROSTER_… variables. */
#ifndef CTL_WORK_ENVIRONMENT_H
#define CTL_WORK_ENVIRONMENT_H

struct options;
struct work_task;

enum { ENVIRONMENT_OWN = 13 };

struct environment {
    char **entries;             /* ends with NULL */
    char *own[ENVIRONMENT_OWN]; /* the entries that this struct must free */
};

/* Records the environment that commands inherit. Call it once, before cron_parse() changes TZ. */
void environment_capture(void);

/* The process of --all-shards has a [socket_path] instead of a [task]. The other is NULL. A
 * check has neither. */
void environment_init(struct environment *environment,
                      const struct options *options,
                      const struct work_task *task,
                      const char *socket_path);
void environment_close(struct environment *environment);

#endif
