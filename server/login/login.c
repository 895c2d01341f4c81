/* The way of a check:
 *
 *   password -> vigil -> queue -> thread -> a refusal waits for its time -> done()
 *   token -------------> queue -> thread -> …, or it waits for a newer key set and queues again */
#include "server/login/login.h"

#include <openssl/crypto.h>
#include <stdlib.h>

#include "server/core/store/editions.h"
#include "server/login/jwt.h"
#include "server/login/logins.h"
#include "server/login/scram_keys.h"
#include "server/system/clock.h"

struct login {
    struct logins *logins;
    struct login_claim claim; /* its bytes follow this struct */
    uint8_t address[PRINCIPAL_ADDRESS_BYTES];
    int64_t began_ms;
    login_done *done;
    void (*salted)(void *ctx, const struct salted *salted); /* in place of [done] */
    void *ctx;

    struct vigil vigil;
    struct fair_place in_queue, in_keyless;
    struct deadline end;        /* then [result] is told */
    struct login_result result; /* LOGIN_UNDECIDED until more is known */
    bool is_current;            /* so are the facts, or the key set, by which it is checked */
    uint64_t basis;             /* their hash */

    /* While [is_in_thread], the loop touches none of what follows. */
    struct threads_job job;
    bool is_in_thread;
    bool is_cancelled;
    struct salted keys[USER_MECHANISMS];
    bool fits;
    struct key_set *key_set;
    struct jwt_rules rules;
    struct jwt_verdict verdict;
};

bool login_holds(const struct logins *logins, const struct login_grant *grant)
{
    return grant->user != 0 ? user_find_by_id(driver_state(logins->driver), grant->user) != NULL
                            : clock_wall_ms() < grant->ends_ms;
}

/* The hash of what a grant now rests on; 0: that is gone. */
static uint64_t basis_of(const struct logins *logins, const struct login_grant *grant)
{
    if (grant->user == 0) {
        return logins->key_source.keys->hash;
    }
    const struct user *user = user_find_by_id(driver_state(logins->driver), grant->user);
    return user != NULL ? user->hash : 0;
}

static bool is_too_long(const struct login_claim *claim)
{
    size_t most = claim->kind == LOGIN_TOKEN ? LOGIN_TOKEN_BYTES : LOGIN_PASSWORD_BYTES;
    return claim->name.len > LIMIT_USER_NAME_BYTES || claim->secret.len > most;
}

bool login_recall(struct logins *logins,
                  const struct login_claim *claim,
                  struct login_result *result)
{
    const struct recalled *known = is_too_long(claim) ? NULL : recall_find(&logins->recall, claim);
    if (known == NULL || known->basis != basis_of(logins, &known->grant) ||
        !login_holds(logins, &known->grant)) {
        return false;
    }
    *result = (struct login_result){LOGIN_ACCEPTED, known->name, known->grant, NULL};
    return true;
}

/* ---- The end ---- */

static void withdraw(struct login *login)
{
    struct logins *logins = login->logins;
    vigil_cancel(&logins->vigils, &login->vigil);
    fair_queue_remove(&logins->queue, &login->in_queue);
    fair_queue_remove(&logins->keyless, &login->in_keyless);
    deadline_clear(&logins->deadlines, &login->end);
}

void login_cancel(struct login *login)
{
    withdraw(login);
    login->is_cancelled = true;
    if (!login->is_in_thread) {
        OPENSSL_cleanse(login, sizeof *login + login->claim.name.len + login->claim.secret.len);
        free(login);
    }
}

static void tell(struct login *login)
{
    withdraw(login);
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
    tell(container_of(deadline, struct login, end));
}

/* The delay counts from the beginning, so it also hides how long the check has taken. */
static void fail(struct login *login, enum login_outcome outcome, const char *why)
{
    struct logins *logins = login->logins;
    login->result.outcome = outcome;
    login->result.why = why;
    logins_set_deadline(logins, &login->end, login->began_ms + logins->config->failed_delay_ms);
}

static void accept_claim(struct login *login)
{
    login->result.outcome = LOGIN_ACCEPTED;
    login->result.why = NULL;
    if (login->salted == NULL) {
        recall_put(&login->logins->recall, &login->claim, &login->result, login->basis);
    }
    tell(login);
}

