/* A simulated client's connection, and the requests on it. Requests are encoded in real protocol
 * versions; requests and responses keep their order. If the channel breaks, the outcome of its
 * in-flight requests is unknown. There are two implementations: tests/simulation/core/wire.c (in
 * memory) and tcp_client.c (simulated TCP). */
#ifndef TESTS_SIMULATION_CLUSTER_CLIENTS_CHANNEL_H
#define TESTS_SIMULATION_CLUSTER_CLIENTS_CHANNEL_H

#include "rpc/base/arena.h"
#include "rpc/base/buf.h"
#include "rpc/kafka/schema.h"
#include "server/core/request/request.h"
#include "tests/simulation/cluster/runner/sim.h"

/* [response] is decoded, and valid until this function returns. NULL: the connection has ended, and
 * the outcome of the request is unknown. */
typedef void message_fn(struct sim *sim, struct message *message, const void *response);

struct tcp_client; /* private to the implementation */

struct channel {
    int host;             /* of its owner */
    int machine;          /* -1: closed */
    uint64_t incarnation; /* of the machine's process */
    uint64_t epoch;       /* rises whenever the channel breaks */
    struct message *first;
    struct message **last;
    int64_t arrival_ms, response_ms; /* latest delivery times, to preserve the order */
    int64_t timeout_ms;
    int64_t paused_until_ms; /* the client reads nothing until then */
    struct tcp_client *tcp_client;
    struct channel *next;
};

enum message_state { MESSAGE_IN_TRANSIT, MESSAGE_WAITS, MESSAGE_STARTED, MESSAGE_RESPONDED };

struct message {
    struct request req;
    struct arena arena;
    struct buf bytes;
    struct channel *channel; /* NULL: nobody waits for the response any more */
    uint64_t epoch;
    message_fn *done;
    void *owner;
    uint64_t tag;
    int machine;
    uint64_t incarnation;
    enum message_state state;
    bool is_leaving; /* its response is on its way */
    int refs;
    int64_t sent_ms, started_ms;
    int64_t timeout_ms;    /* the channel's, if the message has none */
    int64_t pauses_ms;     /* the machine's total pause time at the start */
    uint64_t rejections;   /* the proposals that the machine's log had rejected by then */
    uint64_t low_position; /* a read must not return older state */
    uint64_t first_op;     /* OffsetCommit: the op ids, one per partition, ascending */
    int ops;
    /* the member whose JoinGroup or SyncGroup this is; 0: it is none */
    uint64_t delayed_term, delayed_group, delayed_member;
    /* may be delayed or duplicated until its sender gets a newer response */
    bool may_reorder;
    bool is_full;           /* ConsumerGroupHeartbeat: it has all fields */
    uint64_t owned_version; /* ... and names the sender's partitions; 0: it does not */
    uint64_t seen_version;  /* ... the partitions that the sender had then, named or not */
    void *response;
    bool is_undisturbed;   /* the response is from a leader whose log rejected nothing meanwhile */
    bool is_at_old_leader; /* it arrived at a leader whose successor had been elected */
    int32_t correlation_id;
    struct buf encoded_response;
    struct message *next;                 /* in its channel */
    struct message *next_all, **link_all; /* in sim->started */
};

/* ---- Channels ---- */

void channel_init(struct sim *sim, struct channel *channel, int host, int64_t timeout_ms);
void channel_close(struct channel *channel);
static inline bool channel_is_busy(const struct channel *channel)
{
    return channel->first != NULL;
}
/* Connects a closed channel. */
void channel_open(struct sim *sim, struct channel *channel, int machine);
/* Disconnects. In-flight requests get no response. */
void channel_break(struct sim *sim, struct channel *channel);

/* Returns a message to fill in and send. The channel must be open. */
struct message *message_new(struct sim *sim,
                            struct channel *channel,
                            int16_t key,
                            int16_t version,
                            const char *client_id);
void message_send(struct sim *sim,
                  struct message *message,
                  const void *request,
                  message_fn *done,
                  void *owner,
                  uint64_t tag);

/* ---- message.c: used by both implementations ---- */

struct message *message_alloc(struct sim *sim, int16_t key, int16_t version, const char *client);
/* Encodes the request into message->bytes, and decodes it into message->req. */
void message_set_request(struct sim *sim, struct message *message, const void *request);
/* Does the same with the response, so that the client sees the fields of its version. */
void *message_round_trip(struct sim *sim,
                         struct message *message,
                         const void *response,
                         struct buf *bytes);
/* Records that the machine's coordinator has received the request. */
void message_start(struct sim *sim, struct message *message, const struct machine *machine);
/* Undoes message_start(). */
void message_unlink(struct message *message);
void message_unref(struct message *message);

/* ---- leader_lookup.c ---- */

/* A client's cached leader. It comes from an arbitrary node, and is used until a response
 * invalidates it. */
struct leader_lookup {
    int machine; /* -1: not known */
    bool is_querying;
    int avoided;      /* the node did not respond the last time */
    int64_t again_ms; /* earliest retry */
    struct channel channel;
};

void leader_lookup_init(struct sim *sim, struct leader_lookup *leader_lookup, int host);
void leader_lookup_close(struct leader_lookup *leader_lookup);
/* Returns the leader's machine, or -1 if the caller must retry later. */
int leader_lookup_get(struct sim *sim, struct leader_lookup *leader_lookup);
void leader_lookup_reset(struct leader_lookup *leader_lookup);

#endif
