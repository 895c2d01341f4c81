/* The quotas of clients (driver/meter.h) on a port of HTTP, which has 429 in place of a throttle.
 */
#ifndef SERVER_HTTP_RATION_H
#define SERVER_HTTP_RATION_H

struct caller;
struct exchange;

/* Counts the connection for the user who has just logged in on it (net/conn_user.h). If the user
 * may not have it, it ends with this exchange. That is refused, too, unless no quota holds for its
 * route. What keeps a worker's session does not count for the rate. */
void ration_count(struct exchange *exchange);
/* The connection no longer counts for a user. */
void ration_forget(struct caller *caller);

/* Runs [serve] and charges its time to the client. If the client is beyond a quota, this answers
 * instead. What keeps a worker's session or lets an operator repair a quota is only charged. */
void ration_serve(struct exchange *exchange, void (*serve)(struct exchange *exchange));
/* Charges the time of the exchange's chore. Call this when that is done. */
void ration_charge_chore(const struct exchange *exchange);

#endif
