#include "server/auth/alter_users.h"

#include "rpc/base/yield.h"
#include "server/auth/scram_keys.h"
#include "server/core/access/change_users.h"

enum { DIGEST_STEPS = 100 };

/* Without keys the core rejects the change, and says why. */
static void add_keys(struct arena *arena,
                     struct span salted_password,
                     struct record_credential *credential)
{
    size_t len = user_key_bytes(credential->mechanism);
    if (len > 0 && salted_password.len == len) {
        struct scram_keys keys = {.mechanism = credential->mechanism};
        scram_keys_from_salted(&keys, salted_password);
        credential->stored_key = arena_copy(arena, span_of(keys.stored_key, len));
        credential->server_key = arena_copy(arena, span_of(keys.server_key, len));
    }
}

void alter_users_digest(struct request *req, struct yield *yield)
{
    const struct alter_users_request *from = req->body;
    struct change_users_request *request = arena_alloc(req->arena, sizeof *request);
    int32_t count = from->deletions_count + from->upsertions_count;
    struct user_change *changes =
        arena_alloc_yielding(req->arena, (size_t)count * sizeof *changes, yield);
    *request = (struct change_users_request){.changes = changes, .count = count};

    for (int32_t i = 0; i < from->deletions_count; i++) {
        changes[i] = (struct user_change){.name = from->deletions[i].name,
                                          .is_removal = true,
                                          .credential.mechanism = from->deletions[i].mechanism};
        yield_steps(yield, 1);
    }

    /* The core rejects a request with too many changes, so deriving its keys would waste time. */
    bool needs_keys = count <= LIMIT_USER_CHANGES;
    for (int32_t i = 0; i < from->upsertions_count; i++) {
        const struct alter_users_request_upsertion *upsertion = &from->upsertions[i];
        struct user_change *change = &changes[from->deletions_count + i];
        *change = (struct user_change){.name = upsertion->name,
                                       .credential = {.mechanism = upsertion->mechanism,
                                                      .rounds = upsertion->iterations,
                                                      .salt = upsertion->salt}};
        if (needs_keys) {
            add_keys(req->arena, upsertion->salted_password, &change->credential);
        }
        yield_steps(yield, needs_keys ? DIGEST_STEPS : 1);
    }

    req->api_key = REQUEST_CHANGE_USERS;
    req->body = request;
}
