/* A group's policy: the settings, pauses, pins and drains that steer its assignment. It is an
 * immutable sorted array of struct policy_rule (records.def), keyed by kind, subject and partition:
 *
 *   kind            subject              partition      value            text     user
 *   POLICY_SETTING  enum group_setting   -1             the value
 *   POLICY_PAUSE    topic id; 0: all     -1: all        since, Unix ms   reason   who, or null
 *   POLICY_PIN      topic id             the partition                   member
 *   POLICY_DRAIN    member.id            -1             deadline, Unix ms
 *
 * Apply adds a POLICY_SEEK rule, keyed like the pause of a topic, when offsets are set under a
 * pause: R31 (seeks). It ends when the group has neither members nor pauses of that topic.
 *
 * A drain ends with its member, and a pause or a pin with its shard. Rules of a deleted topic
 * remain until the next change of the policy, and have no effect: R7 (interned ids).
 *
 * Results are valid until the next apply. Lookups are O(log rules), and O(1) without a policy. */
#ifndef SERVER_CORE_STATE_GROUP_GROUP_POLICY_H
#define SERVER_CORE_STATE_GROUP_GROUP_POLICY_H

#include "server/core/state/group/group.h"

enum policy_kind {
    POLICY_SETTING,
    POLICY_PAUSE,
    POLICY_PIN,
    POLICY_DRAIN,
    POLICY_SEEK,
    POLICY_KINDS
};

/* The subject 0 and the partition -1 of the table above. [replicated] */
enum { POLICY_ALL_TOPICS = 0, POLICY_NO_PARTITION = -1 };

enum group_setting {
#define SETTING(id_, ...) GROUP_SETTING_##id_,
#include "server/core/state/group/group_settings.def"
#undef SETTING
    GROUP_SETTINGS,
};

/* Findings are stored by their codes, in the rule's text, separated by commas. */
enum setting_type { SETTING_NUMBER, SETTING_BOOLEAN, SETTING_FINDINGS };

struct group_setting_info {
    const char *name;
    const char *config_key;
    enum setting_type type;
    int32_t min, max;
    bool affects_assignment;
};
extern const struct group_setting_info GROUP_SETTING_INFO[GROUP_SETTINGS];

/* The longest text that a rule can store. That of a setting may list all findings, so this
 * leaves room for those of later releases. [replicated] */
enum { POLICY_TEXT_BYTES = 4096 };

struct policy_rules {
    const struct policy_rule *at; /* ascending by key */
    int32_t count;
};

/* One allocation; the strings follow the rules. */
struct group_policy {
    uint64_t hash;
    int64_t size;       /* state_size.h */
    uint32_t cow_epoch; /* see containers/cow.h */
    int32_t count;      /* at least 1 */
    struct policy_rule rules[];
};

/* Whether the rule is in effect: its topic, shard or member has not been deleted. */
bool group_policy_is_live(const struct state *state,
                          const struct group *group,
                          const struct policy_rule *rule);
/* Whether any rule is in effect. Such a group does not expire. */
bool group_policy_exists(const struct state *state, const struct group *group);
/* The same without the timing and health settings. Such a group is not downgraded while it has
 * members. */
bool group_policy_affects_assignment(const struct state *state, const struct group *group);
/* Whether a classic group has such rules. They were set before a client joined whose assignor the
 * server cannot replace, and have no effect until the next upgrade. */
bool group_policy_is_ignored(const struct state *state, const struct group *group);
/* Whether [changes] need a consumer group and a new epoch. Those settings do not, nor does the
 * removal of ignored rules. */
bool group_policy_rebalances(const struct group *group, struct policy_rules changes);

struct policy_rules group_policy_all(const struct group *group);
struct policy_rules group_policy_rules(const struct group *group, enum policy_kind kind);
/* The pauses or pins that name this topic or one of its shards. */
struct policy_rules group_policy_of_topic(const struct group *group,
                                          enum policy_kind kind,
                                          uint64_t topic);
/* The rule with exactly this key, or NULL. */
const struct policy_rule *group_policy_find(const struct group *group,
                                            enum policy_kind kind,
                                            uint64_t subject,
                                            int32_t partition);

/* The value of a setting, or [fallback] if it is not set. */
int32_t group_policy_setting(const struct group *group,
                             enum group_setting setting,
                             int32_t fallback);
/* Whether the group has disabled the finding with this code. */
bool group_policy_disables(const struct group *group, const char *code);

/* The widest pause that covers the partition, or with -1 the whole topic. NULL: not paused, as
 * always in a classic group. */
const struct policy_rule *group_policy_pause(const struct group *group,
                                             uint64_t topic,
                                             int32_t partition);
/* The same, including a pause that a classic group ignores. */
const struct policy_rule *group_policy_stored_pause(const struct group *group,
                                                    uint64_t topic,
                                                    int32_t partition);
/* Appends the topic's paused partitions to [set], which must end before the topic. */
void group_policy_paused(const struct group *group,
                         const struct topic *topic,
                         struct range_set *set,
                         struct arena *arena);

/* Whether a POLICY_SEEK rule covers the topic. */
bool group_policy_has_seek(const struct group *group, uint64_t topic);

/* NULL: the member is not draining. */
const struct policy_rule *group_policy_drain(const struct group *group,
                                             const struct member *member);
/* Whether the member is draining, but is needed for shards that are paused or backing off. Each
 * target decides this. A retained member is not drained, even without shards. */
bool group_policy_retains(const struct group *group, const struct member *member);
/* The member with this name (its instance id) or member id, as in a pin. NULL: none. */
const struct member *group_policy_member(const struct group *group, struct span name);

/* ---- Changes: rules to store, or with is_removed to remove ---- */

/* Orders two rules by key, for qsort(). */
int group_policy_compare(const void *one, const void *other);
enum rebalance_cause group_policy_cause(const struct policy_rule *change);
/* Whether the rules are well-formed, and strictly ascending. */
bool group_policy_are_valid(struct policy_rules rules);
/* The live rules after valid [changes]. Borrows its strings from both. O(rules). */
struct policy_rules group_policy_merge(const struct state *state,
                                       const struct group *group,
                                       struct policy_rules changes,
                                       struct arena *arena);
/* Whether valid rules are within LIMIT_PAUSES, LIMIT_PINS and LIMIT_DRAINS. */
bool group_policy_fits(struct policy_rules rules);

#endif
