#include "server/system/log/log_json.h"

#include <stdio.h>

#include "rpc/base/span.h"

struct writer {
    char *at;
    size_t room;
};

static size_t name_len(const char *text)
{
    return strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789_");
}

/* Whether " name=" follows. */
static bool begins_field(const char *at)
{
    if (at[0] != ' ') {
        return false;
    }
    size_t len = name_len(at + 1);
    return len > 0 && at[1 + len] == '=';
}

/* A value may contain blanks. It ends with the line, at the next field, or at the message. */
static bool ends_value(const char *at)
{
    if (at[0] == '\0' || begins_field(at)) {
        return true;
    }
    bool is_colon = at[0] == ':' && at[1] == ' ';
    return is_colon && !begins_field(at + 1);
}

/* Returns the value at [*text] without its quotes, and advances past it. */
static struct span take_value(const char **text, char quote)
{
    const char *value = *text;
    size_t len = 0;
    if (value[0] != quote) {
        while (!ends_value(value + len)) {
            len++;
        }
        *text = value + len;
        return span_of(value, len);
    }

    /* Inner quotes may be unescaped, so one closes the value only where a value can end. */
    value++;
    for (; value[len] != '\0'; len++) {
        if (value[len] == quote && ends_value(value + len + 1)) {
            *text = value + len + 1;
            return span_of(value, len);
        }
    }
    *text = value + len; /* a truncated line lacks the closing quote */
    return span_of(value, len);
}

static void put_member(struct writer *out, struct span name, struct span value)
{
    if (out->room < name.len + sizeof ",'':''") {
        return;
    }
    size_t len = (size_t)snprintf(out->at, out->room, ",\"%.*s\":\"", (int)name.len,
                                  (const char *)name.data);
    /* There is always room left for the longest escape and the closing quote. */
    for (size_t i = 0; i < value.len && len + sizeof "\\\\xNN" <= out->room; i++) {
        uint8_t byte = value.data[i];
        if (byte < ' ' || byte > '~') { /* as log_text() does */
            len += (size_t)snprintf(out->at + len, out->room - len, "\\\\x%02x", byte);
            continue;
        }
        if (byte == '"' || byte == '\\') {
            out->at[len++] = '\\';
        }
        out->at[len++] = (char)byte;
    }
    out->at[len++] = '"';
    out->at += len;
    out->room -= len;
}

size_t log_json_members(char *to, size_t size, const char *text)
{
    struct writer out = {to, size};
    /* Only raftlog quotes with apostrophes. Elsewhere a client's text may begin with one. */
    bool is_from_raftlog = strncmp(text, "raftlog_", strlen("raftlog_")) == 0;
    char quote = is_from_raftlog ? '\'' : '"';
    const char *at = text + name_len(text);
    put_member(&out, SPAN_LITERAL("event"), span_of(text, name_len(text)));
    while (begins_field(at)) {
        struct span name = span_of(at + 1, name_len(at + 1));
        at += strlen(" ") + name.len + strlen("=");
        struct span value = take_value(&at, quote);
        put_member(&out, name, value);
    }
    if (*at != '\0') {
        put_member(&out, SPAN_LITERAL("message"), span_from_cstr(at + strspn(at, ": ")));
    }
    return size - out.room;
}
