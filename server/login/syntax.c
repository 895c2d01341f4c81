#include "server/login/syntax.h"

#include <strings.h>

#include "rpc/utf8.h"

struct span syntax_take(struct span *rest, char separator)
{
    struct span all = *rest;
    const uint8_t *at = all.len == 0 ? NULL : memchr(all.data, separator, all.len);
    if (at == NULL) {
        *rest = SPAN_NULL;
        return all;
    }
    size_t len = (size_t)(at - all.data);
    *rest = span_of(at + 1, all.len - len - 1);
    return span_of(all.data, len);
}

bool syntax_skip(struct span *text, const char *prefix)
{
    size_t len = strlen(prefix);
    if (text->len < len || memcmp(text->data, prefix, len) != 0) {
        return false;
    }
    *text = span_of(text->data + len, text->len - len);
    return true;
}

bool syntax_name(struct span text, struct buf *name)
{
    if (text.len == 0 || !utf8_is_valid(text)) {
        return false;
    }
    while (text.len > 0) {
        if (syntax_skip(&text, "=2C")) {
            buf_put_u8(name, ',');
        } else if (syntax_skip(&text, "=3D")) {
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

/* "y" says that the client could bind the channel, and believes that the server cannot. It is
 * right. */
const char *syntax_header(struct span *rest, struct buf *acts_as)
{
    if (syntax_skip(rest, "p=")) {
        return "channel-binding";
    }
    if (!syntax_skip(rest, "n,") && !syntax_skip(rest, "y,")) {
        return "malformed";
    }
    struct span name = syntax_take(rest, ',');
    bool is_good = name.len == 0 || (syntax_skip(&name, "a=") && syntax_name(name, acts_as));
    return is_good && !span_is_null(*rest) ? NULL : "malformed";
}

const char *syntax_plain(struct span message, struct login_claim *claim)
{
    struct span acts_as = syntax_take(&message, '\0');
    struct span name = syntax_take(&message, '\0');
    struct span password = syntax_take(&message, '\0');
    if (name.len == 0 || password.len == 0 || !span_is_null(message)) {
        return "malformed";
    }
    *claim = (struct login_claim){LOGIN_PASSWORD, name, password};
    return acts_as.len == 0 || span_equal(acts_as, name) ? NULL : "other-authzid";
}

const char *syntax_bearer(struct span message, struct login_claim *claim, struct buf *acts_as)
{
    static const char scheme[] = "Bearer ";
    const size_t scheme_len = sizeof scheme - 1;
    const char *why = syntax_header(&message, acts_as);
    if (why != NULL || !syntax_skip(&message, "\x01")) {
        return why != NULL ? why : "malformed";
    }
    *claim = (struct login_claim){LOGIN_TOKEN, SPAN_EMPTY, SPAN_NULL};
    for (struct span pair; (pair = syntax_take(&message, '\x01')).len > 0;) {
        if (!syntax_skip(&pair, "auth=")) {
            continue;
        }
        if (!span_is_null(claim->secret) || pair.len <= scheme_len ||
            strncasecmp((const char *)pair.data, scheme, scheme_len) != 0) {
            return "malformed";
        }
        claim->secret = span_of(pair.data + scheme_len, pair.len - scheme_len);
    }
    return span_equal(message, SPAN_EMPTY) && claim->secret.len > 0 ? NULL : "malformed";
}
