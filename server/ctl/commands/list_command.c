#include "server/ctl/commands/list_command.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/wait.h>
#include <unistd.h>

#include "rpc/base/ensure.h"
#include "rpc/base/text_file.h"
#include "server/config/endpoint.h"
#include "server/core/limits.h"
#include "server/core/state/topic/shard_names.h"
#include "server/ctl/cli/input.h"
#include "server/ctl/cli/interrupt.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/cli/time_limit.h"
#include "server/ctl/ctl.h"

/* Twice the largest request that a node accepts for a sync. */
enum { LIST_MIB = 32 };

/* ---- Parsing ---- */

/* JSON cannot hold all bytes. Escaping changes only names that are invalid anyway. */
static json_t *to_json(struct span name)
{
    char *text = terminal_escape(name);
    json_t *json = json_string(text);
    free(text);
    return json;
}

/* Cuts the next word off [rest], which begins with one, and the blanks after it. */
static json_t *take_word(struct span *rest)
{
    size_t len = 0;
    while (len < rest->len && !isspace(rest->data[len])) {
        len++;
    }
    json_t *word = to_json(span_of(rest->data, len));
    *rest = endpoint_trim(span_of(rest->data + len, rest->len - len));
    return word;
}

static json_t *parse_stream_shard(struct span line)
{
    json_t *name = take_word(&line);
    json_t *parents = json_array();
    while (line.len > 0) {
        json_array_append_new(parents, take_word(&line));
    }
    return json_pack("{so so}", "name", name, "parents", parents);
}

/* Labels are separated by commas or blanks, neither of which a label can contain. */
static json_t *parse_labels(struct span text)
{
    json_t *labels = json_array();
    size_t first = 0;
    for (size_t at = 0; at <= text.len; at++) {
        if (at < text.len && text.data[at] != ',' && !isspace(text.data[at])) {
            continue;
        }
        if (at > first) {
            json_array_append_new(labels, to_json(span_of(text.data + first, at - first)));
        }
        first = at + 1;
    }
    return labels;
}

/* Cuts the requirements off the end of [line]. Returns their labels, or a null span if it has none.
 * They need their keyword, or the invalid name "Acme Inc" would be a shard with a requirement. */
static struct span take_requirements(struct span *line)
{
    static const char keyword[] = "requires=";
    constexpr size_t KEYWORD_BYTES = sizeof keyword - 1;
    for (size_t at = 1; at + KEYWORD_BYTES <= line->len; at++) {
        const uint8_t *word = line->data + at;
        if (isspace(word[-1]) && strncasecmp((const char *)word, keyword, KEYWORD_BYTES) == 0) {
            struct span labels = span_of(word + KEYWORD_BYTES, line->len - at - KEYWORD_BYTES);
            *line = endpoint_trim(span_of(line->data, at));
            return labels;
        }
    }
    return SPAN_NULL;
}

static json_t *parse_line(struct span line, enum list_format format)
{
    struct span required = take_requirements(&line);
    json_t *labels = span_is_null(required) ? NULL : parse_labels(required);
    if (format == LIST_OF_STREAM_SHARDS) {
        json_t *shard = parse_stream_shard(line);
        if (labels != NULL) {
            json_object_set_new(shard, "requires", labels);
        }
        return shard;
    }
    if (labels == NULL) {
        return to_json(line);
    }
    return json_pack("{so so}", "name", to_json(line), "requires", labels);
}

/* Such as region=eu, requires:gpu or --require gpu, but not the rest of "Acme Inc: EU". */
static bool looks_like_option(struct span text)
{
    size_t end = 0;
    while (end < text.len && (isalpha(text.data[end]) || text.data[end] == '-')) {
        end++;
    }
    struct span rest = endpoint_trim(span_of(text.data + end, text.len - end));
    uint8_t sign = rest.len == 0 ? '\0' : rest.data[0];
    bool is_flag = end > 2 && memcmp(text.data, "--", 2) == 0;
    bool is_keyword = end >= strlen("require") &&
                      strncasecmp((const char *)text.data, "require", strlen("require")) == 0;
    bool is_assignment = end > 0 && sign == '=';
    bool is_keyword_with_colon = is_keyword && sign == ':';
    return is_flag || is_assignment || is_keyword_with_colon;
}

/* Whether the line is a valid name, followed by what looks like its requirements. As an invalid
 * name it would be skipped, and the shard would stop. */
