#include "server/auth/sasl_parse.h"

#include <strings.h>

#include "rpc/base/span_split.h"
#include "rpc/base/utf8.h"

struct span sasl_parse_field(struct span *rest, char separator)
{
    size_t whole_len = rest->len;
    struct span field = span_take_until(rest, separator);
    bool is_last = field.len == whole_len;
    if (is_last) {
        *rest = SPAN_NULL;
    }
    return field;
}

bool sasl_parse_prefix(struct span *text, const char *prefix)
{
    size_t len = strlen(prefix);
    if (text->len < len || memcmp(text->data, prefix, len) != 0) {
        return false;
    }
    *text = span_of(text->data + len, text->len - len);
    return true;
}

bool sasl_parse_name(struct span text, struct buf *name)
{
    if (text.len == 0 || !utf8_is_valid(text)) {
        return false;
    }
    while (text.len > 0) {
        if (sasl_parse_prefix(&text, "=2C")) {
            buf_put_u8(name, ',');
        } else if (sasl_parse_prefix(&text, "=3D")) {
            buf_put_u8(name, '=');
        } else if (text.data[0] == '=' || text.data[0] == '\0') {
            return false;
        } else {
            buf_put_u8(name, text.data[0]);
            text = span_of(text.data + 1, text.len - 1);
        }
    }
    return true;
}

/* The header is "FLAG,[a=NAME],". Channel binding is not supported, so the flag must be "n" (the
 * client has none either) or "y" (it has, but believes that the server does not). */
const char *sasl_parse_header(struct span *rest, struct buf *authzid)
{
    if (sasl_parse_prefix(rest, "p=")) {
        return "channel-binding";
    }
    bool has_flag = sasl_parse_prefix(rest, "n,");
    if (!has_flag) {
        has_flag = sasl_parse_prefix(rest, "y,");
    }
    if (!has_flag) {
        return "malformed";
    }

    struct span name = sasl_parse_field(rest, ',');
    if (name.len > 0) {
        if (!sasl_parse_prefix(&name, "a=")) {
            return "malformed";
        }
        if (!sasl_parse_name(name, authzid)) {
            return "malformed";
        }
    }
    bool has_final_comma = !span_is_null(*rest);
    return has_final_comma ? NULL : "malformed";
}

const char *sasl_parse_plain(struct span message, struct login_credentials *credentials)
{
    struct span authzid = sasl_parse_field(&message, '\0');
    struct span name = sasl_parse_field(&message, '\0');
    struct span password = sasl_parse_field(&message, '\0');
    bool is_complete = name.len > 0 && password.len > 0;
    bool has_more_fields = !span_is_null(message);
    if (!is_complete || has_more_fields) {
        return "malformed";
    }
    *credentials = (struct login_credentials){LOGIN_PASSWORD, name, password};
    if (authzid.len > 0 && !span_equal(authzid, name)) {
        return "other-authzid";
    }
    return NULL;
}

/* The token of "Bearer TOKEN", or null. */
static struct span bearer_token(struct span value)
{
    static const char scheme[] = "Bearer ";
    const size_t len = sizeof scheme - 1;
    if (value.len <= len || strncasecmp((const char *)value.data, scheme, len) != 0) {
        return SPAN_NULL;
    }
    return span_of(value.data + len, value.len - len);
}

const char *sasl_parse_bearer(struct span message,
                              struct login_credentials *credentials,
                              struct buf *authzid)
{
    const char *why = sasl_parse_header(&message, authzid);
    if (why != NULL) {
        return why;
    }
    if (!sasl_parse_prefix(&message, "\x01")) {
        return "malformed";
    }

    /* Each "key=value" ends with the byte 1, and an empty pair ends the message. */
    *credentials = (struct login_credentials){LOGIN_TOKEN, SPAN_EMPTY, SPAN_NULL};
    for (;;) {
        struct span pair = sasl_parse_field(&message, '\x01');
        if (pair.len == 0) {
            break;
        }
        if (!sasl_parse_prefix(&pair, "auth=")) {
            continue; /* extensions are ignored */
        }
        struct span token = bearer_token(pair);
        bool is_repeated = !span_is_null(credentials->secret);
        if (is_repeated || span_is_null(token)) {
            return "malformed";
        }
        credentials->secret = token;
    }

    /* The rest is null, and not empty, if the last separator was missing. */
    bool is_complete = span_equal(message, SPAN_EMPTY) && credentials->secret.len > 0;
    return is_complete ? NULL : "malformed";
}
