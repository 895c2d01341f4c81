/* `rosterctl entrypoint`: the first process of a container that runs a worker.
 *
 * Like tini, it forwards signals, reaps orphans and exits with the command's status. Unlike tini,
 * it first kills the remaining work and waits for the watchdogs, which the kernel would otherwise
 * kill before they have freed the shards (pid_namespaces(7)). */
#ifndef SERVER_CTL_WORK_ENTRYPOINT_H
#define SERVER_CTL_WORK_ENTRYPOINT_H

#define ENTRYPOINT_NAME "entrypoint"

/* How long watchdogs may outlive the command. This is Kubernetes' default grace period. */
enum { ENTRYPOINT_STOP_TIMEOUT_MS = 30000 };

/* Forks, and returns only in the child. The parent becomes its init process. */
void entrypoint_fork(void);

/* [argv] holds the arguments after ENTRYPOINT_NAME, and ends with NULL. Returns the exit status if
 * the command is not executed. */
int entrypoint_run(char **argv);

#endif
