/* Tries a request at one node after another, and reports why it has failed. This header is private
 * to the files that implement client.h. */
#ifndef SERVER_CTL_CLIENT_RETRY_H
#define SERVER_CTL_CLIENT_RETRY_H

#include "server/ctl/client/attempt.h"

enum { RETRY_PAUSE_MS = 200 }; /* between two rounds */

#define RETRY_UNTIL_TIMEOUT SIZE_MAX

/* Queries each node [rounds] times at most, beginning with the one that responded last. Returns
 * ATTEMPT_TRY_NEXT if the rounds or the time are used up. */
enum attempt_outcome retry_run(struct client *client,
                               const struct client_request *request,
                               size_t rounds);

/* Prints the error for that outcome, if it is one, and returns the exit status. */
enum ctl_status retry_report(const struct client *client, enum attempt_outcome outcome);

void retry_pause(long ms);

#endif
