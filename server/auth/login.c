/* The stages of a check:
 *
 * - password: read index, queue, thread, delay on failure, done(). If it is cached, it skips the
 *   queue and the thread.
 * - token: the same without the read index. With an unknown key, it waits for a JWKS refresh and is
 *   queued again. */
#include "server/auth/login.h"

#include <openssl/crypto.h>

#include "rpc/base/memory.h"
#include "server/auth/authenticator.h"
#include "server/auth/jwt.h"
#include "server/auth/scram_keys.h"
#include "server/system/clock.h"

struct login {
    struct authenticator *auth;
    struct login_credentials credentials; /* its bytes follow this struct */
    uint8_t address[PRINCIPAL_ADDRESS_BYTES];
    int64_t began_ms;
    login_done *done;
    void (*salted)(void *ctx, const struct scram_keys *salted); /* in place of [done] */
    void *ctx;

    struct read_wait read_wait;
    struct fair_queue_entry in_queue, in_keyless;
    struct deadline end;        /* when [result] is delivered */
    struct login_result result; /* LOGIN_UNDECIDED until more is known */
    bool is_current;            /* the state or key set used for the check is current */
    uint64_t basis;             /* their hash */
    uint64_t users_hash;        /* of all users, when the keys of a password were copied */

    /* While [is_in_thread], the loop touches none of what follows. */
    struct thread_pool_job job;
    bool is_in_thread;
    bool is_cancelled;
    struct scram_keys keys[USER_MECHANISMS];
    bool password_matches;
    struct jwks *jwks;
    struct jwt_rules rules;
    struct jwt_result token_result;
};

struct login_grant login_grant_of_scram(const struct user *user, int8_t mechanism)
{
    return (struct login_grant){
        .user = user->id,
        .ends_ms = INT64_MAX,
        .mechanism = mechanism,
        .credential_hash = user_credential_hash(user_credential(user, mechanism)),
    };
}

struct login_grant login_grant_of_password(const struct user *user)
{
    return login_grant_of_scram(user, user->credentials[0].mechanism);
}

enum login_validity login_validity(const struct authenticator *auth,
                                   const struct login_grant *grant)
{
    if (grant->user == 0) {
        return clock_wall_ms() < grant->ends_ms ? LOGIN_VALID : LOGIN_ENDED;
    }
    const struct user *user = user_find_by_id(driver_state(auth->driver), grant->user);
    if (user == NULL) {
        return LOGIN_ENDED;
    }
    const struct record_credential *credential = user_credential(user, grant->mechanism);
    if (credential == NULL || user_credential_hash(credential) != grant->credential_hash) {
        return LOGIN_PASSWORD_CHANGED;
    }
    return LOGIN_VALID;
}

/* The current hash of the user or key set behind a grant; 0 if the user was deleted. */
static uint64_t basis_of(const struct authenticator *auth, const struct login_grant *grant)
{
    if (grant->user == 0) {
        return auth->jwks_fetcher.keys->hash;
    }
    const struct user *user = user_find_by_id(driver_state(auth->driver), grant->user);
    return user != NULL ? user->hash : 0;
}

static bool is_too_long(const struct login_credentials *credentials)
{
    size_t max = credentials->kind == LOGIN_TOKEN ? LOGIN_TOKEN_BYTES : LOGIN_PASSWORD_BYTES;
    return credentials->name.len > LIMIT_USER_NAME_BYTES || credentials->secret.len > max;
}

bool login_from_cache(struct authenticator *auth,
                      const struct login_credentials *credentials,
                      struct login_result *result)
{
    if (is_too_long(credentials)) {
        return false;
    }
    const struct cached_login *known = auth_cache_find(&auth->accepted, credentials);
    if (known == NULL) {
        return false;
    }

    /* Entries stay in the cache when a password or the key set changes, so each hit is checked. */
    bool is_outdated = known->basis != basis_of(auth, &known->grant);
    if (is_outdated || login_validity(auth, &known->grant) != LOGIN_VALID) {
        return false;
    }
    *result = (struct login_result){LOGIN_ACCEPTED, .name = known->name, .grant = known->grant};
    return true;
}

