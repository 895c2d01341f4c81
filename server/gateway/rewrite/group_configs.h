/* The settings of Roster's groups (group_settings.def) in Kafka's config APIs.
 *
 * A request for such a group still goes to Kafka under the client's login, but changes nothing
 * there. Kafka thereby authorizes a login that it has verified. Roster's ACLs judge other clients.
 *
 * A name without a group in Roster may yet become a share or streams group, so Kafka keeps its
 * share.* and streams.* keys. */
#ifndef SERVER_GATEWAY_REWRITE_GROUP_CONFIGS_H
#define SERVER_GATEWAY_REWRITE_GROUP_CONFIGS_H

#include "server/core/state/group/group_policy.h"
#include "server/core/topics/shard_requests.h"
#include "server/gateway/rewrite/rewrite_message.h"

enum { GROUP_CONFIGS_MAX = 1000 }; /* Roster's groups in one request */
#define GROUP_CONFIGS_TOO_MANY SPAN_LITERAL("Too many groups. Split the request.")

/* An entry of an alter request, with the operations of IncrementalAlterConfigs. */
struct group_config {
    struct span key, value;
    enum { GROUP_CONFIG_SET, GROUP_CONFIG_DELETE } operation;
};

/* The requested change of one group. */
struct group_change {
    struct span name;
    struct span invalid; /* what is wrong with the first invalid entry; null: nothing */
    bool is_given[GROUP_SETTINGS];
    int32_t values[GROUP_SETTINGS]; /* -1: the default */
};

/* Whether the resource is a group that Roster coordinates, or would. */
bool group_configs_is_own(const struct rewrite *rewrite, int8_t type, struct span name);
bool group_configs_is_upstream_key(struct span key);
/* Whether Kafka's result for Roster's group ends the request for it. */
bool group_configs_is_rejected(const struct rewrite *rewrite, int16_t upstream_error);

void group_configs_add(struct rewrite *rewrite,
                       struct group_change *change,
                       struct group_config config);
/* Authorizes and validates the change. Unless it returns an error, it has set rewrite->call. */
struct request_error group_configs_prepare(struct rewrite *rewrite,
                                           const struct group_change *change,
                                           bool validate_only);

/* Replaces Kafka's results for Roster's groups. */
void group_configs_describe(struct rewrite *rewrite, struct describe_configs_response *response);

#endif
