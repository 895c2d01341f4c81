/* rosterctl gateway move. The server moves one group per request, so several groups are moved in
 * parallel. */
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/core/limits.h"
#include "server/ctl/cli/interrupt.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/cli/time_limit.h"
#include "server/ctl/client/parallel.h"

enum {
    MOVE_TIMEOUT_MS = 120000, /* above the default of gateway.move.timeout.ms */
    NAME_WIDTH_MAX = 60,      /* a longer name shifts only its own line */
};

static bool is_to_kafka(const struct ctl *ctl)
{
    return strcmp(ctl->gateway_move.to, "kafka") == 0;
}

/* Waits until the group has moved, or in a dry run has been checked. */
static enum ctl_status request_move(const struct ctl *ctl,
                                    struct client *client,
                                    const char *group,
                                    json_t **response)
{
    json_t *body = json_pack("{ss sb ss*}", "to", ctl->gateway_move.to, "dry_run", !ctl->executes,
                             "start_from", ctl->gateway_move.start_from);
    char *path = client_path("/v1/gateway/groups/", group, "/move");
    client_set_timeout(client, ctl->timeout_ms > 0 ? ctl->timeout_ms : MOVE_TIMEOUT_MS);
    enum ctl_status status = client_post_until_done(client, path, body, LIMIT_IMPORT_MS, response);
    free(path);
    json_decref(body);
    return status;
}

static enum ctl_status move_one(struct ctl *ctl, const char *group)
{
    json_t *response;
    enum ctl_status status = request_move(ctl, ctl->client, group, &response);
    if (status == CTL_OK && ctl->is_json) {
        /* Each command with --execute says "executed". */
        json_object_del(response, "dry_run");
        json_object_set_new(response, "executed", json_boolean(ctl->executes));
        ctl_print_json(response);
    } else if (status == CTL_OK) {
        const char *side = is_to_kafka(ctl) ? "Kafka" : "Roster";
        if (ctl->executes && ctl_is_true(response, "cancels")) {
            terminal_print("Group %s stays with %s.\n", group, side);
        } else if (ctl->executes) {
            terminal_print("Group %s is now coordinated by %s.\n", group, side);
        } else {
            terminal_print("Group %s can move to %s. Nothing was changed; add --execute.\n", group,
                           side);
        }
        const char *warning = json_string_value(json_object_get(response, "message"));
        if (warning != NULL) {
            ctl_error("%s", warning);
        }
    }
    json_decref(response);
    return status;
}

/* ---- Selecting groups ----
 *
 * A selection is a JSON object. Its keys are the names, and a value is true if the group is known
 * to be at its destination already. */

static bool has_arrived(const struct ctl *ctl, const json_t *row)
{
    /* A move that is in progress has to be awaited, or cancelled. */
    bool is_leaving =
        ctl_text_is(row, "route", "leaving_kafka") || ctl_text_is(row, "route", "leaving_roster");
    if (is_leaving || !ctl_text_is(row, "coordinator", ctl->gateway_move.to)) {
        return false;
    }
    /* gateway.groups makes Roster the coordinator before it has imported the offsets. */
    return is_to_kafka(ctl) || ctl_text_is(row, "stage", "imported");
}

static void select_listed(const struct ctl *ctl,
                          const json_t *response,
                          const char *prefix,
                          json_t *selection)
{
    const json_t *rows = json_object_get(response, "groups");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const char *name = ctl_text(row, "group");
        bool has_prefix = strncmp(name, prefix, strlen(prefix)) == 0;
        if (!has_prefix || ctl_text_is(row, "route", "share_or_streams")) {
            continue;
        }
        /* The part before a NUL may be the name of another group. */
        if (strlen(name) != json_string_length(json_object_get(row, "group"))) {
            ctl_error("skipping a group whose name has a NUL byte after '%s'", name);
            continue;
        }
        json_object_set_new(selection, name, json_boolean(has_arrived(ctl, row)));
    }
}

static enum ctl_status select_by_prefix(struct ctl *ctl, const char *prefix, json_t *selection)
{
    char *path = client_path("/v1/gateway/kafka-groups?prefix=", prefix, "");
    json_t *response;
    enum ctl_status status = client_request(ctl->client, "GET", path, NULL, &response);
    free(path);
    if (status != CTL_OK) {
        return status;
    }
    select_listed(ctl, response, prefix, selection);
    json_decref(response);

    /* Kafka does not know a group of Roster's until an offset has been mirrored. */
    status = client_pages(ctl->client, "/v1/gateway/groups", "groups", &response);
    select_listed(ctl, response, prefix, selection);
    json_decref(response);
    if (status == CTL_OK && json_object_size(selection) == 0) {
        ctl_error(
            "no matching group was found. Kafka lists only those that the gateway may describe; "
            "see rosterctl gateway check");
        return CTL_REJECTED;
    }
    return status;
}