static bool has_misspelt_requirements(struct span line)
{
    struct span required = take_requirements(&line);
    if (!span_is_null(required)) {
        return false;
    }
    size_t end = 0;
    while (end < line.len && !isspace(line.data[end])) {
        end++;
    }
    struct span rest = endpoint_trim(span_of(line.data + end, line.len - end));
    return looks_like_option(rest) && shard_names_is_legal(span_of(line.data, end));
}

/* A parsed item takes many times the memory of its line. So a list far above the limit is rejected
 * here, with the leader's error. One that has just outgrown it must reach the leader, so that the
 * doctor reports it. */
static enum ctl_status check_lines(struct span text, enum list_format format)
{
    bool is_stream = format == LIST_OF_STREAM_SHARDS;
    int count = 0;
    while (text.len > 0) {
        struct span line = endpoint_trim(text_file_next_line(&text));
        if (line.len == 0) {
            continue;
        }
        count++;
        if (!is_stream && has_misspelt_requirements(line)) {
            ctl_error(
                "item %d of the list is no name; for requirements, write NAME "
                "requires=LABEL,LABEL. Nothing was changed",
                count);
            return CTL_USAGE;
        }
    }

    int count_max = is_stream ? LIMIT_SYNC_STREAM_SHARDS : LIMIT_SYNC_NAMES;
    if (count > 2 * count_max) {
        ctl_errors_set_code("INVALID_REQUEST");
        ctl_error(
            "The list has %d %s, and the limit is %d. Nothing was changed. Divide the shards among "
            "several topics.",
            count, is_stream ? "stream shards" : "names", count_max);
        return CTL_REJECTED;
    }
    return CTL_OK;
}

static enum ctl_status parse_lines(struct span text, enum list_format format, json_t **items)
{
    enum ctl_status status = check_lines(text, format);
    if (status != CTL_OK) {
        return status;
    }
    *items = json_array();
    while (text.len > 0) {
        struct span line = endpoint_trim(text_file_next_line(&text));
        if (line.len > 0) {
            json_array_append_new(*items, parse_line(line, format));
        }
    }
    return CTL_OK;
}

/* ---- The command ---- */

/* With --timeout the command gets its own process group, so that its children can be killed too.
 * Returns 0 or an error number. */
static int spawn(char **argv, const posix_spawn_file_actions_t *actions, pid_t *pid)
{
    if (!time_limit_is_set()) {
        return posix_spawnp(pid, argv[0], actions, NULL, argv, environ);
    }
    posix_spawnattr_t attributes;
    ensure(posix_spawnattr_init(&attributes) == 0);
    ensure(posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP) == 0);
    int error = posix_spawnp(pid, argv[0], actions, &attributes, argv, environ);
    posix_spawnattr_destroy(&attributes);
    if (error == 0) {
        interrupt_set_child_group(*pid);
    }
    return error;
}

/* Returns the command's standard output, or NULL after printing an error. */
static FILE *start_command(char **argv, pid_t *pid)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) {
        ctl_error("cannot create a pipe: %s", strerror(errno));
        return NULL;
    }
    signal(SIGCHLD, SIG_DFL); /* if our caller ignores it, the exit status would be lost */

    posix_spawn_file_actions_t actions;
    ensure(posix_spawn_file_actions_init(&actions) == 0);
    ensure(posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO) == 0);
    /* libcurl opens sockets without FD_CLOEXEC. */
    ensure(posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1) == 0);
    int error = spawn(argv, &actions, pid);
    posix_spawn_file_actions_destroy(&actions);
    close(ends[1]);
    if (error != 0) {
        ctl_error("cannot run %s: %s", argv[0], strerror(error));
        close(ends[0]);
        return NULL;
    }
    FILE *output = fdopen(ends[0], "r");
    ensure(output != NULL);
    return output;
}

enum ctl_status list_command_run(char **argv, enum list_format format, json_t **items)
{
    pid_t pid;
    FILE *output = start_command(argv, &pid);
    if (output == NULL) {
        return CTL_USAGE;
    }
    struct buf text = BUF_EMPTY;
    bool is_complete = input_read_stream(output, "the list", LIST_MIB, &text);
    if (!is_complete) {
        /* The command may ignore that its output is closed. */
        kill(time_limit_is_set() ? -pid : pid, SIGKILL);
    }
    fclose(output);

    int status;
    ensure(waitpid(pid, &status, 0) == pid);
    interrupt_set_child_group(0);

    enum ctl_status result = CTL_USAGE;
    if (is_complete && status != 0) {
        ctl_error("%s has failed, so its list is ignored", argv[0]);
    } else if (is_complete && input_check_text("the list", buf_span(&text))) {
        result = parse_lines(buf_span(&text), format, items);
    }
    buf_close(&text);
    return result;
}