bool login_is_known_wrong(const struct authenticator *auth,
                          const struct login_credentials *credentials)
{
    if (credentials->kind != LOGIN_PASSWORD || is_too_long(credentials)) {
        return false;
    }
    /* A client can tell a hit from a miss by its time. If an entry depended only on its own user,
     * a miss after a change would show that this user exists. */
    const struct cached_login *known = auth_cache_find(&auth->wrong_passwords, credentials);
    return known != NULL && known->basis == user_hash_all(driver_state(auth->driver));
}

/* ---- Completion ---- */

static void dequeue(struct login *login)
{
    struct authenticator *auth = login->auth;
    read_wait_cancel(&auth->read_waits, &login->read_wait);
    fair_queue_remove(&auth->queue, &login->in_queue);
    fair_queue_remove(&auth->keyless, &login->in_keyless);
    deadline_clear(&auth->deadlines, &login->end);
}

void login_cancel(struct login *login)
{
    dequeue(login);
    login->is_cancelled = true;
    /* While the thread uses the login, freeing it is left to on_run(). */
    if (!login->is_in_thread) {
        OPENSSL_cleanse(
            login, sizeof *login + login->credentials.name.len + login->credentials.secret.len);
        free(login);
    }
}

/* Delivers the result, and frees the login. */
static void complete(struct login *login)
{
    dequeue(login);
    if (login->salted != NULL) {
        login->salted(login->ctx, login->result.outcome == LOGIN_ACCEPTED ? login->keys : NULL);
    } else {
        login->done(login->ctx, &login->result);
    }
    login_cancel(login);
}

static void on_end(void *ctx, struct deadline *deadline)
{
    (void)ctx;
    complete(container_of(deadline, struct login, end));
}

/* The delay counts from the beginning, so it also hides how long the check has taken. */
static void fail(struct login *login, enum login_outcome outcome, const char *why)
{
    struct authenticator *auth = login->auth;
    login->result.outcome = outcome;
    login->result.why = why;
    authenticator_set_deadline(auth, &login->end, login->began_ms + auth->config->failed_delay_ms);
}

static void fail_password(struct login *login, bool is_user)
{
    if (login->is_current) {
        fail(login, LOGIN_REJECTED, is_user ? "wrong-password" : "unknown-user");
    } else {
        /* The password may be a new one that this node has not applied yet. */
        login->result.is_mismatch = true;
        fail(login, LOGIN_UNDECIDED, "no-leader");
    }
}

static void succeed(struct login *login)
{
    login->result.outcome = LOGIN_ACCEPTED;
    login->result.why = NULL;
    complete(login);
}

/* ---- The thread ---- */

static void enqueue(struct login *login)
{
    struct authenticator *auth = login->auth;
    login->result.why = "busy"; /* in case the deadline passes in the queue */
    fair_queue_push(&auth->queue, login->address, &login->in_queue);
    alarm_schedule(&auth->alarm, driver_now_ms(auth->driver));
}

static void await_keys(struct login *login)
{
    login->result.why = "no-keys";
    fair_queue_push(&login->auth->keyless, login->address, &login->in_keyless);
    jwks_fetcher_refresh(&login->auth->jwks_fetcher);
}

void login_keys_arrived(void *ctx)
{
    struct authenticator *auth = ctx;
    struct fair_queue_entry *place;
    while ((place = fair_queue_pop(&auth->keyless)) != NULL) {
        enqueue(container_of(place, struct login, in_keyless));
    }
}

static void run(struct thread_pool_job *job)
{
    struct login *login = container_of(job, struct login, job);
    if (login->salted != NULL) {
        for (size_t i = 0; i < USER_MECHANISMS; i++) {
            scram_keys_from_password(&login->keys[i], login->credentials.secret);
        }
    } else if (login->credentials.kind == LOGIN_PASSWORD) {
        login->password_matches = scram_keys_verify(&login->keys[0], login->credentials.secret);
    } else {
        login->token_result =
            jwt_check(login->credentials.secret, login->jwks, &login->rules, clock_wall_ms());
    }
}

/* Each entry has the hash of what it was checked against, so a stale node may cache it too. */
static void cache_password(const struct login *login)
{
    struct authenticator *auth = login->auth;
    bool is_user = login->result.grant.user != 0;
    if (is_user && login->password_matches) {
        auth_cache_put(&auth->accepted, &login->credentials, &login->result, login->basis);
    } else {
        const struct login_result nameless = {.name = SPAN_LITERAL("")};
        auth_cache_put(&auth->wrong_passwords, &login->credentials, &nameless, login->users_hash);
    }
}