/* ---- The thread ---- */

static void enqueue(struct login *login)
{
    struct logins *logins = login->logins;
    login->result.why = "busy";
    fair_queue_push(&logins->queue, login->address, &login->in_queue);
    alarm_ask(&logins->alarm, driver_now_ms(logins->driver));
}

static void await_keys(struct login *login)
{
    login->result.why = "no-keys";
    fair_queue_push(&login->logins->keyless, login->address, &login->in_keyless);
    key_source_ask(&login->logins->key_source);
}

void login_keys_arrived(void *ctx)
{
    struct logins *logins = ctx;
    for (struct fair_place *place; (place = fair_queue_pop(&logins->keyless)) != NULL;) {
        enqueue(container_of(place, struct login, in_keyless));
    }
}

static void run(struct threads_job *job)
{
    struct login *login = container_of(job, struct login, job);
    if (login->salted != NULL) {
        for (size_t i = 0; i < USER_MECHANISMS; i++) {
            scram_keys_from_password(&login->keys[i], login->claim.secret);
        }
    } else if (login->claim.kind == LOGIN_PASSWORD) {
        login->fits = scram_keys_fit(&login->keys[0], login->claim.secret);
    } else {
        login->verdict =
            jwt_check(login->claim.secret, login->key_set, &login->rules, clock_wall_ms());
    }
}

static void judge_password(struct login *login)
{
    bool is_user = login->result.grant.user != 0;
    if (is_user && login->basis != basis_of(login->logins, &login->result.grant)) {
        enqueue(login); /* the user has changed meanwhile */
    } else if (is_user && login->fits) {
        accept_claim(login);
    } else if (login->is_current) {
        fail(login, LOGIN_REFUSED, is_user ? "wrong-password" : "unknown-user");
    } else {
        fail(login, LOGIN_UNDECIDED, "no-leader");
    }
}

static void judge_token(struct login *login)
{
    const struct jwt_verdict *verdict = &login->verdict;
    if (verdict->lacks_key && !login->is_current) {
        await_keys(login);
        return;
    }
    login->result.name = span_of(verdict->name, verdict->name_len);
    login->result.grant.ends_ms = verdict->ends_ms;
    if (verdict->why == NULL) {
        accept_claim(login);
    } else {
        fail(login, LOGIN_REFUSED, verdict->why);
    }
}

static void on_run(struct threads_job *job)
{
    struct login *login = container_of(job, struct login, job);
    struct logins *logins = login->logins;
    logins->is_checking = login->is_in_thread = false;
    logins->counters.checks++;
    key_set_release(login->key_set);
    login->key_set = NULL;
    if (login->is_cancelled) {
        login_cancel(login);
    } else if (login->salted != NULL) {
        accept_claim(login);
    } else if (login->claim.kind == LOGIN_PASSWORD) {
        judge_password(login);
    } else {
        judge_token(login);
    }
    login_next(logins);
}

struct salted login_decoy(const struct logins *logins, int8_t mechanism, struct span name)
{
    const struct config_secrets *shared = &logins->config->secrets;
    struct span secret = shared->count > 0 ? span_of(shared->bytes[0], shared->len[0])
                                           : span_of(logins->own_secret, sizeof logins->own_secret);
    return scram_keys_decoy(driver_state(logins->driver), secret, mechanism, name);
}

/* A name that nobody has is checked against keys like those of the oldest user. */
static void prepare_password(struct login *login)
{
    const struct state *state = driver_state(login->logins->driver);
    const struct user *user = user_find(state, login->claim.name);
    uint64_t at = 0;
    const struct user *oldest = user_next(state, &at);
    int8_t mechanism = oldest != NULL ? oldest->credentials[0].mechanism : USER_SHA_256;
    login->keys[0] = user != NULL ? scram_keys_copy(&user->credentials[0])
                                  : login_decoy(login->logins, mechanism, login->claim.name);
    login->result.grant.user = user != NULL ? user->id : 0;
    login->basis = user != NULL ? user->hash : 0;
}

