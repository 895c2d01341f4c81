#include "server/ctl/work/options.h"

#include <errno.h>
#include <getopt.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/core/state/topic/label_list.h"
#include "server/ctl/cli/duration.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/client/credentials.h"

enum {
    STOP_TIMEOUT_MS = 10000,
    ALL_SHARDS_SHUTDOWN_MS = 60000,
    RESTART_BACKOFF_MAX_MS = 10000,
    COMMIT_INTERVAL_MS = 200,
    SESSION_MS = 10000,
    PREPARE_MS = 60000,
    CHECK_INTERVAL_MS = 5000,
    CHECK_TIMEOUT_MS = 5000,
    CHECK_START_TIMEOUT_MS = 300000,
    DAY_MS = 86400000,
    RUN_TIMEOUT_MS = DAY_MS,
};

/* The parsers read getopt's [optarg]. They return an error message, or NULL on success. */

static const char *parse_capacity(int64_t *out)
{
    char *end;
    errno = 0;
    *out = strtoll(optarg, &end, 10);
    bool is_number = errno == 0 && end != optarg && *end == '\0';
    bool is_in_range = *out >= 0 && *out <= INT32_MAX;
    if (!is_number || !is_in_range) {
        return "must be a non-negative 32-bit integer";
    }
    return NULL;
}

static const char *parse_text(const char **out)
{
    json_t *text = json_string(optarg);
    bool is_valid = json_string_length(text) > 0;
    json_decref(text);
    *out = optarg;
    return is_valid ? NULL : "must be a non-empty UTF-8 string";
}

static bool is(const char *word)
{
    return strcmp(optarg, word) == 0;
}

