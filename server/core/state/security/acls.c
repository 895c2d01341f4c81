#include "server/core/state/security/acls.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/core/containers/hash.h"
#include "server/core/state/row_hash.h"
#include "server/core/state/state_edit.h"
#include "server/core/state/state_size.h"

const struct acls *acls_of(const struct state *state)
{
    return &state->acls;
}

/* ---- Sort order ---- */

/* How much of two rows is compared. */
enum depth { BY_RESOURCE, BY_PRINCIPAL, BY_BITS, BY_RANGE, BY_ALL };

static int compare_resources(const struct acl *a, const struct acl *b)
{
    if (a->resource != b->resource) {
        return a->resource - b->resource;
    }
    if (a->pattern != b->pattern) {
        return a->pattern - b->pattern;
    }
    return span_compare(a->name, b->name);
}

static int compare_principals(const struct acl_row *a, const struct acl_row *b)
{
    int order = span_compare(a->kind, b->kind);
    if (order != 0) {
        return order;
    }
    return span_compare(a->user, b->user);
}

/* Two spellings of the same address range are different ACLs. */
static int compare_rest(const struct acl *a, const struct acl *b)
{
    int order = span_compare(a->host, b->host);
    if (order != 0) {
        return order;
    }
    if (a->operation != b->operation) {
        return a->operation - b->operation;
    }
    return a->permission - b->permission;
}

static int compare(const struct acl_row *a, const struct acl_row *b, enum depth depth)
{
    int order = compare_resources(&a->acl, &b->acl);
    if (order != 0 || depth == BY_RESOURCE) {
        return order;
    }
    order = compare_principals(a, b);
    if (order != 0 || depth == BY_PRINCIPAL) {
        return order;
    }
    order = a->range.bits - b->range.bits;
    if (order != 0 || depth == BY_BITS) {
        return order;
    }
    order = memcmp(a->range.address, b->range.address, ACL_HOST_BYTES);
    if (order != 0 || depth == BY_RANGE) {
        return order;
    }
    return compare_rest(&a->acl, &b->acl);
}

enum bound { FIRST_NOT_BELOW, FIRST_ABOVE };

/* A binary search for [key] in [part]. Returns the end of [part] if there is no such row. */
static int32_t bound(const struct acls *acls,
                     struct acls_range part,
                     const struct acl_row *key,
                     enum depth depth,
                     enum bound wanted)
{
    while (part.first < part.end) {
        int32_t middle = part.first + (part.end - part.first) / 2;
        int order = compare(acls_row(acls, middle), key, depth);
        bool is_too_low = wanted == FIRST_ABOVE ? order <= 0 : order < 0;
        if (is_too_low) {
            part.first = middle + 1;
        } else {
            part.end = middle;
        }
    }
    return part.first;
}

/* The rows of [part] that equal [key]; if there are none, an empty range at the insertion point. */
static struct acls_range narrow(const struct acls *acls,
                                struct acls_range part,
                                const struct acl_row *key,
                                enum depth depth)
{
    part.first = bound(acls, part, key, depth, FIRST_NOT_BELOW);
    bool is_there = part.first < part.end && compare(acls_row(acls, part.first), key, depth) == 0;
    if (is_there) {
        part.end = bound(acls, part, key, depth, FIRST_ABOVE);
    } else {
        part.end = part.first;
    }
    return part;
}

static struct acls_range find(const struct acls *acls, const struct acl_row *key, enum depth depth)
{
    return narrow(acls, (struct acls_range){0, acls->count}, key, depth);
}

/* The row borrows from [acl]. */
static struct acl_row row_of(const struct acl *acl)
{
    struct acl_row row = {.acl = *acl};
    const uint8_t *colon = memchr(acl->principal.data, ':', acl->principal.len);
    bool has_host = acl_host_parse(acl->host, &row.range);
    ensure(colon != NULL && has_host);
    row.kind = span_of(acl->principal.data, (size_t)(colon - acl->principal.data));
    row.user = span_of(colon + 1, acl->principal.len - row.kind.len - 1);
    return row;
}

