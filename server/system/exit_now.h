/* Ends the process while a write to its disk may be in progress. */
#ifndef SERVER_SYSTEM_EXIT_NOW_H
#define SERVER_SYSTEM_EXIT_NOW_H

/* Like _exit(), but first ends all connections and stops listening. May be called from any thread.
 *
 * A thread that waits for a stalled disk cannot be killed, and keeps the process's descriptors
 * open. The ports would accept connections and never respond, so clients would wait for their
 * timeouts. Files stay open: the data directory must remain locked until that write has ended. */
[[noreturn]] void exit_now(int status);

#endif
