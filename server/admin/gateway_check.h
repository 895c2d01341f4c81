/* GET /node/gateway/check: tests whether this node can use Kafka, with requests that change
 * nothing. It opens a new session to each broker, since an established one outlives a changed
 * password or certificate. The first usable session also probes the permissions. */
#ifndef SERVER_ADMIN_GATEWAY_CHECK_H
#define SERVER_ADMIN_GATEWAY_CHECK_H

struct admin;

/* Fails the running checks, because the node is stopping. */
void gateway_check_stop(struct admin *admin);

#endif
