/* The set of all ACLs, and authorization lookups.
 *
 * Rows are sorted by resource, principal and address range, so a lookup takes a few binary
 * searches. Snapshots and listings use the same order. */
#ifndef SERVER_CORE_STATE_SECURITY_ACLS_H
#define SERVER_CORE_STATE_SECURITY_ACLS_H

#include "server/core/limits.h"
#include "server/core/state/security/acl.h"
#include "server/core/state/security/acl_host.h"

struct state;

/* Immutable. */
struct acl_row {
    struct acl acl;
    struct span kind, user; /* the principal before and after its first colon */
    struct acl_host range;
    uint32_t cow_epoch;
};

struct acls {
    const struct acl_row **slots;
    uint16_t *spare; /* free slots */
    /* A gap buffer of slot numbers in sort order. They have 16 bits so that moving the gap is
     * cheap. */
    uint16_t *order;
    int32_t gap; /* number of rows before the gap */
    int32_t count;
    int32_t spare_count;
    /* The sum of the row hashes, used to invalidate caches. It is the same whether the ACLs came
     * from the log or from a snapshot. */
    uint64_t version;
};

const struct acls *acls_of(const struct state *state);

static inline const struct acl_row *acls_row(const struct acls *acls, int32_t position)
{
    int32_t at = position < acls->gap ? position : position + acls->spare_count;
    return acls->slots[acls->order[at]];
}

/* ---- Authorization ---- */

struct acl_query {
    struct span user;
    const uint8_t *address; /* ACL_HOST_BYTES */
    enum acl_resource resource;
    struct span name;
};

/* Bit sets of 1 << operation, with ACL_ALL and the operations implied by an ALLOW expanded. */
struct acl_permissions {
    uint16_t allowed;
    uint16_t denied;
    bool is_covered; /* the resource has an ACL, for any principal */
};

struct acl_permissions acls_permissions(const struct acls *acls, const struct acl_query *query);
/* An ACL that denies the operation; NULL: none does. */
const struct acl *acls_find_deny(const struct acls *acls,
                                 const struct acl_query *query,
                                 enum acl_operation operation);

/* ---- Lookup and iteration ---- */

/* Here and in acls_after(), [acl] must be valid. */
bool acls_contains(const struct acls *acls, const struct acl *acl);
/* The index of the first row that sorts after [acl], which need not exist. */
int32_t acls_after(const struct acls *acls, const struct acl *acl);

/* Rows [first, end). acls_range() returns a superset of the rows that match the filter. */
struct acls_range {
    int32_t first, end;
};
struct acls_range acls_range(const struct acls *acls, const struct acl *filter);

/* An iterator that stays valid when the ACLs change. Zero-initialize it. */
struct acls_cursor {
    struct acl last;
    int32_t next;
    uint64_t version;
    uint8_t texts[LIMIT_ACL_NAME_BYTES + LIMIT_ACL_PRINCIPAL_BYTES + ACL_HOST_TEXT_BYTES];
};
/* Returns a copy of the next ACL, valid until the next call, or NULL at the end. An ACL that exists
 * throughout the iteration is returned exactly once. */
const struct acl *acls_next(const struct acls *acls, struct acls_cursor *cursor);

/* ---- For state/apply/ and state/snapshot/ ---- */

/* Adds a copy of a valid [acl] unless it exists. Returns false if that would exceed LIMIT_ACLS. */
bool acls_add(struct state *state, const struct acl *acl);
void acls_remove(struct state *state, const struct acl *acl);
/* All rows in their order, in an array that the caller frees; NULL: there are none. */
const struct acl_row **acls_copy_rows(const struct acls *acls);
struct cow;
void acls_drop(struct cow *cow, struct acls *acls);
/* Aborts if the order or the version is wrong. Returns the accounted size. */
int64_t acls_check(const struct acls *acls);

#endif
