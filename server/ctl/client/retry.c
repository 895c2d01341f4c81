#include "server/ctl/client/retry.h"

#include <string.h>
#include <time.h>

#include "rpc/base/minmax.h"
#include "server/ctl/cli/duration.h"
#include "server/ctl/cli/time_limit.h"
#include "server/system/clock.h"

static_assert((int)ATTEMPT_MS <= (int)TIME_LIMIT_GRACE_MS, "a late write gets this long");

/* Follows the redirects of the node client->at, which end at the leader. */
static enum attempt_outcome probe_leader(struct client *client, int64_t max_ms)
{
    const struct client_request probe = {.method = "GET", .path = "/v1/cluster"};
    char earlier_error[ATTEMPT_MESSAGE_BYTES];
    memcpy(earlier_error, client->message, sizeof earlier_error);
    enum attempt_outcome outcome =
        attempt_run(client, &probe, client->nodes.urls[client->at], max_ms);
    /* A success clears the message. But the write may get no further response before the deadline,
     * and the earlier error response is then the reason to report. */
    if (outcome == ATTEMPT_DONE && client->has_response) {
        memcpy(client->message, earlier_error, sizeof client->message);
    }
    return outcome;
}

/* Finds the leader and sends the write there, with all the remaining time as its timeout. A write
 * sent just before the deadline gets extra time, since its outcome would be unknown. */
static enum attempt_outcome try_change(struct client *client,
                                       const struct client_request *request,
                                       int64_t max_ms,
                                       int64_t until_ms)
{
    char leader[NODES_URL_BYTES];
    enum attempt_outcome outcome = probe_leader(client, max_ms);
    if (outcome != ATTEMPT_DONE) {
        return outcome;
    }
    int64_t left_ms = until_ms - clock_monotonic_ms();
    if (left_ms <= 0) {
        return ATTEMPT_TRY_NEXT;
    }

    /* The probe's redirects have ended at the leader. */
    memcpy(leader, client->endpoint, sizeof leader);
    return attempt_run(client, request, leader, max(left_ms, ATTEMPT_MS));
}

void retry_pause(long ms)
{
    struct timespec wait = {.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000};
    nanosleep(&wait, NULL);
}

/* Tries the node client->at for [max_ms]. [until_ms] is the deadline of the whole request. */
static enum attempt_outcome try_current_node(struct client *client,
                                             const struct client_request *request,
                                             int64_t max_ms,
                                             int64_t until_ms)
{
    if (request->is_change) {
        return try_change(client, request, max_ms, until_ms);
    }
    if (request->is_idempotent_change) {
        max_ms = max(max_ms, ATTEMPT_MS); /* the extra time of try_change() */
    }
    return attempt_run(client, request, client->nodes.urls[client->at], max_ms);
}

static void begin_round(struct client *client)
{
    client->has_timed_out = false;
    client->tls_failures = 0;
}

enum attempt_outcome retry_run(struct client *client,
                               const struct client_request *request,
                               size_t rounds)
{
    int64_t total_ms = min(client->timeout_ms - client->probed_ms, attempt_allowed_ms(request));
    int64_t until_ms = clock_monotonic_ms() + total_ms;
    int64_t max_ms = ATTEMPT_MS + request->wait_ms;
    client->has_response = false;
    client->may_await_login = false;
    begin_round(client);

    for (size_t tried = 1;; tried++) {
        int64_t left_ms = until_ms - clock_monotonic_ms();
        if (left_ms <= 0) {
            return ATTEMPT_TRY_NEXT;
        }
        enum attempt_outcome outcome =
            try_current_node(client, request, min(left_ms, max_ms), until_ms);
        if (outcome != ATTEMPT_TRY_NEXT) {
            return outcome;
        }
        /* If TLS fails with every node, the settings are wrong, and waiting does not help. */
        if (client->tls_failures == client->nodes.count) {
            return ATTEMPT_TLS_FAILED;
        }

        if (!request->is_pinned) {
            client->at = (client->at + 1) % client->nodes.count;
        }
        size_t rounds_done = tried / client->nodes.count;
        if (rounds_done == rounds) {
            return ATTEMPT_TRY_NEXT;
        }
        bool has_round_ended = tried % client->nodes.count == 0;
        if (has_round_ended) {
            if (client->has_timed_out) {
                max_ms *= 2; /* the node may just be slow or far away */
            }
            begin_round(client);
            retry_pause(RETRY_PAUSE_MS);
        }
    }
}

static void print_timeout(const struct client *client)
{
    struct duration_text timeout = duration_format(client->timeout_ms);
    if (client->message[0] == '\0') { /* earlier requests have used up the time */
        ctl_error("timed out after %s", timeout.text);
    } else if (client->has_response) {
        ctl_error("timed out after %s: %s", timeout.text, client->message);
    } else if (client->may_await_login) {
        ctl_error(
            "no node responded within %s; last error: %s\nThe request was sent, so the node may "
            "hang, or may be too busy to check the login. Specify other nodes with --bootstrap. A "
            "client certificate, or a token from http.tokens.file, needs no such check.",
            timeout.text, client->message);
    } else {
        ctl_error(
            "no node responded within %s; last error: %s\nSpecify the nodes with "
            "--bootstrap or ROSTER_BOOTSTRAP. Other machines reach an admin port only if "
            "the node's admin.listen allows it.",
            timeout.text, client->message);
    }
}

enum ctl_status retry_report(const struct client *client, enum attempt_outcome outcome)
{
    /* CTL_UNREACHABLE promises that nothing was changed, which an earlier attempt may have done. */
    bool has_given_up = outcome == ATTEMPT_TRY_NEXT || outcome == ATTEMPT_TLS_FAILED;
    if (has_given_up && client->has_lost_write) {
        outcome = ATTEMPT_LOST;
    }
    switch (outcome) {
        case ATTEMPT_DONE:
            return CTL_OK;
        case ATTEMPT_REJECTED:
            ctl_errors_set_code(client->code);
            ctl_error("%s", client->message);
            return CTL_REJECTED;
        case ATTEMPT_TLS_FAILED:
            ctl_error("%s", client->message);
            return CTL_UNREACHABLE;
        case ATTEMPT_KAFKA_PORT:
        case ATTEMPT_WORKERS_PORT:
            ctl_error(
                "%s is a port for %s. This command needs the admin port (admin.listen, by default "
                "%d).",
                nodes_address(client->nodes.urls[client->at]),
                outcome == ATTEMPT_KAFKA_PORT ? "Kafka clients" : "workers", CLIENT_PORT);
            return CTL_USAGE;
        case ATTEMPT_LOST:
            ctl_error("%s\nOutcome unknown: check whether the change was applied before retrying.",
                      client->message);
            return CTL_UNKNOWN;
        default:
            print_timeout(client);
            return CTL_UNREACHABLE;
    }
}
