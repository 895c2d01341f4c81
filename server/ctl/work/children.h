/* Signals the children of this process, including orphans that it has adopted as a subreaper.
 *
 * A descendant is *foreign* if we may not signal it, because it still runs as another user. A
 * *relay* is a setuid program with a foreign child, such as sudo, which passes signals on. */
#ifndef SERVER_CTL_WORK_CHILDREN_H
#define SERVER_CTL_WORK_CHILDREN_H

#include <stddef.h>
#include <sys/types.h>

/* Sends SIGKILL to every child of this process but those that [is_spared] names (NULL: none). The
 * children of a killed process become ours. So calling this until it returns 0 ends all
 * descendants. A relay is asked to kill its command instead. Returns the number of children found,
 * zombies included. With [is_spared] it also reaps the zombies; a caller without it reaps all
 * children itself. */
size_t children_kill(bool (*is_spared)(void *ctx, pid_t pid), void *ctx);

/* Sends [signal] once to every descendant that is not in the process group [spared_group] (0:
 * none). Unless it is SIGSTOP, SIGCONT follows, so that a stopped process handles it. May miss a
 * process that is being forked or reparented. */
void children_signal_tree(int signal, pid_t spared_group);

/* Whether [pid] is a live descendant of [ancestor], which must be a subreaper. It is also true if
 * /proc hides a process on the way, as it may those of other users. */
bool children_may_descend(pid_t pid, pid_t ancestor);

/* Whether any descendant is foreign. */
bool children_have_foreign(void);

/* Sends SIGTERM to the relays, and SIGKILL to all other descendants. */
void children_kill_around_relays(void);

/* Sends a terminal's signals, which need no permission, to the process groups of the foreign
 * descendants in our session: SIGINT and SIGQUIT. The caller must lead a session without a
 * terminal, and block SIGHUP and SIGTTOU. */
void children_interrupt_foreign(void);

#endif
