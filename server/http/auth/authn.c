#include "server/http/auth/authn.h"

#include <openssl/crypto.h>
#include <string.h>
#include <strings.h>

#include "rpc/base/minmax.h"
#include "rpc/base/span_split.h"
#include "rpc/kafka/errors.h"
#include "server/auth/base64.h"
#include "server/core/state/security/user.h"
#include "server/http/auth/login_page.h"
#include "server/http/conn/http_conn.h"
#include "server/http/exchange.h"
#include "server/http/forward/envelope.h"
#include "server/http/limits.h"
#include "server/http/port_env.h"
#include "server/http/reject.h"
#include "server/http/respond.h"
#include "server/net/sources.h"
#include "server/system/log/audit_log.h"

/* ---- The header ---- */

/* What follows [scheme] in the Authorization header. It is null for any other scheme. */
static struct span credentials_of(const struct exchange *exchange, const char *scheme)
{
    const char *header = exchange->headers[HEADER_AUTHORIZATION];
    if (header == NULL) {
        return SPAN_NULL;
    }
    size_t len = strlen(scheme);
    if (strncasecmp(header, scheme, len) != 0 || header[len] != ' ') {
        return SPAN_NULL;
    }
    return endpoint_trim(span_from_cstr(header + len));
}

/* [text] is "name:password" in base64. The credentials borrow from [room]. */
static bool read_basic(struct span text, struct buf *room, struct login_credentials *credentials)
{
    if (!base64_read(room, text)) {
        return false;
    }
    struct span rest = buf_span(room);
    struct span name = span_take_until(&rest, ':');
    bool has_colon = name.len < room->len;
    if (has_colon) {
        *credentials = (struct login_credentials){LOGIN_PASSWORD, name, rest};
    }
    return has_colon;
}

bool authn_is_logged_out(const struct exchange *exchange)
{
    /* "logged-out:" in base64 */
    return span_equal(credentials_of(exchange, "Basic"), SPAN_LITERAL("bG9nZ2VkLW91dDo="));
}

const char *authn_method(const struct exchange *exchange)
{
    if (exchange->auth_kind == AUTH_PERMANENT) {
        return "certificate";
    }
    return span_is_null(credentials_of(exchange, "Bearer")) ? "password" : "token";
}

/* ---- Outcomes ---- */

static void audit(const struct exchange *exchange,
                  const char *mechanism,
                  const struct login_result *login)
{
    struct audit_event event = {
        .kind = AUDIT_LOGIN,
        .outcome = AUDIT_DONE,
        .who = exchange->principal,
        .listener = span_from_cstr(exchange->port->options.name),
        .client = span_from_cstr(exchange->agent),
        .action = span_from_cstr(mechanism),
    };
    if (login->outcome != LOGIN_ACCEPTED) {
        event.outcome = AUDIT_FAILED;
        event.claimed = login->name;
        event.why = span_from_cstr(login->why);
    }
    audit_log_write(&event);
}

/* The connection keeps its last principal, which caches ACL decisions. Returns whether the user has
 * changed. */
static bool set_user(struct exchange *exchange, struct span name)
{
    struct http_conn *conn = exchange->conn;
    bool is_new = http_conn_set_user(conn, name);
    principal_release(exchange->principal);
    exchange->principal = principal_hold(conn->user);
    return is_new;
}

static void admit(struct exchange *exchange,
                  const char *mechanism,
                  const struct login_result *login)
{
    /* Every request is authenticated, but only a change of the connection's user is audited. */
    bool is_new_user = set_user(exchange, login->name);
    if (is_new_user) {
        audit(exchange, mechanism, login);
    }
}

static void challenge(struct exchange *exchange, const char *message)
{
    respond_error(exchange, HTTP_STATUS_UNAUTHORIZED, KAFKA_SASL_AUTHENTICATION_FAILED, "%s",
                  message);
    login_page_replace_error(exchange);
}

static void reject_unavailable(struct exchange *exchange, const char *why)
{
    exchange->retry_later = true;
    respond_error(exchange, HTTP_STATUS_SERVICE_UNAVAILABLE, KAFKA_COORDINATOR_LOAD_IN_PROGRESS,
                  "This node cannot verify credentials now (%s). Try again, or use another node. A "
                  "node without data or without a majority still accepts a client certificate, or "
                  "a token from http.tokens.file.",
                  why);
    login_page_replace_error(exchange);
}

/* After any status but 401, a browser keeps the password and never asks for another. A person can
 * simply try again, so here a node need not be sure that the password is wrong. */
static void reject_undecided(struct exchange *exchange, const struct login_result *login)
{
    if (login->is_mismatch && login_page_is_wanted(exchange)) {
        challenge(exchange,
                  "The user name or password is not one that this node knows. It cannot reach a "
                  "leader, so it may lack a recent change.");
    } else {
        reject_unavailable(exchange, login->why);
    }
}