enum { NEAR_STEPS = 3 };

/* The first row that is not below [key]. The ACLs of a request or snapshot are usually adjacent, so
 * the first steps look beside the gap, where the last change was. */
static int32_t first_from(const struct acls *acls, const struct acl_row *key)
{
    struct acls_range part = {0, acls->count};
    for (int step = 0; part.first < part.end; step++) {
        int32_t half = (part.end - part.first) / 2;
        int32_t at = part.first + half;
        if (step < NEAR_STEPS) {
            at = min(acls->gap, part.end - 1);
            at = max(at, part.first);
        }
        if (compare(acls_row(acls, at), key, BY_ALL) < 0) {
            part.first = at + 1;
        } else {
            part.end = at;
        }
    }
    return part.first;
}

static struct acls_range find_exact(const struct acls *acls, const struct acl *acl)
{
    struct acl_row key = row_of(acl);
    int32_t at = first_from(acls, &key);
    bool is_there = at < acls->count && compare(acls_row(acls, at), &key, BY_ALL) == 0;
    return (struct acls_range){at, is_there ? at + 1 : at};
}

bool acls_contains(const struct acls *acls, const struct acl *acl)
{
    struct acls_range part = find_exact(acls, acl);
    return part.first < part.end;
}

int32_t acls_after(const struct acls *acls, const struct acl *acl)
{
    return find_exact(acls, acl).end;
}

static bool names_resource(const struct acl *filter)
{
    bool has_exact_pattern = filter->pattern >= ACL_LITERAL && !span_is_null(filter->name);
    return filter->resource != ACL_ANY && has_exact_pattern;
}

struct acls_range acls_range(const struct acls *acls, const struct acl *filter)
{
    if (!names_resource(filter)) {
        return (struct acls_range){0, acls->count};
    }
    struct acl_row key = {.acl = *filter};
    return find(acls, &key, BY_RESOURCE);
}

static struct span copy_text(uint8_t **out, struct span text)
{
    memcpy(*out, text.data, text.len);
    *out += text.len;
    return span_of(*out - text.len, text.len);
}

static struct acl copy_to(uint8_t *out, const struct acl *acl)
{
    struct acl copy = *acl;
    copy.name = copy_text(&out, acl->name);
    copy.principal = copy_text(&out, acl->principal);
    copy.host = copy_text(&out, acl->host);
    return copy;
}

const struct acl *acls_next(const struct acls *acls, struct acls_cursor *cursor)
{
    /* A change shifts the positions, so the cursor finds its place by the last ACL it returned. */
    if (cursor->version != acls->version && !span_is_null(cursor->last.name)) {
        cursor->next = acls_after(acls, &cursor->last);
    }
    cursor->version = acls->version;

    if (cursor->next == acls->count) {
        return NULL;
    }
    cursor->last = copy_to(cursor->texts, &acls_row(acls, cursor->next)->acl);
    cursor->next++;
    return &cursor->last;
}

/* ---- Authorization ---- */

struct search {
    const struct acls *acls;
    const struct acl_query *query;
    struct acl_row key;
    struct acl_permissions permissions;
    uint16_t wanted; /* the operations for which to find [deny] */
    const struct acl *deny;
};

static uint16_t operations_of(const struct acl *acl)
{
    enum { DESCRIBING = 1 << ACL_READ | 1 << ACL_WRITE | 1 << ACL_DELETE | 1 << ACL_ALTER };
    int set = acl->operation == ACL_ALL ? UINT16_MAX : 1 << acl->operation;
    if (acl->permission != ACL_ALLOW) {
        return (uint16_t)set;
    }

    /* As in Kafka, a permission to use or change something implies the one to describe it. A DENY
     * implies nothing. */
    if ((set & DESCRIBING) != 0) {
        set |= 1 << ACL_DESCRIBE;
    }
    if ((set & (1 << ACL_ALTER_CONFIGS)) != 0) {
        set |= 1 << ACL_DESCRIBE_CONFIGS;
    }
    return (uint16_t)set;
}

