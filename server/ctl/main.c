/* rosterctl: reads the command line and runs one command. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include "rpc/base/arena.h"
#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/ctl/cli/completion.h"
#include "server/ctl/cli/duration.h"
#include "server/ctl/cli/help.h"
#include "server/ctl/cli/interrupt.h"
#include "server/ctl/cli/line.h"
#include "server/ctl/cli/suggestion.h"
#include "server/ctl/cli/table.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/cli/time_limit.h"
#include "server/ctl/client/client.h"
#include "server/ctl/client/credentials.h"
#include "server/ctl/ctl.h"
#include "server/ctl/work/entrypoint.h"
#include "server/ctl/work/watchdog.h"
#include "server/ctl/work/work.h"

enum { TIMEOUT_MS_MIN = 1000, TIMEOUT_MS_MAX = 3600 * 1000, WATCH_INTERVAL_MS = 2000 };

bool ctl_parse_number(const char *text, int64_t max, int64_t *out)
{
    char *end;
    errno = 0;
    long long value = strtoll(text, &end, 10);
    *out = value;
    bool is_number = end != text && *end == '\0';
    if (!is_number || errno != 0) {
        return false;
    }
    return value >= 1 && value <= max;
}

bool ctl_check_option(const char *name, const char *value, const char *error)
{
    if (error != NULL) {
        ctl_error("invalid value '%s' for --%s: %s", value, name, error);
    }
    return error == NULL;
}

char *ctl_split_shard(const char *text, const char **name)
{
    const char *slash = strchr(text, '/');
    bool has_topic = slash != NULL && slash != text;
    if (!has_topic || slash[1] == '\0') {
        ctl_error("a shard must be TOPIC/NAME or TOPIC/NUMBER, not %s", text);
        return NULL;
    }
    char *topic = strndup(text, (size_t)(slash - text));
    ensure(topic != NULL);
    *name = slash + 1;
    return topic;
}

/* The functions that return a bool report an error before they return false. */

static bool take_output(struct ctl *ctl, const char *format)
{
    if (format == NULL || strcmp(format, "table") == 0) {
        return true;
    }
    if (strcmp(format, "wide") == 0) {
        table_set_wide();
        return true;
    }
    if (strcmp(format, "json") == 0) {
        ctl->is_json = true;
        ctl_errors_as_json();
        return true;
    }
    ctl_error("--output must be table, wide or json, not %s", format);
    return false;
}

static bool take_global_options(struct ctl *ctl, const struct line *line)
{
    /* The format comes first, because it applies to the errors below too. */
    if (!take_output(ctl, line_value(line, "output"))) {
        return false;
    }
    if (line->unknown != NULL) {
        ctl_error("unknown option %s; --help lists a command's options", line->unknown);
        return false;
    }
    if (line->has_too_many_options) {
        ctl_error("a command takes at most %d options", LINE_OPTIONS_MAX);
        return false;
    }
    if (line->unfinished != NULL) {
        ctl_error("--%s requires a value", line->unfinished);
        return false;
    }

    const char *timeout = line_value(line, "timeout");
    if (timeout == NULL) {
        return true;
    }
    const char *error = duration_parse(timeout, TIMEOUT_MS_MIN, TIMEOUT_MS_MAX, &ctl->timeout_ms);
    return ctl_check_option("timeout", timeout, error);
}

/* A repeated option adds to its list. [arena] gets the joined text. */
static bool take_value(const struct command_option *option,
                       const char *value,
                       const char **field,
                       struct arena *arena)
{
    if (*field == NULL) {
        *field = value;
        return true;
    }
    bool is_list = strstr(option->value, ",...") != NULL;
    if (!is_list) {
        ctl_error("--%s was specified more than once, but takes only one value", option->name);
        return false;
    }
    size_t size = strlen(*field) + strlen(value) + sizeof ",";
    char *joined = arena_alloc(arena, size);
    snprintf(joined, size, "%s,%s", *field, value);
    *field = joined;
    return true;
}

