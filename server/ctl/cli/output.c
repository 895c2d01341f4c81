#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "rpc/base/buf.h"
#include "server/ctl/cli/instant.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/ctl.h"

enum { TEXTS = 16, TEXT_BYTES = 32 };

static thread_local struct {
    bool is_json;
    struct buf lines;
    char code[64];
} errors;

/* Prints or collects the lines of an error. [prefix] is printed before the first. */
__attribute__((format(printf, 2, 0))) static void report(const char *prefix,
                                                         const char *format,
                                                         va_list arguments)
{
    char *text = terminal_format(format, arguments);
    for (char *rest = text; rest != NULL;) {
        const char *line = strsep(&rest, "\n");
        if (errors.is_json) {
            buf_append(&errors.lines, line, strlen(line));
            buf_put_u8(&errors.lines, '\n');
        } else {
            terminal_print_to(stderr, "%s%s\n", line == text ? prefix : "", line);
        }
    }
    free(text);
}

void ctl_error(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    report("rosterctl: ", format, arguments);
    va_end(arguments);
}

void ctl_error_continue(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    report("", format, arguments);
    va_end(arguments);
}

void ctl_errors_as_json(void)
{
    errors.is_json = true;
}

void ctl_errors_set_code(const char *code)
{
    snprintf(errors.code, sizeof errors.code, "%s", code);
}

json_t *ctl_errors_take(void)
{
    if (errors.lines.len == 0) {
        return NULL;
    }
    json_t *message = json_stringn((const char *)errors.lines.data, errors.lines.len - 1);
    buf_close(&errors.lines);
    return message;
}

void ctl_errors_flush(enum ctl_status status)
{
    static const char *const codes[] = {
        [CTL_REJECTED] = "REJECTED",
        [CTL_USAGE] = "USAGE",
        [CTL_UNREACHABLE] = "UNREACHABLE",
        [CTL_UNKNOWN] = "UNKNOWN_OUTCOME",
        [CTL_HEALTH_UNKNOWN] = "UNKNOWN_HEALTH",
        [CTL_WRITE_FAILED] = "WRITE_FAILED",
    };
    json_t *message = ctl_errors_take();
    if (message == NULL) {
        return;
    }

    json_t *json;
    if (status == CTL_OK) {
        json = json_pack("{so}", "warning", message);
    } else {
        bool has_api_code = status == CTL_REJECTED && errors.code[0] != '\0';
        const char *code = has_api_code ? errors.code : codes[status];
        json = json_pack("{ssso}", "error", code, "message", message);
    }
    terminal_print_json(stderr, json, 0);
    terminal_print_to(stderr, "\n");
    json_decref(json);
    errors.code[0] = '\0';
}

void ctl_print_json(const json_t *json)
{
    terminal_print_json(stdout, json, JSON_INDENT(2));
    terminal_print("\n");
}

void ctl_print_done(const struct ctl *ctl, const char *what, const char *name, const char *done)
{
    if (!ctl->is_json) {
        terminal_print("%s %s %s\n", what, name, done);
        return;
    }
    json_t *json = json_object();
    json_t *text = json_string(name);
    json_object_set_new(json, what, text != NULL ? text : json_null());
    json_object_set_new(json, done, json_true());
    ctl_print_json(json);
    json_decref(json);
}

const char *ctl_text(const json_t *object, const char *name)
{
    static thread_local char texts[TEXTS][TEXT_BYTES];
    static thread_local unsigned at;
    const json_t *value = json_object_get(object, name);
    if (json_is_string(value)) {
        return json_string_value(value);
    }
    if (json_is_boolean(value)) {
        return json_is_true(value) ? "yes" : "no";
    }
    if (!json_is_integer(value)) {
        return "-";
    }
    at = (at + 1) % TEXTS;
    snprintf(texts[at], TEXT_BYTES, "%lld", (long long)json_integer_value(value));
    return texts[at];
}

bool ctl_text_is(const json_t *object, const char *name, const char *text)
{
    return strcmp(ctl_text(object, name), text) == 0;
}

json_int_t ctl_integer(const json_t *object, const char *name)
{
    return json_integer_value(json_object_get(object, name));
}

bool ctl_is_true(const json_t *object, const char *name)
{
    return json_is_true(json_object_get(object, name));
}

int64_t ctl_time_ms(const json_t *object, const char *name)
{
    const json_t *value = json_object_get(object, name);
    if (json_is_integer(value)) {
        return json_integer_value(value);
    }
    int64_t unix_ms;
    const char *problem = instant_parse(ctl_text(object, name), &unix_ms);
    return problem == NULL ? unix_ms : -1;
}

const char *ctl_time(const json_t *object, const char *name)
{
    static char text[64];
    time_t seconds = ctl_time_ms(object, name) / 1000;
    struct tm utc = {0};
    gmtime_r(&seconds, &utc);
    strftime(text, sizeof text, "%FT%TZ", &utc);
    return text;
}