static const struct option table[] = {
#define WORK_OPTION(key, name, value, help) \
    {name, sizeof value > 1 ? required_argument : no_argument, NULL, OPTIONS_KEY_##key},
#define CREDENTIAL(name, value, help) {name, required_argument, NULL, OPTIONS_KEY_CREDENTIAL},
#include "server/ctl/client/credentials.def"
#include "server/ctl/work/options.def"
    {"help", no_argument, NULL, 'h'},
    {NULL, 0, NULL, 0},
};

static const char *parse_log_format(struct options *options)
{
    options->logs_json = is("json");
    return is("text") || is("json") ? NULL : "must be text or json";
}

static const char *parse_missed(struct options *options)
{
    if (is("latest")) {
        options->missed = CRON_MISSED_LATEST;
    } else if (is("all")) {
        options->missed = CRON_MISSED_ALL;
    } else if (is("none")) {
        options->missed = CRON_MISSED_NONE;
    } else {
        return "must be latest, all or none";
    }
    return NULL;
}

static const char *parse_topic(struct options *options)
{
    if (options->topics_count == OPTIONS_TOPICS_MAX) {
        return "at most 256 topics are allowed";
    }
    return parse_text(&options->topics[options->topics_count++]);
}

static const char *parse_label(struct options *options)
{
    struct span label = span_from_cstr(optarg);
    if (!label_is_legal(label)) {
        return "must be " LABEL_FORM;
    }
    if (label_is_rack(label)) {
        return "this label comes from --rack; use that instead";
    }
    size_t list_bytes = label.len;
    for (size_t i = 0; i < options->labels_count; i++) {
        list_bytes += strlen(options->labels[i]) + 1;
    }
    if (options->labels_count == OPTIONS_LABELS_MAX || list_bytes > LIMIT_LABEL_LIST_BYTES) {
        return "a worker can have at most 64 labels, of 1024 bytes in all";
    }
    return parse_text(&options->labels[options->labels_count++]);
}

static const char *parse_single(struct options *options)
{
    if (strlen(optarg) > OPTIONS_SINGLE_BYTES_MAX) {
        return "must be at most 242 bytes";
    }
    return parse_text(&options->single);
}

static const char *parse_kill_mode(struct options *options)
{
    options->kill_mode = is("mixed") ? SHIM_KILL_MIXED : SHIM_KILL_CONTROL_GROUP;
    return is("control-group") || is("mixed") ? NULL : "must be control-group or mixed";
}

static const char *parse_cron(struct options *options)
{
    options->schedule = optarg;
    return cron_parse(&options->cron, optarg);
}

static const char *parse_interrupted(struct options *options)
{
    options->repeats_interrupted = is("repeat");
    return is("skip") || is("repeat") ? NULL : "must be skip or repeat";
}

static const char *parse_start_from(struct options *options)
{
    options->start_from = optarg;
    return is("earliest") || is("latest") ? NULL : "must be earliest or latest";
}

static void set_flag(struct options *options, int option)
{
    switch (option) {
        case OPTIONS_KEY_ALL_SHARDS:
            options->has_all_shards = true;
            break;
        case OPTIONS_KEY_WARM_UP:
            options->warms_up = true;
            break;
        case OPTIONS_KEY_FORWARD_SIGHUP:
            options->forwards_sighup = true;
            break;
        case OPTIONS_KEY_RESTART_STALLED:
            options->restarts_stalled = true;
            break;
        case OPTIONS_KEY_NO_PREFIX:
            options->omits_prefix = true;
            break;
        case OPTIONS_KEY_QUIET:
        default:
            options->is_quiet = true;
    }
}

static const char *parse_option(struct options *options, int option)
{
    switch (option) {
        case OPTIONS_KEY_BOOTSTRAP:
            options->bootstrap = optarg;
            return NULL;
        case OPTIONS_KEY_GROUP:
            return parse_text(&options->group);
        case OPTIONS_KEY_TOPIC:
            return parse_topic(options);
        case OPTIONS_KEY_SINGLE:
            return parse_single(options);
        case OPTIONS_KEY_CRON:
            return parse_cron(options);
        case OPTIONS_KEY_MISSED:
            return parse_missed(options);
        case OPTIONS_KEY_INTERRUPTED:
            return parse_interrupted(options);
        case OPTIONS_KEY_ADDRESS:
            return parse_text(&options->address);
        case OPTIONS_KEY_NAME:
            return parse_text(&options->name);
        case OPTIONS_KEY_RESTART_TIMEOUT:
            return duration_parse(optarg, 0, DAY_MS, &options->restart_timeout_ms);
        case OPTIONS_KEY_CAPACITY:
            return parse_capacity(&options->capacity);
        case OPTIONS_KEY_DRAIN_TIMEOUT:
            return duration_parse(optarg, 0, DAY_MS, &options->drain_timeout_ms);
        case OPTIONS_KEY_PREPARE:
            return parse_text(&options->prepare);
        case OPTIONS_KEY_DISCARD:
            return parse_text(&options->discard);
        case OPTIONS_KEY_PREPARE_TIMEOUT:
            return duration_parse(optarg, 1, DAY_MS, &options->prepare_timeout_ms);
        case OPTIONS_KEY_CHECK:
            return parse_text(&options->check);
        case OPTIONS_KEY_RACK:
            return parse_text(&options->rack);
        case OPTIONS_KEY_LABEL:
            return parse_label(options);
        case OPTIONS_KEY_START_FROM:
            return parse_start_from(options);
        case OPTIONS_KEY_STOP_TIMEOUT:
            options->has_stop_timeout = true;
            return duration_parse(optarg, 0, DAY_MS, &options->stop_timeout_ms);
        case OPTIONS_KEY_CHECK_INTERVAL:
            return duration_parse(optarg, 1, DAY_MS, &options->check_interval_ms);
        case OPTIONS_KEY_CHECK_TIMEOUT:
            return duration_parse(optarg, 1, DAY_MS, &options->check_timeout_ms);
        case OPTIONS_KEY_CHECK_START_TIMEOUT:
            return duration_parse(optarg, 1, DAY_MS, &options->check_start_timeout_ms);
        case OPTIONS_KEY_KILL_MODE:
            return parse_kill_mode(options);
        case OPTIONS_KEY_RESTART_BACKOFF_MAX:
            return duration_parse(optarg, 1, DAY_MS, &options->restart_backoff_max_ms);
        case OPTIONS_KEY_COMMIT_INTERVAL:
            return duration_parse(optarg, 0, DAY_MS, &options->commit_interval_ms);
        case OPTIONS_KEY_SESSION_TIMEOUT:
            return duration_parse(optarg, 1, DAY_MS, &options->session_timeout_ms);
        case OPTIONS_KEY_RUN_TIMEOUT:
            return duration_parse(optarg, 1, DAY_MS, &options->run_timeout_ms);
        case OPTIONS_KEY_METRICS_ADDRESS:
            return endpoint_parse(span_from_cstr(optarg), &options->metrics_address);
        case OPTIONS_KEY_LOG_FORMAT:
            return parse_log_format(options);
        default:
            set_flag(options, option);
            return NULL;
    }
}

static const char *complete_all_shards(struct options *options)
{
    if (!options->has_all_shards) {
        return options->warms_up ? "--warm-up requires --all-shards; otherwise use --prepare"
                                 : NULL;
    }
    if (options->schedule != NULL) {
        return "--all-shards cannot be combined with --cron";
    }
    if (options->prepare != NULL || options->discard != NULL) {
        return "--all-shards cannot be combined with --prepare or --discard; use --warm-up";
    }
    if (options->restarts_stalled && !options->has_stop_timeout) {
        return "with --all-shards, --restart-stalled requires --stop-timeout, since only a kill of "
               "the process ends work that hangs";
    }
    if (!options->has_stop_timeout) {
        options->stop_timeout_ms = ALL_SHARDS_SHUTDOWN_MS;
    }
    return NULL;
}

static const char *complete_check(struct options *options)
{
    if (options->check == NULL) {
        bool has_time = options->check_interval_ms > 0 || options->check_timeout_ms > 0 ||
                        options->check_start_timeout_ms > 0;
        return has_time
                   ? "--check-interval, --check-timeout and --check-start-timeout require --check"
                   : NULL;
    }
    if (options->schedule != NULL) {
        return "--check cannot be combined with --cron; use --run-timeout";
    }
    if (options->single == NULL && !options->has_all_shards) {
        return "--check requires --single or --all-shards; for a command for each shard, use "
               "--restart-stalled";
    }
    if (options->check_interval_ms == 0) {
        options->check_interval_ms = CHECK_INTERVAL_MS;
    }
    if (options->check_timeout_ms == 0) {
        options->check_timeout_ms = CHECK_TIMEOUT_MS;
    }
    if (options->check_start_timeout_ms == 0) {
        options->check_start_timeout_ms = CHECK_START_TIMEOUT_MS;
    }
    options->check_stop_timeout_ms =
        options->has_stop_timeout ? options->stop_timeout_ms : STOP_TIMEOUT_MS;
    return NULL;
}

/* Checks the options against each other, and sets the defaults that depend on another option. */
static const char *complete(struct options *options)
{
    if (options->single != NULL) {
        if (options->group != NULL || options->topics_count > 0) {
            return "--single cannot be combined with --group or --topic";
        }
        snprintf(options->single_topic, sizeof options->single_topic, "single.%s", options->single);
        options->group = options->single;
        options->topics[options->topics_count++] = options->single_topic;
    }
    if (options->group == NULL || options->topics_count == 0) {
        return "--group and --topic are required, or --single";
    }
    if (options->restart_timeout_ms > 0 && options->name == NULL) {
        return "--restart-timeout requires --name";
    }
    const char *error = complete_all_shards(options);
    if (error == NULL) {
        error = complete_check(options);
    }
    if (error != NULL) {
        return error;
    }
    if (!options_has_warm_up(options) && options->prepare_timeout_ms > 0) {
        return "--prepare-timeout requires --prepare or --warm-up";
    }
    if (options->prepare == NULL && options->discard != NULL) {
        return "--discard requires --prepare";
    }
    if (options_has_warm_up(options) && options->prepare_timeout_ms == 0) {
        options->prepare_timeout_ms = PREPARE_MS;
    }

    bool has_cron_option = options->missed != CRON_MISSED_LATEST || options->repeats_interrupted ||
                           options->run_timeout_ms > 0;
    if (options->schedule == NULL && has_cron_option) {
        return "--missed, --interrupted and --run-timeout require --cron";
    }
    if (options->schedule != NULL && options->restarts_stalled) {
        return "--restart-stalled cannot be combined with --cron; use --run-timeout";
    }
    if (options->schedule != NULL && options->run_timeout_ms == 0) {
        options->run_timeout_ms = RUN_TIMEOUT_MS;
    }
    if (options->argv[0] == NULL) {
        return "no command specified";
    }
    return credentials_check();
}

static enum options_result invalid_option(const char *option, const char *value, const char *error)
{
    terminal_print_to(stderr, "rosterctl work: invalid value '%s' for --%s: %s\n", value, option,
                      error);
    return OPTIONS_INVALID;
}

enum options_result options_parse(struct options *options, int argc, char **argv)
{
    const char *nodes = getenv("ROSTER_WORKERS");
    const char *error;
    *options = (struct options){
        .bootstrap = nodes != NULL ? nodes : "localhost",
        .capacity = 1,
        .stop_timeout_ms = STOP_TIMEOUT_MS,
        .restart_backoff_max_ms = RESTART_BACKOFF_MAX_MS,
        .commit_interval_ms = COMMIT_INTERVAL_MS,
        .session_timeout_ms = SESSION_MS,
    };
    optind = 0; /* getopt_long() may have read the words before these */
    int option;
    int row = 0;
    int at = 1; /* the argument that is being read */
    /* With "+" it stops at the user's command, whose options are not ours. With ":" it prints no
     * errors, which it would not escape. */
    while ((option = getopt_long(argc, argv, "+:hb:", table, &row)) != -1) {
        if (option == 'h') {
            return OPTIONS_HELP;
        }
        if (option == '?') {
            terminal_print_to(
                stderr, "rosterctl work: unknown option %s; --help lists the options\n", argv[at]);
            return OPTIONS_INVALID;
        }
        if (option == ':') {
            terminal_print_to(stderr, "rosterctl work: %s requires a value\n", argv[at]);
            return OPTIONS_INVALID;
        }
        at = optind;
        if (option == OPTIONS_KEY_CREDENTIAL) {
            credentials_set_option(table[row].name, optarg);
            continue;
        }
        error = parse_option(options, option == 'b' ? OPTIONS_KEY_BOOTSTRAP : option);
        if (error != NULL) {
            return invalid_option(table[row].name, optarg, error);
        }
    }
    options->argv = argv + optind;

    /* This follows all options, because the credentials decide between http and https. */
    error = nodes_parse(&options->nodes, options->bootstrap, OPTIONS_PORT);
    if (error != NULL) {
        return invalid_option("bootstrap", options->bootstrap, error);
    }
    error = complete(options);
    if (error != NULL) {
        terminal_print_to(stderr, "rosterctl work: %s\n", error);
        return OPTIONS_INVALID;
    }
    return OPTIONS_RUN;
}
