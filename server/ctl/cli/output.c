#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "rpc/base/buf.h"
#include "rpc/base/ensure.h"
#include "server/ctl/ctl.h"

enum { TEXTS = 16, TEXT_BYTES = 32 };

static _Thread_local struct {
    bool is_json;
    struct buf lines;
    char code[64];
} errors;

void ctl_error(const char *format, ...)
{
    char *text;
    va_list arguments;
    va_start(arguments, format);
    int len = vasprintf(&text, format, arguments);
    va_end(arguments);
    ensure(len >= 0);
    for (int i = 0; i < len; i++) { /* a client's name must not control the terminal */
        if ((uint8_t)text[i] < ' ' && text[i] != '\n') {
            text[i] = '?';
        }
    }
    if (errors.is_json) {
        buf_append(&errors.lines, text, (size_t)len);
        buf_append(&errors.lines, "\n", 1);
    } else {
        fprintf(stderr, "rosterctl: %s\n", text);
    }
    free(text);
}

void ctl_errors_as_json(void)
{
    errors.is_json = true;
}

void ctl_errors_set_code(const char *code)
{
    snprintf(errors.code, sizeof errors.code, "%s", code);
}

/* If [text] is not UTF-8, its bytes beyond ASCII become '?'. */
static json_t *lossy_string(uint8_t *text, size_t len)
{
    json_t *json = json_stringn((char *)text, len);
    if (json != NULL) {
        return json;
    }
    for (size_t i = 0; i < len; i++) {
        if (text[i] >= 0x80) {
            text[i] = '?';
        }
    }
    return json_stringn((char *)text, len);
}

json_t *ctl_errors_take(void)
{
    if (errors.lines.len == 0) {
        return NULL;
    }
    json_t *message = lossy_string(errors.lines.data, errors.lines.len - 1);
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
    json_dumpf(json, stderr, 0);
    fputc('\n', stderr);
    json_decref(json);
    errors.code[0] = '\0';
}

void ctl_print_json(const json_t *json)
{
    json_dumpf(json, stdout, JSON_INDENT(2));
    putchar('\n');
}

void ctl_print_done(const struct ctl *ctl, const char *what, const char *name, const char *done)
{
    if (!ctl->is_json) {
        printf("%s %s %s\n", what, name, done);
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
    static _Thread_local char texts[TEXTS][TEXT_BYTES];
    static _Thread_local unsigned at;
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

const char *ctl_time(const json_t *object, const char *name)
{
    static char text[64];
    time_t seconds = ctl_integer(object, name) / 1000;
    struct tm utc = {0};
    gmtime_r(&seconds, &utc);
    strftime(text, sizeof text, "%FT%TZ", &utc);
    return text;
}
