/* One request of the gateway itself to Kafka, and its response, as structs of rpc/.
 *
 *   struct ask *ask = ask_new(upstream, API_Metadata);
 *   struct metadata_request *request = ask->request;   fill it, with memory of ask->arena
 *   ask->min_version = 10;
 *   ask_any(ask, done, ctx);                           done() reads ask->response, then ask_free()
 *
 * The version is the highest that the broker, rpc/api.def and the ask allow. It is chosen late, so
 * fill the fields of all versions that you allow. Encoding and decoding are chores.
 *
 * done() is called once, in a later turn. Asks may overtake each other. A request that has failed
 * may have been carried out all the same. Each trouble but TROUBLE_NO_BROKER has been logged, and
 * so has a response that tells of a missing right. */
#ifndef SERVER_GATEWAY_UPSTREAM_ASK_H
#define SERVER_GATEWAY_UPSTREAM_ASK_H

#include "rpc/api.h"
#include "rpc/arena.h"
#include "server/gateway/upstream/upstream.h"

struct ask {
    /* The caller may change these before he sends the ask. */
    void *request; /* has its defaults; all that it points to must live as long as the ask */
    struct arena arena;
    int16_t min_version, max_version; /* at first those of rpc/api.def */
    int64_t timeout_ms; /* for everything, with all tries; at first gateway.request.timeout.ms */
    int64_t pauses_ms;  /* all pauses between tries may take so long; at first there is no limit */

    /* done() finds these. They are valid until ask_free(). */
    enum trouble trouble;
    const void *response; /* NULL unless the trouble is TROUBLE_NONE */
    int16_t version;
    int32_t broker_id; /* who has answered; -1: an address of gateway.bootstrap.servers */
};

typedef void ask_done(void *ctx, struct ask *ask);

struct ask *ask_new(struct upstream *upstream, enum api_key key);
/* May be called at any time, also in done(). If done() has not been called yet, it never is. */
void ask_free(struct ask *ask);

/* Asks some broker, and others if that one fails. It ends early if each has failed. */
void ask_any(struct ask *ask, ask_done *done, void *ctx);
/* Asks this broker, once. It ends early if the broker cannot be reached. */
void ask_broker(struct ask *ask, int32_t broker_id, ask_done *done, void *ctx);
/* Asks the broker that coordinates [group] in Kafka; copies the name. If the connection breaks, or
 * the response has NOT_COORDINATOR, COORDINATOR_NOT_AVAILABLE or COORDINATOR_LOAD_IN_PROGRESS
 * anywhere, it looks for the coordinator and asks again until its time is over.
 * If the gateway's user may not describe the group, the trouble is TROUBLE_DENIED. */
void ask_coordinator(struct ask *ask, struct span group, ask_done *done, void *ctx);

/* Whether it waits for a broker that has lately answered nobody. One that is only busy is not. */
bool ask_is_stalled(const struct ask *ask);

#endif
