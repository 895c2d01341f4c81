/* The operations that differ between the two group types.
 *
 * In a classic group (group/classic/) one member assigns the partitions. In a consumer group
 * (group/consumer/, KIP-848) the coordinator does. group/runtime/ depends on neither, and calls
 * them through this table, which group/migration/group_types.c defines. */
#ifndef SERVER_CORE_GROUP_RUNTIME_RUNTIME_KIND_H
#define SERVER_CORE_GROUP_RUNTIME_RUNTIME_KIND_H

struct coordinator;
struct group_runtime;
struct member;
struct member_session;

struct runtime_kind {
    /* Starts the timers of a member's session in a new runtime: R1 (state implies action). */
    void (*arm_member)(struct coordinator *c,
                       struct member_session *session,
                       const struct member *member);
    /* Called after arm_member() for all members. Starts the group's own timers. */
    void (*arm)(struct coordinator *c, struct group_runtime *runtime);
    /* Acts on all changes of the current input. */
    void (*advance)(struct coordinator *c, struct group_runtime *runtime);
    /* The group was deleted: moves delayed requests that may recreate it to c->orphans, and fails
     * the others. */
    void (*orphan)(struct coordinator *c, struct group_runtime *runtime);
    /* The type-specific part of runtime_redirect(). */
    void (*redirect)(struct coordinator *c, struct group_runtime *runtime);
    /* Whether the type-specific data allows the runtime to be freed. */
    bool (*is_idle)(const struct group_runtime *runtime);
    /* Frees the type-specific data; may be NULL. */
    void (*free)(struct coordinator *c, struct group_runtime *runtime);
};

struct runtime_kinds {
    struct runtime_kind classic;
    struct runtime_kind server_assigned;
};

#endif
