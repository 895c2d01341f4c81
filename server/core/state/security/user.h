/* Users and their SCRAM credentials (RFC 5802, KIP-554): salt, iteration count, StoredKey and
 * ServerKey. The keys allow offline password guessing and server impersonation, so they must never
 * appear in a response or log line. */
#ifndef SERVER_CORE_STATE_SECURITY_USER_H
#define SERVER_CORE_STATE_SECURITY_USER_H

#include <stdint.h>

#include "rpc/base/span.h"
#include "server/core/state/records/record.h"

struct state;

/* These are Kafka's numbers. [replicated] */
enum user_mechanism { USER_SHA_256 = 1, USER_SHA_512 = 2 };
enum { USER_MECHANISMS = 2, USER_KEY_BYTES_MAX = 64 };

/* Immutable. An update replaces the user and keeps its id. */
struct user {
    uint64_t id; /* a recreated user has a new id */
    struct span name;
    struct record_credential credentials[USER_MECHANISMS]; /* 1 or 2, sorted by mechanism */
    int32_t credentials_count;

    /* Derived and node-local data. */
    uint64_t hash; /* it changes with each new password */
    int64_t size;
    uint32_t cow_epoch; /* see containers/cow.h */
};

/* The length of a mechanism's keys; 0: there is no such mechanism. */
size_t user_key_bytes(int8_t mechanism);
/* "SCRAM-SHA-256" or "SCRAM-SHA-512". */
const char *user_mechanism_name(int8_t mechanism);

/* Apply calls these two, so the set of values that they accept must never change. */
bool user_name_is_legal(struct span name);
bool user_credential_is_valid(const struct record_credential *credential);

/* NULL: there is none. */
const struct user *user_find(const struct state *state, struct span name);
const struct user *user_find_by_id(const struct state *state, uint64_t id);
const struct record_credential *user_credential(const struct user *user, int8_t mechanism);
/* It changes with each new password of this credential, and with nothing else of its user. */
uint64_t user_credential_hash(const struct record_credential *credential);
/* Iterates in the order of creation, as state_next_topic() does. */
const struct user *user_next(const struct state *state, uint64_t *at);
size_t user_count(const struct state *state);
/* A node-local number that changes whenever a user may have been deleted or changed. */
uint64_t user_revocations(const struct state *state);
/* A hash of all users. It changes when one is created or deleted, or gets a new password. */
uint64_t user_hash_all(const struct state *state);

#endif
