/* The command line of `rosterctl work`. */
#ifndef CTL_WORK_OPTIONS_H
#define CTL_WORK_OPTIONS_H

#include <stddef.h>
#include <stdint.h>

#include "server/config/endpoint.h"
#include "server/ctl/client/nodes.h"
#include "server/ctl/work/cron.h"
#include "server/ctl/work/shim.h"

enum { OPTIONS_PORT = 9095, OPTIONS_TOPICS_MAX = 256, OPTIONS_SINGLE_BYTES_MAX = 242 };
enum { OPTIONS_LABELS_MAX = 64 };

/* What getopt_long() returns for each long option. The values are above those of letters. */
enum options_key {
    OPTIONS_KEY_CREDENTIAL = 256,
#define WORK_OPTION(key, name, value, help) OPTIONS_KEY_##key,
#include "server/ctl/work/options.def"
#undef WORK_OPTION
};

/* Strings are NULL if the option is absent. */
struct options {
    const char *bootstrap;
    struct nodes nodes;
    const char *topics[OPTIONS_TOPICS_MAX];
    size_t topics_count;
    const char *group;
    const char *single; /* the group and the topic are named after it */
    char single_topic[sizeof "single." + OPTIONS_SINGLE_BYTES_MAX];
    const char *name;
    const char *address;
    const char *rack;
    const char *labels[OPTIONS_LABELS_MAX];
    size_t labels_count;
    const char *start_from;
    bool has_all_shards;             /* one process works on all shards */
    bool warms_up;                   /* that process gets prepare and discard events */
    char **argv;                     /* the command; ends with NULL */
    struct endpoint metrics_address; /* port 0: none */
    int64_t capacity;
    int64_t restart_timeout_ms;
    int64_t drain_timeout_ms;
    const char *prepare;        /* a shell command */
    const char *discard;        /* likewise */
    int64_t prepare_timeout_ms; /* 0 without --prepare and --warm-up */
    const char *check;          /* a shell command; without it, the next four are 0 */
    int64_t check_interval_ms;
    int64_t check_timeout_ms;
    int64_t check_start_timeout_ms;
    int64_t check_stop_timeout_ms; /* for the process of --all-shards */
    int64_t stop_timeout_ms;
    bool has_stop_timeout; /* it is not the default */
    int64_t restart_backoff_max_ms;
    int64_t commit_interval_ms;
    int64_t session_timeout_ms;
    enum shim_kill_mode kill_mode;
    bool forwards_sighup;
    bool restarts_stalled;
    bool omits_prefix;
    bool logs_json;
    bool is_quiet; /* log only warnings and errors */

    const char *schedule; /* the text of [cron] */
    struct cron cron;
    enum cron_missed missed;
    int64_t run_timeout_ms; /* 0 without --cron */
    bool repeats_interrupted;
};

static inline bool options_has_warm_up(const struct options *options)
{
    return options->prepare != NULL || options->warms_up;
}

/* Whether [stop_timeout_ms] holds for every stop, and not only for the shutdown. By default, one
 * slow shard must not end a process that has thousands. */
static inline bool options_has_handover_limit(const struct options *options)
{
    return !options->has_all_shards || options->has_stop_timeout;
}

enum options_result { OPTIONS_RUN, OPTIONS_HELP, OPTIONS_INVALID };

/* Borrows from [argv]. Prints the error to stderr before it returns OPTIONS_INVALID. */
enum options_result options_parse(struct options *options, int argc, char **argv);

#endif