static bool take_own_options(struct ctl *ctl, const struct line *line, struct arena *arena)
{
    for (int i = 0; i < line->options_count; i++) {
        const char *name = line->options[i].name;
        const struct command_option *option = commands_find_option(line->command, name);
        if (option == NULL) {
            ctl_error("%s has no option --%s; --help lists its options", line->command->words,
                      name);
            return false;
        }
        if (option->field == 0) {
            continue; /* a global option */
        }
        void *field = (char *)ctl + option->field;
        bool is_flag = option->value[0] == '\0';
        if (is_flag) {
            *(bool *)field = true;
        } else if (!take_value(option, line->options[i].value, field, arena)) {
            return false;
        }
    }
    return true;
}

/* In `shard create t acme --require gpu eu`, which is also what a shell makes of {gpu,eu}, the
 * second label would become a shard. Call this when [line] has only the operands. */
static bool check_stray_labels(const struct line *line)
{
    int first = line->argc; /* of the operands that follow the option */
    for (int i = line->options_count; i-- > 0;) {
        first -= line->options[i].words_after;
        bool is_followed =
            strcmp(line->options[i].name, "require") == 0 && line->options[i].words_after > 0;
        bool follows_shard = first > 1;
        if (is_followed && follows_shard) {
            ctl_error(
                "'%s' may be a label or a shard; join labels with commas, and keep the "
                "shards' names together",
                line->argv[first]);
            return false;
        }
    }
    return true;
}

/* Leaves only the operands in [line]. */
static bool take_command(struct line *line)
{
    const struct command *command = line->command;
    if (line->argc == 0) {
        ctl_error("no command specified; rosterctl help lists all commands");
        return false;
    }
    if (command == NULL) {
        suggestion_report(line->argv[0], line->argc > 1 ? line->argv[1] : "");
        return false;
    }
    if (command->run == NULL) {
        ctl_error("the options of %s must follow the command name", command->words);
        return false;
    }
    line->argc -= commands_count_words(command);
    line->argv += commands_count_words(command);
    if (!commands_split_shards(command, &line->argc, &line->argv)) {
        return false;
    }
    if (line->argc < command->min || line->argc > command->max) {
        ctl_error("usage: rosterctl %s%s%s\nFor example: rosterctl %s %s", command->words,
                  command->max > 0 ? " " : "", command->operands, command->words, command->example);
        return false;
    }
    return true;
}

static bool open_client(struct ctl *ctl, const struct line *line)
{
    const char *nodes = line_apply_connection(line);
    const char *problem = credentials_check();
    if (problem != NULL) {
        ctl_error("%s", problem);
        return false;
    }
    ctl->client =
        client_new(nodes, ctl->timeout_ms > 0 ? ctl->timeout_ms : CLIENT_TIMEOUT_MS, &problem);
    if (ctl->client == NULL) {
        ctl_error("--bootstrap %s: %s", nodes, problem);
    }
    return ctl->client != NULL;
}

/* Ends the output of one run. Returns false, without an error, if it cannot be written. */
static bool end_output(void)
{
    terminal_print("\n");
    fflush(stdout);
    return ferror(stdout) == 0;
}

/* Continues after failures of the cluster, since that is when people watch. --timeout ends the
 * watch, with the status of the last run. */
static enum ctl_status watch(struct ctl *ctl, const struct line *line)
{
    if (ctl->timeout_ms > CLIENT_TIMEOUT_MS) {
        client_set_timeout(ctl->client, CLIENT_TIMEOUT_MS); /* or one run could take all the time */
    }
    for (;;) {
        if (!ctl->is_json && isatty(STDOUT_FILENO)) {
            terminal_print("\033[H\033[J\n"); /* clears the screen */
        }
        enum ctl_status status = line->command->run(ctl, line->argc, line->argv);
        if (status == CTL_USAGE) {
            return status;
        }
        if (!end_output()) {
            return status;
        }
        ctl_errors_flush(status);
        client_reset_probes(ctl->client);
        int64_t left_ms = max(time_limit_left_ms(), 0);
        uv_sleep((unsigned)min(left_ms, WATCH_INTERVAL_MS));
        if (time_limit_has_passed()) {
            return status;
        }
    }
}