static void on_result(struct exchange *exchange, const struct login_result *login)
{
    const char *mechanism = span_is_null(credentials_of(exchange, "Bearer")) ? "Basic" : "Bearer";
    struct log_text name;
    if (login->outcome == LOGIN_ACCEPTED) {
        exchange->auth_kind = AUTH_GRANT;
        exchange->grant = login->grant;
        admit(exchange, mechanism, login);
    } else if (login->outcome == LOGIN_UNDECIDED) {
        reject_undecided(exchange, login);
    } else {
        exchange->port->counters.failed_logins++;
        exchange->claimed_user = arena_copy(&exchange->arena, login->name);
        exchange->login_failure = arena_copy(&exchange->arena, span_from_cstr(login->why));
        audit(exchange, mechanism, login);
        log_limited(&exchange->port->failed_logins, LOG_LEVEL_WARN,
                    "login_rejected listener=%s user=\"%s\" client=%s mechanism=%s reason=%s",
                    exchange->port->options.name, log_text(&name, login->name),
                    exchange->client_host, mechanism, login->why);
        challenge(exchange, "Authentication failed: invalid user name, password or token.");
    }
}

/* ---- Asynchronous checks ---- */

static void end_wait(struct exchange *exchange)
{
    LIST_REMOVE(exchange, login_link);
    exchange->port->logins_count--;
    exchange->conn->source->network->logins_count--;
    exchange->login = NULL;
    exchange->is_suspended = false;
    http_conn_resume(exchange->conn);
}

static void on_checked(void *ctx, const struct login_result *login)
{
    on_result(ctx, login);
    end_wait(ctx);
}

void authn_cancel_all(struct port *port)
{
    struct exchange *exchange;
    while ((exchange = LIST_FIRST(&port->logging_in)) != NULL) {
        login_cancel(exchange->login);
        reject_shutting_down(exchange);
        end_wait(exchange);
    }
}

/* Suspended requests cannot be evicted for a health probe, so they get only a part of the port. If
 * that is full, a network with at least two more pending logins loses its newest one. */
static bool reserve_login_slot(const struct exchange *exchange,
                               const struct login_credentials *credentials)
{
    struct port *port = exchange->port;
    /* A fleet with an old password has one login at each address, so none would have to give way.
     * It must leave slots for the logins that can succeed. */
    bool is_known_wrong = login_is_known_wrong(exchange->env->auth, credentials);
    size_t percent = is_known_wrong ? HTTP_WRONG_LOGINS_PERCENT : HTTP_LOGINS_PERCENT;
    size_t max_hundredths = port->options.connections_max * percent;
    size_t own = exchange->conn->source->network->logins_count;
    bool has_half_of_slots = 2 * own * 100 >= max_hundredths;
    if (has_half_of_slots) {
        return false;
    }
    bool has_free_slot = port->logins_count * 100 < max_hundredths;
    if (has_free_slot) {
        return true;
    }
    if (is_known_wrong) {
        return false;
    }

    /* The list begins with the newest login. */
    for (struct exchange *other = LIST_FIRST(&port->logging_in); other != NULL;
         other = LIST_NEXT(other, login_link)) {
        if (other->conn->source->network->logins_count > own + 1) {
            login_cancel(other->login);
            reject_unavailable(other, "too many logins are pending");
            end_wait(other);
            return true;
        }
    }
    return false;
}

static void check(struct exchange *exchange, const struct login_credentials *credentials)
{
    const struct port_env *env = exchange->env;
    struct login_result login;
    if (*env->stop_phase == STOP_CLOSING) {
        reject_shutting_down(exchange);
    } else if (credentials->kind == LOGIN_PASSWORD && !driver_has_caught_up(env->driver)) {
        reject_unavailable(exchange, "it has not loaded the users yet; see /readyz");
    } else if (login_from_cache(env->auth, credentials, &login)) {
        on_result(exchange, &login);
    } else if (!reserve_login_slot(exchange, credentials)) {
        reject_unavailable(exchange, "too many logins are pending");
    } else {
        exchange->login = login_check(env->auth, exchange->conn->source->address.bytes, credentials,
                                      on_checked, exchange);
        LIST_INSERT_HEAD(&exchange->port->logging_in, exchange, login_link);
        exchange->port->logins_count++;
        exchange->conn->source->network->logins_count++;
        exchange->is_suspended = true;
    }
}

/* ---- The request ---- */

/* Returns false if the request has neither a password nor a token. */
static bool log_in(struct exchange *exchange)
{
    struct buf *room = &exchange->port->scratch;
    room->len = 0;

    /* The file comes first, because its tokens must work without the log or a majority. */
    struct span token = credentials_of(exchange, "Bearer");
    struct span listed_user = tokens_find(&exchange->port->tokens, token);
    if (!span_is_null(listed_user)) {
        exchange->auth_kind = AUTH_TOKEN_FILE;
        admit(exchange, "Bearer", &(struct login_result){LOGIN_ACCEPTED, .name = listed_user});
        return true;
    }
    struct login_credentials credentials = {LOGIN_TOKEN, SPAN_EMPTY, token};
    if (!span_is_null(token)) {
        check(exchange, &credentials);
        return true;
    }

    struct span basic = credentials_of(exchange, "Basic");
    if (span_is_null(basic) || authn_is_logged_out(exchange)) {
        return false;
    }
    if (read_basic(basic, room, &credentials)) {
        check(exchange, &credentials);
    } else {
        challenge(exchange, "Basic must be followed by user:password in base64.");
    }

    /* Malformed credentials may contain a password too. A failed decoding leaves bytes beyond
     * room->len, but never more than its input has. */
    OPENSSL_cleanse(room->data, min(basic.len, room->cap));
    return true;
}