static void prepare_token(struct login *login)
{
    const struct key_source *source = &login->logins->key_source;
    const struct config *config = login->logins->config;
    login->key_set = key_set_hold(source->keys);
    login->basis = source->keys->hash;
    login->is_current = source->keys_ms > login->began_ms;
    login->rules = (struct jwt_rules){.issuer = config->token_issuer,
                                      .audiences = config->token_audience,
                                      .name_claim = config->token_name_claim,
                                      .skew_ms = config->token_skew_s * 1000};
}

static bool tell_if_known(struct login *login)
{
    bool is_known =
        login->salted == NULL && login_recall(login->logins, &login->claim, &login->result);
    if (is_known) {
        tell(login);
    }
    return is_known;
}

/* After a failover thousands come with one password, and the first check serves them all. */
void login_next(struct logins *logins)
{
    for (int i = 0; !logins->is_checking; i++) {
        if (i == LOGIN_TURN_STEPS) {
            alarm_ask(&logins->alarm, driver_now_ms(logins->driver) + 1);
            return;
        }
        struct fair_place *place = fair_queue_pop(&logins->queue);
        if (place == NULL) {
            return;
        }
        struct login *login = container_of(place, struct login, in_queue);
        if (tell_if_known(login)) {
            continue;
        }
        if (login->claim.kind == LOGIN_TOKEN) {
            prepare_token(login);
        } else if (login->salted == NULL) {
            prepare_password(login);
        }
        logins->is_checking = login->is_in_thread = true;
        threads_submit(&logins->threads, &login->job);
    }
}

/* ---- The beginning ---- */

static struct span keep(uint8_t *to, struct span from)
{
    return span_of(from.len > 0 ? memcpy(to, from.data, from.len) : to, from.len);
}

static struct login *new_login(struct logins *logins,
                               const uint8_t *address,
                               const struct login_claim *claim,
                               void *ctx)
{
    struct login *login = memory_new(sizeof *login + claim->name.len + claim->secret.len);
    uint8_t *bytes = (uint8_t *)(login + 1);
    login->logins = logins;
    login->claim = (struct login_claim){claim->kind, keep(bytes, claim->name),
                                        keep(bytes + claim->name.len, claim->secret)};
    memcpy(login->address, address, sizeof login->address);
    login->began_ms = driver_now_ms(logins->driver);
    login->ctx = ctx;
    login->job = (struct threads_job){.run = run, .done = on_run};
    login->result = (struct login_result){
        LOGIN_UNDECIDED, login->claim.name, {.ends_ms = INT64_MAX}, vigils_why(&logins->vigils)};
    deadline_init(&login->end, on_end);
    logins_set_deadline(logins, &login->end, login->began_ms + LOGIN_WAIT_MS);
    return login;
}

static void on_vigil(struct vigil *vigil, enum vigil_end end)
{
    struct login *login = container_of(vigil, struct login, vigil);
    login->is_current = end == VIGIL_CURRENT;
    if (end == VIGIL_BLIND) {
        tell(login);
    } else if (!tell_if_known(login)) {
        enqueue(login);
    }
}

struct login *login_check(struct logins *logins,
                          const uint8_t address[PRINCIPAL_ADDRESS_BYTES],
                          const struct login_claim *claim,
                          login_done *done,
                          void *ctx)
{
    struct login *login = new_login(logins, address, claim, ctx);
    login->done = done;
    if (is_too_long(claim)) {
        fail(login, LOGIN_REFUSED, "too-long");
    } else if (claim->kind == LOGIN_PASSWORD) {
        vigil_begin(&logins->vigils, &login->vigil, on_vigil);
    } else if (logins->config->jwks_url[0] == '\0') {
        fail(login, LOGIN_REFUSED, "unknown-token");
    } else if (logins->key_source.keys == NULL) {
        await_keys(login);
    } else {
        enqueue(login);
    }
    return login;
}

struct login *login_salt(struct logins *logins,
                         const uint8_t address[PRINCIPAL_ADDRESS_BYTES],
                         struct span password,
                         void (*done)(void *ctx, const struct salted *salted),
                         void *ctx)
{
    struct login_claim claim = {LOGIN_PASSWORD, SPAN_EMPTY, password};
    struct login *login = new_login(logins, address, &claim, ctx);
    login->salted = done;
    for (int8_t i = 0; i < USER_MECHANISMS; i++) {
        login->keys[i] = scram_keys_draw_salt((int8_t)(i + 1));
    }
    enqueue(login);
    return login;
}