static void on_password_checked(struct login *login)
{
    bool is_user = login->result.grant.user != 0;
    if (is_user && login->basis != basis_of(login->auth, &login->result.grant)) {
        enqueue(login); /* the user has changed meanwhile */
    } else if (is_user && login->password_matches) {
        succeed(login);
    } else {
        fail_password(login, is_user);
    }
}

static void on_token_checked(struct login *login)
{
    const struct jwt_result *token_result = &login->token_result;
    /* The provider may have rotated its keys. Only a fetch that began after this login can tell. */
    if (token_result->lacks_key && !login->is_current) {
        await_keys(login);
        return;
    }

    login->result.name = span_of(token_result->name, token_result->name_len);
    login->result.grant.ends_ms = token_result->ends_ms;
    if (token_result->why == NULL) {
        auth_cache_put(&login->auth->accepted, &login->credentials, &login->result, login->basis);
        succeed(login);
    } else {
        fail(login, LOGIN_REJECTED, token_result->why);
    }
}

static void on_run(struct thread_pool_job *job)
{
    struct login *login = container_of(job, struct login, job);
    struct authenticator *auth = login->auth;
    auth->is_checking = false;
    login->is_in_thread = false;
    auth->counters.checks++;
    jwks_release(login->jwks);
    login->jwks = NULL;

    /* A cancelled login counts too. In a long queue, many reach the thread just before their
     * deadline, and their next tries must not cost a derivation again. */
    bool is_password_check = login->salted == NULL && login->credentials.kind == LOGIN_PASSWORD;
    if (is_password_check) {
        cache_password(login);
    }

    if (login->is_cancelled) {
        login_cancel(login);
    } else if (login->salted != NULL) {
        succeed(login);
    } else if (is_password_check) {
        on_password_checked(login);
    } else {
        on_token_checked(login);
    }
    login_next(auth);
}

struct scram_keys login_decoy(const struct authenticator *auth, int8_t mechanism, struct span name)
{
    const struct config_secrets *shared = &auth->config->secrets;
    /* With the cluster's secret, all nodes show the same salt, as they do for a real user. */
    struct span secret = span_of(auth->own_secret, sizeof auth->own_secret);
    if (shared->count > 0) {
        secret = span_of(shared->bytes[0], shared->len[0]);
    }
    return scram_keys_decoy(driver_state(auth->driver), secret, mechanism, name);
}

/* Copies the keys, since the thread must not read the state. */
static void prepare_password(struct login *login)
{
    const struct state *state = driver_state(login->auth->driver);
    login->users_hash = user_hash_all(state);
    const struct user *user = user_find(state, login->credentials.name);
    if (user != NULL) {
        login->result.grant = login_grant_of_password(user);
        login->keys[0] = scram_keys_copy(user_credential(user, login->result.grant.mechanism));
        login->basis = user->hash;
        return;
    }

    /* An unknown user is checked against decoy keys with the parameters of the oldest user, so that
     * the time does not reveal which names exist. */
    uint64_t at = 0;
    const struct user *oldest = user_next(state, &at);
    int8_t mechanism = oldest != NULL ? oldest->credentials[0].mechanism : USER_SHA_256;
    login->keys[0] = login_decoy(login->auth, mechanism, login->credentials.name);
    login->result.grant.user = 0;
    login->basis = 0;
}

static void prepare_token(struct login *login)
{
    const struct jwks_fetcher *fetcher = &login->auth->jwks_fetcher;
    const struct config *config = login->auth->config;
    login->jwks = jwks_hold(fetcher->keys);
    login->basis = fetcher->keys->hash;
    login->is_current = fetcher->keys_ms > login->began_ms;
    login->rules = (struct jwt_rules){.issuer = fetcher->keys->issuer,
                                      .audiences = config->token_audience,
                                      .audience_claim = config->token_audience_claim,
                                      .name_claim = config->token_name_claim,
                                      .skew_ms = config->token_skew_s * 1000};
}

/* Returns false if the login needs the thread. After true, it may have been freed. */
static bool decide_from_cache(struct login *login)
{
    struct authenticator *auth = login->auth;
    if (login->salted != NULL) {
        return false;
    }
    if (login_from_cache(auth, &login->credentials, &login->result)) {
        complete(login);
        return true;
    }
    if (login_is_known_wrong(auth, &login->credentials)) {
        bool is_user = user_find(driver_state(auth->driver), login->credentials.name) != NULL;
        fail_password(login, is_user);
        return true;
    }
    return false;
}

