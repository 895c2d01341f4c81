/* The per-API rewrite handlers, and the functions with which they decode, split, merge and encode
 * messages. Private to this folder. */
#ifndef SERVER_GATEWAY_REWRITE_REWRITE_MESSAGE_H
#define SERVER_GATEWAY_REWRITE_REWRITE_MESSAGE_H

#include "rpc/kafka/errors.h"
#include "server/gateway/rewrite/rewrite.h"
#include "server/gateway/rewrite/wire.h"

/* APIs without a schema in rpc/. */
enum {
    REWRITE_ALTER_CONFIGS = 33,
    REWRITE_DESCRIBE_LOG_DIRS = 35,
    REWRITE_INCREMENTAL_ALTER_CONFIGS = 44,
    REWRITE_LIST_CONFIG_RESOURCES = 74
};
/* Kafka's config resource types. */
enum { REWRITE_TOPIC = 2, REWRITE_BROKER = 4, REWRITE_BROKER_LOGGER = 8, REWRITE_GROUP = 32 };

/* rewrite->request is decoded if rpc/ knows the API. */
typedef enum rewrite_step rewrite_request_fn(struct rewrite *rewrite);
/* [encoded] is the broker's frame with a verified correlation id, or null if there is none. */
typedef enum rewrite_step rewrite_response_fn(struct rewrite *rewrite, struct span encoded);

rewrite_request_fn rewrite_alter_begin, rewrite_cluster_begin, rewrite_configs_begin,
    rewrite_coordinator_begin, rewrite_metadata_begin, rewrite_topics_begin, rewrite_versions_begin;
rewrite_response_fn rewrite_alter_end, rewrite_cluster_end, rewrite_configs_end,
    rewrite_coordinator_end, rewrite_metadata_end, rewrite_resources_end, rewrite_topics_end,
    rewrite_versions_end;

/* ROUTE_GROUP, and ListGroups. */
rewrite_request_fn rewrite_groups_begin, rewrite_heartbeat_begin, rewrite_redirect_begin;
rewrite_response_fn rewrite_groups_end, rewrite_groups_list_end, rewrite_heartbeat_end,
    rewrite_redirect_end;

/* ROUTE_DECLINE. */
rewrite_request_fn rewrite_decline;

/* ---- These fill rewrite->out and return the next step ---- */

/* Forwards the client's request unchanged. */
enum rewrite_step rewrite_message_pass_request(struct rewrite *rewrite);
/* Returns the broker's response unchanged, or closes the connection if it is null. */
enum rewrite_step rewrite_message_pass_response(struct rewrite *rewrite, struct span encoded);
/* Encodes and forwards rewrite->request, which may have been modified. */
enum rewrite_step rewrite_message_forward(struct rewrite *rewrite);
/* Encodes [response] for the client, or closes the connection if it is NULL. */
enum rewrite_step rewrite_message_respond(struct rewrite *rewrite, const void *response);

/* Serves [request] without Kafka, and responds with the result. */
enum rewrite_step rewrite_message_respond_locally(struct rewrite *rewrite, const void *request);

/* ---- Decoding, splitting and merging ---- */

/* Return a cursor for the request's version: at [bytes], or at the body of [encoded]. */
struct wire rewrite_message_wire(const struct rewrite *rewrite, struct span bytes);
struct wire rewrite_message_body(const struct rewrite *rewrite, struct span encoded);
/* Returns a cursor at the body of the client's request. */
struct wire rewrite_message_request_body(const struct rewrite *rewrite);
/* Parses one to ten decimal digits. Returns -1 for anything else. */
int64_t rewrite_message_number(struct span text);
/* Returns NULL if the response is null or cannot be decoded. Unknown tagged fields are dropped. */
void *rewrite_message_decode(struct rewrite *rewrite, struct span encoded);
/* Serves [request] locally. Returns a shallow copy of the response, or NULL if there is none. */
void *rewrite_message_local(struct rewrite *rewrite, const void *request);
/* Writes the response header to rewrite->out. Finish with frame_end_response(&rewrite->out, 0). */
struct wire rewrite_message_begin_response(struct rewrite *rewrite);

/* Finds a topic by [id], or by name if that is NULL or zero. Returns NULL if it is unknown. */
const struct topic *rewrite_message_topic(const struct rewrite *rewrite,
                                          struct span name,
                                          const struct uuid *id);
/* Whether that topic is Roster's own. A node that has not caught up
 * assumes so for unknown topics: R20 (follower responses). */
bool rewrite_message_is_own(const struct rewrite *rewrite, struct span name, const struct uuid *id);
/* The same for a config resource that is a topic or a node. */
bool rewrite_message_is_own_resource(const struct rewrite *rewrite, int8_t type, struct span name);

/* Whether Kafka coordinates the group. A node that has not caught up assumes that Roster does, so
 * that the leader decides. May yield. */
bool rewrite_message_is_upstream_group(const struct rewrite *rewrite, struct span id);
/* Checks Roster's ACLs for an operation on a group that Kafka has not rejected, and audits a
 * denial. For a relayed login only DENY rules count. */
bool rewrite_message_check_group(const struct rewrite *rewrite,
                                 enum acl_operation operation,
                                 struct span id);

/* An array field of a message. */
struct rewrite_items {
    void *at;
    int32_t count;
    size_t size; /* of an item */
};
#define REWRITE_ITEMS(array) ((struct rewrite_items){(array), array##_count, sizeof *(array)})

/* Removes and returns the items that satisfy is_own(), and sets [*left] to the number remaining.
 * Preserves order. */
struct rewrite_items rewrite_message_split(struct rewrite *rewrite,
                                           struct rewrite_items items,
                                           int32_t *left,
                                           bool (*is_own)(const struct rewrite *rewrite,
                                                          const void *item));
/* Returns a new array with the items of both. */
void *rewrite_message_join(struct rewrite *rewrite,
                           struct rewrite_items first,
                           struct rewrite_items second);

/* Whether this client is shown an alias of [endpoint] (broker_map.h). */
bool rewrite_message_shows_alias(const struct rewrite *rewrite,
                                 const struct broker_map_endpoint *endpoint);

void rewrite_message_report_broker(const struct rewrite *rewrite, int32_t id);

/* Returns [text], or null if it contains a broker's real address. */
struct span rewrite_message_redact(const struct rewrite *rewrite, struct span text);

#endif