static void collect(struct search *search, struct acls_range part)
{
    for (int32_t i = part.first; i < part.end; i++) {
        const struct acl *acl = &acls_row(search->acls, i)->acl;
        uint16_t set = operations_of(acl);
        if (acl->permission == ACL_ALLOW) {
            search->permissions.allowed |= set;
        } else {
            search->permissions.denied |= set;
            if ((set & search->wanted) != 0) {
                search->deny = acl;
            }
        }
    }
}

/* One lookup per prefix length, since only one network of each length contains the address. */
static void search_user(struct search *search, struct acls_range part, struct span user)
{
    const struct acls *acls = search->acls;
    search->key.user = user;
    part = narrow(acls, part, &search->key, BY_PRINCIPAL);
    while (part.first < part.end) {
        int16_t bits = acls_row(acls, part.first)->range.bits;
        if (acl_host_network(search->query->address, bits, &search->key.range)) {
            collect(search, narrow(acls, part, &search->key, BY_RANGE));
        }
        part.first = bound(acls, part, &search->key, BY_BITS, FIRST_ABOVE);
    }
}

/* Returns the index of the pattern's first row, or its insertion point. */
static int32_t search_pattern(struct search *search, enum acl_pattern pattern, struct span name)
{
    search->key.acl.pattern = (int8_t)pattern;
    search->key.acl.name = name;
    struct acls_range part = find(search->acls, &search->key, BY_RESOURCE);
    if (part.first < part.end) {
        search->permissions.is_covered = true;
        search_user(search, part, search->query->user);
        search_user(search, part, ACL_WILDCARD);
    }
    return part.first;
}

/* Any shorter matching prefix is also a prefix of the row that sorts just before [name], so the
 * search continues with their common prefix. */
static void search_prefixes(struct search *search, struct span name)
{
    while (name.len > 0) {
        int32_t position = search_pattern(search, ACL_PREFIXED, name);
        if (position == 0) {
            return;
        }
        const struct acl *before = &acls_row(search->acls, position - 1)->acl;
        if (before->resource != search->key.acl.resource || before->pattern != ACL_PREFIXED) {
            return;
        }

        /* The row sorts before [name], so it ends or differs before [name] ends. */
        size_t common = 0;
        while (common < before->name.len && before->name.data[common] == name.data[common]) {
            common++;
        }
        name.len = common;
    }
}

static struct search search_all(const struct acls *acls,
                                const struct acl_query *query,
                                uint16_t wanted)
{
    struct search search = {
        .acls = acls,
        .query = query,
        .key = {.acl.resource = (int8_t)query->resource, .kind = SPAN_LITERAL("User")},
        .wanted = wanted,
    };
    search_pattern(&search, ACL_LITERAL, query->name);
    search_pattern(&search, ACL_LITERAL, ACL_WILDCARD);
    search_prefixes(&search, query->name);
    return search;
}

struct acl_permissions acls_permissions(const struct acls *acls, const struct acl_query *query)
{
    return search_all(acls, query, 0).permissions;
}

const struct acl *acls_find_deny(const struct acls *acls,
                                 const struct acl_query *query,
                                 enum acl_operation operation)
{
    return search_all(acls, query, (uint16_t)(1 << operation)).deny;
}

/* ---- Changes ---- */

static uint64_t hash_of(const struct acl *acl)
{
    uint64_t hash = hash_begin(ROW_HASH_ACL);
    hash = hash_word(hash, (uint64_t)(acl->resource << 24 | acl->pattern << 16 |
                                      acl->operation << 8 | acl->permission));
    hash = hash_span(hash, acl->name);
    hash = hash_span(hash, acl->principal);
    hash = hash_span(hash, acl->host);
    return hash_end(hash);
}