void login_next(struct authenticator *auth)
{
    for (int i = 0; !auth->is_checking; i++) {
        if (i == LOGIN_BATCH) {
            alarm_schedule(&auth->alarm, driver_now_ms(auth->driver) + 1);
            return;
        }
        struct fair_queue_entry *place = fair_queue_pop(&auth->queue);
        if (place == NULL) {
            return;
        }
        struct login *login = container_of(place, struct login, in_queue);

        /* After a failover or a rotation, thousands of clients present the same password. All but
         * the first hit a cache here. */
        bool is_decided = decide_from_cache(login);
        if (is_decided) {
            continue;
        }

        if (login->credentials.kind == LOGIN_TOKEN) {
            prepare_token(login);
        } else if (login->salted == NULL) {
            prepare_password(login);
        }
        auth->is_checking = true;
        login->is_in_thread = true;
        thread_pool_submit(&auth->threads, &login->job);
    }
}

/* ---- Starting a check ---- */

static struct span keep(uint8_t *to, struct span from)
{
    if (from.len > 0) {
        memcpy(to, from.data, from.len);
    }
    return span_of(to, from.len);
}

static struct login *new_login(struct authenticator *auth,
                               const uint8_t *address,
                               const struct login_credentials *credentials,
                               void *ctx)
{
    struct login *login =
        memory_new(sizeof *login + credentials->name.len + credentials->secret.len);
    uint8_t *bytes = (uint8_t *)(login + 1);
    login->auth = auth;
    login->credentials.kind = credentials->kind;
    login->credentials.name = keep(bytes, credentials->name);
    login->credentials.secret = keep(bytes + credentials->name.len, credentials->secret);
    memcpy(login->address, address, sizeof login->address);
    login->began_ms = driver_now_ms(auth->driver);
    login->ctx = ctx;
    login->job = (struct thread_pool_job){.run = run, .done = on_run};

    /* This result is delivered if the deadline passes first. */
    login->result = (struct login_result){
        .outcome = LOGIN_UNDECIDED,
        .name = login->credentials.name,
        .grant.ends_ms = INT64_MAX,
        .why = read_waits_reason(&auth->read_waits),
    };
    deadline_init(&login->end, on_end);
    authenticator_set_deadline(auth, &login->end, login->began_ms + LOGIN_WAIT_MS);
    return login;
}

static void on_read_wait(struct read_wait *read_wait, enum read_wait_result end)
{
    struct login *login = container_of(read_wait, struct login, read_wait);
    login->is_current = end == READ_WAIT_CURRENT;
    if (end == READ_WAIT_UNAVAILABLE) {
        complete(login);
        return;
    }
    bool is_decided = decide_from_cache(login);
    if (!is_decided) {
        enqueue(login);
    }
}

struct login *login_check(struct authenticator *auth,
                          const uint8_t address[PRINCIPAL_ADDRESS_BYTES],
                          const struct login_credentials *credentials,
                          login_done *done,
                          void *ctx)
{
    struct login *login = new_login(auth, address, credentials, ctx);
    login->done = done;
    if (is_too_long(credentials)) {
        fail(login, LOGIN_REJECTED, "too-long");
    } else if (credentials->kind == LOGIN_PASSWORD) {
        read_wait_begin(&auth->read_waits, &login->read_wait, on_read_wait);
    } else if (auth->config->jwks_url[0] == '\0') {
        fail(login, LOGIN_REJECTED, "unknown-token");
    } else if (auth->jwks_fetcher.keys == NULL) {
        await_keys(login);
    } else {
        enqueue(login);
    }
    return login;
}

struct login *login_salt(struct authenticator *auth,
                         const uint8_t address[PRINCIPAL_ADDRESS_BYTES],
                         struct span password,
                         void (*done)(void *ctx, const struct scram_keys *salted),
                         void *ctx)
{
    struct login_credentials credentials = {LOGIN_PASSWORD, SPAN_EMPTY, password};
    struct login *login = new_login(auth, address, &credentials, ctx);
    login->salted = done;
    for (int8_t i = 0; i < USER_MECHANISMS; i++) {
        int8_t mechanism = (int8_t)(i + 1); /* Kafka numbers them from 1 */
        login->keys[i] = scram_keys_random_salt(mechanism);
    }
    enqueue(login);
    return login;
}