static enum ctl_status dispatch(struct ctl *ctl, struct line *line, struct arena *arena)
{
    if (!take_global_options(ctl, line)) {
        return CTL_USAGE;
    }
    interrupt_init(ctl->is_json);
    if (ctl->timeout_ms > 0) {
        time_limit_start(ctl->timeout_ms);
    }
    if (line_value(line, "help") != NULL) {
        return help_run(ctl, line->argc, line->argv);
    }
    if (line_value(line, "version") != NULL) {
        return help_version_run(ctl, 0, NULL);
    }
    if (!take_command(line)) {
        return CTL_USAGE;
    }
    if (!take_own_options(ctl, line, arena) || !check_stray_labels(line)) {
        return CTL_USAGE;
    }
    ctl_command *command = line->command->run;
    bool is_local = command == help_run || command == help_version_run || command == completion_run;
    if (!is_local) {
        if (!open_client(ctl, line)) {
            return CTL_USAGE;
        }
    }
    if (ctl->watches) {
        return watch(ctl, line);
    }
    return command(ctl, line->argc, line->argv);
}

/* Returns whether all output was written. Reports an error if not. */
static bool flush_output(void)
{
    if (fflush(stdout) != 0) {
        ctl_error("cannot write the output: %s", strerror(errno));
        return false;
    }
    /* An earlier write has failed, and its errno is lost. */
    if (ferror(stdout) != 0) {
        ctl_error("cannot write the output: check for a full disk or a closed pipe");
        return false;
    }
    return true;
}

static enum ctl_status run(int argc, char **argv)
{
    struct line line;
    struct ctl ctl = {.line = &line};
    line_parse(&line, argc, argv);
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    enum ctl_status status = dispatch(&ctl, &line, &arena);
    arena_close(&arena);
    bool has_changed = ctl.client != NULL && client_has_changed(ctl.client);
    client_free(ctl.client);

    /* CTL_UNREACHABLE would tell a script that nothing was changed. */
    if (status == CTL_UNREACHABLE && has_changed) {
        ctl_error("the command is incomplete, but some of its changes were applied");
        status = CTL_UNKNOWN;
    }

    if (!flush_output()) {
        if (has_changed) {
            ctl_error_continue("The change was applied.");
        }
        if (status == CTL_OK) {
            status = has_changed ? CTL_UNKNOWN : CTL_WRITE_FAILED;
        }
    }
    ctl_errors_flush(status);
    return status;
}

/* A failed allocation comes here too. */
static void on_failed_check(const char *condition, const char *file, int line, const char *func)
{
    (void)func;
    ensure_set_hook(NULL); /* printing allocates, and may fail too */
    terminal_print_to(stderr, "rosterctl: out of memory, or an internal error: %s at %s:%d\n",
                      condition, file, line);
}

int main(int argc, char **argv)
{
    /* Otherwise a failed allocation would silently leave an item out of an array or an object. */
    json_set_alloc_funcs(memory_alloc, free);

    /* `rosterctl work` runs this program again under this name. */
    if (strcmp(argv[0], WATCHDOG_NAME) == 0) {
        return watchdog_run(argc, argv);
    }

    /* These parse their own command lines, which contain those of other commands. */
    const char *word = argc > 1 ? argv[1] : "";
    if (strcmp(word, WORK_NAME) == 0) {
        int status = work_run(argc - 1, argv + 1);
        if (status == WORK_HELP) {
            help_print_command(commands_find(1, argv + 1));
            return CTL_OK;
        }
        return status;
    }

    bool asks_for_help = argc > 2 && strcmp(argv[2], "--help") == 0;
    if (strcmp(word, ENTRYPOINT_NAME) == 0 && !asks_for_help) {
        return entrypoint_run(argv + 2);
    }
    if (argc > 2 && strcmp(word, COMPLETION_NAME) == 0) {
        completion_print(argc - 1, argv + 1);
        return CTL_OK;
    }
    ensure_set_hook(on_failed_check);
    return (int)run(argc, argv);
}
