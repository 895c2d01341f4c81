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

static bool begins_field(const char *at)
{
    return at[0] == ' ' && name_len(at + 1) > 0 && at[1 + name_len(at + 1)] == '=';
}

static bool ends_value(const char *at)
{
    return at[0] == '\0' || begins_field(at) ||
           (at[0] == ':' && at[1] == ' ' && !begins_field(at + 1));
}

static void put_member(struct writer *out, struct span name, struct span value)
{
    if (out->room < name.len + sizeof ",'':''") {
        return;
    }
    size_t len = (size_t)snprintf(out->at, out->room, ",\"%.*s\":\"", (int)name.len,
                                  (const char *)name.data);
    for (size_t i = 0; i < value.len && len + sizeof "\\\\xNN" <= out->room; i++) {
        uint8_t c = value.data[i];
        if (c < ' ' || c > '~') { /* as log_text() does */
            len += (size_t)snprintf(out->at + len, out->room - len, "\\\\x%02x", c);
            continue;
        }
        if (c == '"' || c == '\\') {
            out->at[len++] = '\\';
        }
        out->at[len++] = (char)c;
    }
    out->at[len++] = '"';
    out->at += len;
    out->room -= len;
}

size_t log_json_members(char *to, size_t size, const char *text)
{
    struct writer out = {to, size};
    /* Only raftlog quotes with apostrophes. Elsewhere a client's text may begin with one. */
    char quote = strncmp(text, "raftlog_", 8) == 0 ? '\'' : '"';
    const char *at = text + name_len(text);
    put_member(&out, SPAN_LITERAL("event"), span_of(text, name_len(text)));
    while (begins_field(at)) {
        struct span name = span_of(at + 1, name_len(at + 1));
        at += name.len + 2;
        bool is_quoted = *at == quote;
        const char *value = is_quoted ? ++at : at;
        while (*at != '\0' && !(is_quoted ? *at == quote && ends_value(at + 1) : ends_value(at))) {
            at++;
        }
        put_member(&out, name, span_of(value, (size_t)(at - value)));
        at += is_quoted && *at == quote;
    }
    if (*at != '\0') {
        put_member(&out, SPAN_LITERAL("message"), span_from_cstr(at + strspn(at, ": ")));
    }
    return size - out.room;
}