static enum ctl_status select_named(int count, char **names, json_t *selection)
{
    for (int i = 0; i < count; i++) {
        if (json_object_set_new(selection, names[i], json_false()) != 0) {
            ctl_error("the name %s is not valid UTF-8; move that group on its own", names[i]);
            return CTL_USAGE;
        }
    }
    return CTL_OK;
}

/* ---- Moving several groups ---- */

enum result { MOVED, CANCELLED, CAN_MOVE, UNCHANGED, REJECTED, UNKNOWN, NOT_STARTED, RESULTS };
static const char *const RESULT_NAMES[RESULTS] = {
    "moved", "cancelled", "can_move", "unchanged", "rejected", "unknown", "not_started"};

struct move {
    const char *group;
    enum result result;
    json_t *message; /* the warning or the error; NULL: none */
};

struct batch {
    const struct ctl *ctl;
    struct move *moves; /* by name; each is changed only by the thread that takes it */
    size_t count;
    int name_width;

    pthread_mutex_t mutex; /* for the rest, and for standard output */
    size_t totals[RESULTS];
    /* CTL_OK until the cluster is found unreachable, or --bootstrap wrong. No move starts after
     * that, since each would only wait for its own timeout. */
    enum ctl_status failure;
};

/* An error may have several lines, but a group gets only one. */
static void print_detail(const char *detail)
{
    while (*detail != '\0') {
        size_t len = strcspn(detail, "\n");
        terminal_print(" %.*s", (int)len, detail);
        detail += len + strspn(detail + len, "\n");
    }
    terminal_print("\n");
}

/* Each line is written at once, so that an interrupted command has shown which groups have moved.
 */
static void print_line(const struct batch *batch,
                       const char *group,
                       const char *result,
                       const char *detail)
{
    if (batch->ctl->is_json) {
        return;
    }
    int name_width = terminal_print("%s", group);
    terminal_print("%*s  %-*s ", max(batch->name_width - name_width, 0), "",
                   (int)strlen(RESULT_NAMES[NOT_STARTED]), result);
    print_detail(detail == NULL ? "-" : detail);
    fflush(stdout);
}

static enum result result_of_success(const struct ctl *ctl, const json_t *response)
{
    if (!ctl->executes) {
        return CAN_MOVE;
    }
    return ctl_is_true(response, "cancels") ? CANCELLED : MOVED;
}

static enum ctl_status run_move(const struct ctl *ctl, struct client *client, struct move *move)
{
    json_t *response;
    enum ctl_status status = request_move(ctl, client, move->group, &response);
    if (status == CTL_OK) {
        move->result = result_of_success(ctl, response);
        move->message = json_incref(json_object_get(response, "message"));
    } else {
        move->message = ctl_errors_take();
    }
    if (status == CTL_REJECTED) {
        move->result = REJECTED;
    } else if (status == CTL_UNKNOWN) {
        move->result = UNKNOWN;
    }
    json_decref(response);
    return status;
}

static void take_move(void *ctx, struct client *client, size_t index)
{
    struct batch *batch = ctx;
    struct move *move = &batch->moves[index];
    pthread_mutex_lock(&batch->mutex);
    bool may_start = batch->failure == CTL_OK && !time_limit_has_passed();
    if (move->result == NOT_STARTED && may_start) {
        pthread_mutex_unlock(&batch->mutex);
        enum ctl_status status = run_move(batch->ctl, client, move);
        pthread_mutex_lock(&batch->mutex);
        if (move->result == NOT_STARTED) {
            batch->failure = status;
        }
    }
    batch->totals[move->result]++;
    print_line(batch, move->group, RESULT_NAMES[move->result], json_string_value(move->message));
    pthread_mutex_unlock(&batch->mutex);
}

static void print_json(const struct batch *batch)
{
    json_t *rows = json_array();
    for (size_t i = 0; i < batch->count; i++) {
        const struct move *move = &batch->moves[i];
        json_array_append_new(rows,
                              json_pack("{ss ss sO?}", "group", move->group, "result",
                                        RESULT_NAMES[move->result], "message", move->message));
    }
    json_t *json = json_pack("{ss sb so}", "to", batch->ctl->gateway_move.to, "executed",
                             batch->ctl->executes, "groups", rows);
    ctl_print_json(json);
    json_decref(json);
}

static void print_totals(const struct batch *batch)
{
    terminal_print("\nGroups: ");
    const char *separator = "";
    for (enum result result = 0; result < RESULTS; result++) {
        if (batch->totals[result] > 0) {
            terminal_print("%s%zu %s", separator, batch->totals[result], RESULT_NAMES[result]);
            separator = ", ";
        }
    }
    terminal_print("%s\n", batch->ctl->executes ? "." : ". Nothing was changed; add --execute.");
    fflush(stdout); /* an error comes last */
}