static void account(struct state *state, const struct acl *acl, int sign)
{
    uint64_t change = (uint64_t)sign * hash_of(acl);
    state->acls.count += sign;
    state->acls.version += change;
    state->rows_hash += change;
    state->totals.stored_size += sign * state_size_of_acl(acl);
}

static void move_gap(struct acls *acls, int32_t to)
{
    uint16_t *before = acls->order;
    uint16_t *behind = acls->order + acls->spare_count;
    if (to < acls->gap) {
        memmove(behind + to, before + to, (size_t)(acls->gap - to) * sizeof *before);
    } else {
        memmove(before + acls->gap, behind + acls->gap, (size_t)(to - acls->gap) * sizeof *before);
    }
    acls->gap = to;
}

static_assert(2 * LIMIT_ACLS <= UINT16_MAX, "acls.order has 16 bits for a slot");

/* No slot is free, so the gap is empty and can be moved without copying. */
static void add_slots(struct acls *acls)
{
    size_t slots = 2 * (size_t)acls->count + 1;
    acls->slots = memory_resize(acls->slots, slots * sizeof *acls->slots);
    acls->spare = memory_resize(acls->spare, slots * sizeof *acls->spare);
    acls->order = memory_resize(acls->order, slots * sizeof *acls->order);
    acls->gap = acls->count;
    while (slots > (size_t)acls->count) {
        slots--;
        acls->spare[acls->spare_count++] = (uint16_t)slots;
    }
}

bool acls_add(struct state *state, const struct acl *acl)
{
    struct acls *acls = &state->acls;
    struct acls_range position = find_exact(acls, acl);
    int32_t at = position.first;
    bool exists = at < position.end;
    if (exists) {
        return true;
    }
    if (acls->count >= LIMIT_ACLS) {
        return false;
    }

    struct acl_row *row =
        memory_new(sizeof *row + acl->name.len + acl->principal.len + acl->host.len);
    struct acl own = copy_to((uint8_t *)(row + 1), acl);
    *row = row_of(&own);
    row->cow_epoch = state->cow.current;

    if (acls->spare_count == 0) {
        add_slots(acls);
    }
    move_gap(acls, at);
    uint16_t slot = acls->spare[--acls->spare_count];
    acls->order[acls->gap++] = slot;
    acls->slots[slot] = row;
    account(state, acl, 1);
    return true;
}

static void drop_row(struct cow *cow, const struct acl_row *row)
{
    cow_drop(cow, (void *)(uintptr_t)row, row->cow_epoch);
}

void acls_remove(struct state *state, const struct acl *acl)
{
    struct acls *acls = &state->acls;
    struct acls_range position = find_exact(acls, acl);
    int32_t at = position.first;
    if (at == position.end) {
        return;
    }
    account(state, acl, -1);
    move_gap(acls, at + 1);
    uint16_t slot = acls->order[--acls->gap];
    acls->spare[acls->spare_count++] = slot;
    drop_row(&state->cow, acls->slots[slot]);
}

const struct acl_row **acls_copy_rows(const struct acls *acls)
{
    const struct acl_row **rows = memory_copy(acls->slots, (size_t)acls->count * sizeof *rows);
    for (int32_t i = 0; i < acls->count; i++) {
        rows[i] = acls_row(acls, i);
    }
    return rows;
}

void acls_drop(struct cow *cow, struct acls *acls)
{
    for (int32_t i = 0; i < acls->count; i++) {
        drop_row(cow, acls_row(acls, i));
    }
    free(acls->slots);
    free(acls->spare);
    free(acls->order);
}

int64_t acls_check(const struct acls *acls)
{
    uint64_t version = 0;
    int64_t size = 0;
    for (int32_t i = 0; i < acls->count; i++) {
        ensure(i == 0 || compare(acls_row(acls, i - 1), acls_row(acls, i), BY_ALL) < 0);
        version += hash_of(&acls_row(acls, i)->acl);
        size += state_size_of_acl(&acls_row(acls, i)->acl);
    }
    ensure(version == acls->version);
    return size;
}