void authn_authenticate(struct exchange *exchange)
{
    const struct config_listener *listener = exchange->port->options.listener;
    const struct http_transport *transport = &exchange->conn->transport;

    /* Ask the TLS listener: the configuration also has the values of a rejected reload. */
    bool requires_certificate =
        exchange->env->tls->listener[listener->index].info.requires_certificate;
    if (requires_certificate && !transport->has_certificate) {
        challenge(exchange, "This port requires a client certificate (ssl.client.auth).");
        return;
    }

    struct span certified = buf_span(&transport->user);
    if (listener->has_sasl) {
        if (log_in(exchange)) {
            return;
        }
        /* An optional certificate replaces a login. A required one is needed in addition. */
        if (requires_certificate || span_is_null(certified)) {
            challenge(exchange,
                      "Authentication required: send a user and a password (Basic), or a token "
                      "(Bearer).");
            return;
        }
    }
    if (!span_is_null(certified)) {
        admit(exchange, "certificate", &(struct login_result){LOGIN_ACCEPTED, .name = certified});
    }
}

static enum login_validity validity_of(const struct exchange *exchange)
{
    if (exchange->auth_kind == AUTH_TOKEN_FILE) {
        struct span user = tokens_find(&exchange->port->tokens, credentials_of(exchange, "Bearer"));
        return span_equal(user, exchange->principal->name) ? LOGIN_VALID : LOGIN_ENDED;
    }
    if (exchange->auth_kind == AUTH_GRANT) {
        return login_validity(exchange->env->auth, &exchange->grant);
    }
    return LOGIN_VALID;
}

bool authn_reject_revoked(struct exchange *exchange)
{
    enum login_validity validity = validity_of(exchange);
    if (validity == LOGIN_ENDED) {
        challenge(exchange, "The user was deleted, or the token has expired.");
    } else if (validity == LOGIN_PASSWORD_CHANGED) {
        /* The new password may equal the old one. Only the client's next try can tell. */
        reject_unavailable(exchange, "the user has just changed");
    }
    return validity != LOGIN_VALID;
}

bool authn_needs_new_connection(const struct exchange *exchange)
{
    bool is_rejected =
        exchange->status == HTTP_STATUS_UNAUTHORIZED || exchange->status == HTTP_STATUS_FORBIDDEN;
    bool has_logged_in =
        exchange->auth_kind == AUTH_TOKEN_FILE || exchange->auth_kind == AUTH_GRANT;
    /* The connection of a forwarded request is the follower's, which decides. */
    if (!is_rejected || has_logged_in || exchange->conn->is_remote) {
        return false;
    }
    const struct config_listener *listener = exchange->port->options.listener;
    return exchange->env->tls->listener[listener->index].info.asks_for_certificate;
}

/* ---- Forwarded requests ---- */

/* 0 unless the request has the password of an existing user. */
static uint64_t user_hash(const struct exchange *exchange)
{
    uint64_t id = exchange->grant.user;
    if (id == 0) {
        return 0;
    }
    const struct user *user = user_find_by_id(exchange_state(exchange), id);
    return user != NULL ? user->hash : 0;
}

void authn_export(const struct exchange *exchange, struct envelope *envelope)
{
    bool is_anonymous = exchange->principal == exchange->conn->anonymous;
    envelope->user = is_anonymous ? SPAN_NULL : exchange->principal->name;
    /* The leader cannot check a certificate or this node's token file, so these never expire
     * there. */
    const struct login_grant permanent = {.ends_ms = INT64_MAX};
    envelope->grant = exchange->auth_kind == AUTH_GRANT ? exchange->grant : permanent;
    envelope->user_hash = user_hash(exchange);
}

void authn_import(struct exchange *exchange, const struct envelope *envelope)
{
    if (!span_is_null(envelope->user)) {
        set_user(exchange, envelope->user);
        exchange->auth_kind = AUTH_GRANT;
        exchange->grant = envelope->grant;
        exchange->user_hash = envelope->user_hash;

        /* The envelope does not name the credential. It is the one that this node would check,
         * unless the user differs, and then authn_reject_imported() rejects the request. */
        const struct user *user = user_find_by_id(exchange_state(exchange), envelope->grant.user);
        if (user != NULL) {
            exchange->grant = login_grant_of_password(user);
        }
    }
}

bool authn_reject_imported(struct exchange *exchange)
{
    if (http_conn_lacks_login(exchange->conn)) {
        challenge(exchange,
                  "The leader requires authentication on this port, but the forwarding node does "
                  "not. Give all nodes the same security settings.");
    } else if (exchange->user_hash != user_hash(exchange)) {
        reject_unavailable(exchange, "the user has just changed");
    }
    return exchange->has_responded;
}
