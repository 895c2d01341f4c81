#include "server/ctl/work/options.h"

#include <errno.h>
#include <getopt.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/ctl/cli/duration.h"
#include "server/ctl/client/credentials.h"

enum {
    STOP_TIMEOUT_MS = 10000,
    RESTART_PAUSE_MAX_MS = 10000,
    COMMIT_INTERVAL_MS = 200,
    SESSION_MS = 10000,
    PREPARE_MS = 60000,
    DAY_MS = 86400000,
    RUN_TIMEOUT_MS = DAY_MS,
};

/* The parsers return an error message, or NULL on success. */

static const char *parse_capacity(int64_t *out)
{
    char *end;
    errno = 0;
    *out = strtoll(optarg, &end, 10);
    bool is_valid = errno == 0 && end != optarg && *end == '\0' && *out >= 0 && *out <= INT32_MAX;
    return is_valid ? NULL : "must be a non-negative 32-bit integer";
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

enum { CREDENTIALS_OPTION = 0x1000 };

static const struct option table[] = {
#define WORK_OPTION(key, name, value, help) \
    {name, sizeof value > 1 ? required_argument : no_argument, NULL, key},
#define CREDENTIAL(name, value, help) {name, required_argument, NULL, CREDENTIALS_OPTION},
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
    options->missed = is("all")    ? CRON_MISSED_ALL
                      : is("none") ? CRON_MISSED_NONE
                                   : CRON_MISSED_LATEST;
    return is("latest") || is("all") || is("none") ? NULL : "must be latest, all or none";
}

static const char *parse_kill_mode(struct options *options)
{
    options->kill_mode = is("mixed") ? SHIM_KILL_MIXED : SHIM_KILL_CONTROL_GROUP;
    return is("control-group") || is("mixed") ? NULL : "must be control-group or mixed";
}

static const char *parse_option(struct options *options, int option)
{
    switch (option) {
        case 'b':
            options->bootstrap = optarg;
            return NULL;
        case 'g':
            return parse_text(&options->group);
        case 't':
            return options->topics_count == OPTIONS_TOPICS_MAX
                       ? "at most 256 topics are allowed"
                       : parse_text(&options->topics[options->topics_count++]);
        case '1':
            return strlen(optarg) > OPTIONS_SINGLE_BYTES_MAX ? "must be at most 242 bytes"
                                                             : parse_text(&options->single);
        case 'C':
            options->schedule = optarg;
            return cron_parse(&options->cron, optarg);
        case 'm':
            return parse_missed(options);
        case 'I':
            options->repeats_interrupted = is("repeat");
            return is("skip") || is("repeat") ? NULL : "must be skip or repeat";
        case 'a':
            return parse_text(&options->address);
        case 'n':
            return parse_text(&options->name);
        case 'B':
            return duration_parse(optarg, 0, DAY_MS, &options->back_ms);
        case 'w':
            return parse_capacity(&options->capacity);
        case 'd':
            return duration_parse(optarg, 0, DAY_MS, &options->drain_ms);
        case 'u':
            return parse_text(&options->prepare);
        case 'U':
            return duration_parse(optarg, 1, DAY_MS, &options->prepare_ms);
        case 'r':
            return parse_text(&options->rack);
        case 's':
            options->start = optarg;
            return is("earliest") || is("latest") ? NULL : "must be earliest or latest";
        case 'T':
            return duration_parse(optarg, 0, DAY_MS, &options->stop_timeout_ms);
        case 'k':
            return parse_kill_mode(options);
        case 'p':
            return duration_parse(optarg, 1, DAY_MS, &options->restart_pause_max_ms);
        case 'c':
            return duration_parse(optarg, 0, DAY_MS, &options->commit_interval_ms);
        case 'S':
            return duration_parse(optarg, 1, DAY_MS, &options->session_ms);
        case 'R':
            return duration_parse(optarg, 1, DAY_MS, &options->run_timeout_ms);
        case 'M':
            return endpoint_parse(span_from_cstr(optarg), &options->metrics_address);
        case 'x':
            options->restarts_stalled = true;
            return NULL;
        case 'J':
            return parse_log_format(options);
        case 'P':
            options->omits_prefix = true;
            return NULL;
        default:
            options->is_quiet = true;
            return NULL;
    }
}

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
    if (options->back_ms > 0 && options->name == NULL) {
        return "--back requires --name";
    }
    if (options->prepare == NULL && options->prepare_ms > 0) {
        return "--prepare-timeout requires --prepare";
    }
    if (options->prepare != NULL && options->prepare_ms == 0) {
        options->prepare_ms = PREPARE_MS;
    }
    if (options->schedule == NULL &&
        (options->missed != CRON_MISSED_LATEST || options->repeats_interrupted ||
         options->run_timeout_ms > 0)) {
        return "--missed, --interrupted and --run-timeout require --cron";
    }
    if (options->schedule != NULL && options->restarts_stalled) {
        return "--restart-stalled cannot be combined with --cron; use --run-timeout";
    }
    if (options->schedule != NULL && options->run_timeout_ms == 0) {
        options->run_timeout_ms = RUN_TIMEOUT_MS;
    }
    return options->argv[0] == NULL ? "no command specified" : credentials_check();
}

static enum options_result invalid_option(const char *option, const char *value, const char *error)
{
    fprintf(stderr, "rosterctl work: invalid value '%s' for --%s: %s\n", value, option, error);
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
        .restart_pause_max_ms = RESTART_PAUSE_MAX_MS,
        .commit_interval_ms = COMMIT_INTERVAL_MS,
        .session_ms = SESSION_MS,
    };
    optind = 0; /* getopt_long() may have read the words before these */
    for (int option, row = 0; (option = getopt_long(argc, argv, "+hb:", table, &row)) != -1;) {
        if (option == 'h' || option == '?') {
            return option == 'h' ? OPTIONS_HELP
                                 : OPTIONS_INVALID; /* getopt_long() has printed the error */
        }
        if (option == CREDENTIALS_OPTION) {
            credentials_set_option(table[row].name, optarg);
        } else if ((error = parse_option(options, option)) != NULL) {
            return invalid_option(table[row].name, optarg, error);
        }
    }
    options->argv = argv + optind;
    if ((error = nodes_parse(&options->nodes, options->bootstrap, OPTIONS_PORT)) != NULL) {
        return invalid_option("bootstrap", options->bootstrap, error);
    }
    if ((error = complete(options)) != NULL) {
        fprintf(stderr, "rosterctl work: %s\n", error);
    }
    return error == NULL ? OPTIONS_RUN : OPTIONS_INVALID;
}
