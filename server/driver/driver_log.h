/* The driver's side of the replicated log: its events become inputs of the coordinator. */
#ifndef SERVER_DRIVER_LOG_H
#define SERVER_DRIVER_LOG_H

#include "server/driver/driver.h"
#include "server/system/start_result.h"

/* Opens the log. [options] are complete except for the loop. If that fails, [message] says why. */
enum start_result driver_log_open(struct driver *driver,
                                  struct raftlog_options *options,
                                  char *message,
                                  size_t message_len);

/* Closes the log, completes the delayed requests, and then calls [closed] once. */
void driver_log_close(struct driver *driver, void (*closed)(void *ctx), void *ctx);

/* Returns a snapshot view of the state for encoding. The log stays open until it is released. */
void *driver_log_freeze(struct driver *driver);
void driver_log_release(struct driver *driver, void *frozen);

#endif