/* An incomplete run outranks a rejection, since a script has to repeat it. */
static enum ctl_status report_status(const struct batch *batch)
{
    size_t incomplete = batch->totals[UNKNOWN] + batch->totals[NOT_STARTED];
    if (incomplete > 0) {
        ctl_error("no result for %zu of %zu group%s; run the command again", incomplete,
                  batch->count, terminal_plural(batch->count));
        if (batch->totals[UNKNOWN] + batch->totals[MOVED] + batch->totals[CANCELLED] > 0) {
            return CTL_UNKNOWN;
        }
        return batch->failure == CTL_USAGE ? CTL_USAGE : CTL_UNREACHABLE;
    }
    if (batch->totals[REJECTED] > 0) {
        ctl_error("%zu of %zu group%s cannot move", batch->totals[REJECTED], batch->count,
                  terminal_plural(batch->count));
        return CTL_REJECTED;
    }
    return CTL_OK;
}

static int compare_names(const void *left, const void *right)
{
    const struct move *a = left;
    const struct move *b = right;
    return strcmp(a->group, b->group);
}

static enum ctl_status move_selected(const struct ctl *ctl, json_t *selection)
{
    struct batch batch = {.ctl = ctl, .mutex = PTHREAD_MUTEX_INITIALIZER};
    batch.moves = memory_new(json_object_size(selection) * sizeof *batch.moves);
    size_t longest = strlen("GROUP");
    for (void *at = json_object_iter(selection); at != NULL;
         at = json_object_iter_next(selection, at)) {
        struct move *move = &batch.moves[batch.count++];
        move->group = json_object_iter_key(at);
        move->result = json_is_true(json_object_iter_value(at)) ? UNCHANGED : NOT_STARTED;
        longest = max(longest, strlen(move->group));
    }
    batch.name_width = (int)min(longest, (size_t)NAME_WIDTH_MAX);
    qsort(batch.moves, batch.count, sizeof *batch.moves, compare_names);

    print_line(&batch, "GROUP", "RESULT", "DETAIL");
    parallel_run(ctl->client,
                 (struct parallel_jobs){batch.count, LIMIT_CONCURRENT_MOVES, take_move, &batch});
    if (ctl->is_json) {
        print_json(&batch);
    } else {
        print_totals(&batch);
    }
    enum ctl_status status = report_status(&batch);

    for (size_t i = 0; i < batch.count; i++) {
        json_decref(batch.moves[i].message);
    }
    free(batch.moves);
    return status;
}

/* ---- The command ---- */

static bool is_side(const char *text)
{
    return strcmp(text, "kafka") == 0 || strcmp(text, "roster") == 0;
}

static bool is_start(const char *text)
{
    return strcmp(text, "earliest") == 0 || strcmp(text, "latest") == 0;
}

static bool check_usage(const struct ctl *ctl, int names_count)
{
    if (ctl->gateway_move.to == NULL || !is_side(ctl->gateway_move.to)) {
        ctl_error("gateway move requires --to roster or --to kafka");
        return false;
    }
    if (ctl->gateway_move.start_from != NULL && !is_start(ctl->gateway_move.start_from)) {
        ctl_error("--start-from must be earliest or latest");
        return false;
    }
    if (!ctl_is_exactly_one(names_count > 0, ctl->gateway_move.prefix != NULL,
                            ctl->gateway_move.is_all)) {
        ctl_error("gateway move requires exactly one of: names of groups, --prefix, --all");
        return false;
    }

    /* An unset variable in a script must not move every group. */
    if (ctl->gateway_move.prefix != NULL && ctl->gateway_move.prefix[0] == '\0') {
        ctl_error("--prefix is empty; use --all to move every group");
        return false;
    }
    return true;
}

enum ctl_status gateway_move(struct ctl *ctl, int argc, char **argv)
{
    if (!check_usage(ctl, argc)) {
        return CTL_USAGE;
    }
    if (ctl->executes && isatty(STDERR_FILENO)) {
        terminal_print_to(
            stderr,
            "Waiting. Ctrl-C does not cancel a move that has begun; the opposite move does.\n");
    }
    interrupt_set_advice("a move that has begun continues; repeat the command to complete it");
    if (argc == 1) {
        return move_one(ctl, argv[0]);
    }

    json_t *selection = json_object();
    enum ctl_status status;
    if (argc > 0) {
        status = select_named(argc, argv, selection);
    } else {
        status = select_by_prefix(ctl, ctl->gateway_move.is_all ? "" : ctl->gateway_move.prefix,
                                  selection);
    }
    if (status == CTL_OK) {
        status = move_selected(ctl, selection);
    }
    json_decref(selection);
    return status;
}
