#include "server/ctl/commands/typed_label.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "rpc/base/span_split.h"
#include "rpc/base/utf8.h"
#include "server/core/state/topic/label_list.h"

static const struct {
    uint32_t first;
    uint32_t last;
} STRAY[] = {
    {0x00a0, 0x00a0}, /* no-break space */
    {0x00ab, 0x00ab}, /* left guillemet */
    {0x00ad, 0x00ad}, /* soft hyphen */
    {0x00bb, 0x00bb}, /* right guillemet */
    {0x2000, 0x206f}, /* spaces, dashes and quotes */
    {0x3000, 0x3002}, /* ideographic space, comma and full stop */
    {0x3008, 0x3011}, /* CJK brackets */
    {0xff01, 0xff0f}, /* punctuation of full width */
    {0xff1a, 0xff20}, /* more of it */
    {0xfffd, 0xfffd}, /* what a conversion leaves of an unknown character */
};

static bool is_stray(uint32_t code)
{
    for (size_t i = 0; i < sizeof STRAY / sizeof STRAY[0] && code >= STRAY[i].first; i++) {
        if (code <= STRAY[i].last) {
            return true;
        }
    }
    return false;
}

bool typed_label_has_stray_character(struct span label)
{
    if (!utf8_is_printable(label)) {
        return true;
    }
    for (size_t at = 0; at < label.len;) {
        size_t len = utf8_sequence_len(label.data + at, label.len - at);
        if (is_stray(utf8_code_point(span_of(label.data + at, len)))) {
            return true;
        }
        at += len;
    }
    return false;
}

static bool has_any_of(struct span text, const char *characters)
{
    for (size_t i = 0; i < text.len; i++) {
        if (strchr(characters, text.data[i]) != nullptr) {
            return true;
        }
    }
    return false;
}

static bool begins_with(struct span text, const char *prefix)
{
    size_t len = strlen(prefix);
    return text.len >= len && strncasecmp((const char *)text.data, prefix, len) == 0;
}

/* A final # may belong to the label, as in c#. */
static bool is_comment(struct span label)
{
    bool has_letter = false;
    for (size_t i = 0; i < label.len; i++) {
        has_letter = has_letter || isalnum(label.data[i]) || !isascii(label.data[i]);
    }
    bool has_mark =
        begins_with(label, "//") || begins_with(label, "/*") || begins_with(label, "--");
    return !has_letter || has_mark || span_len_before(label, '#') < label.len - 1;
}

static bool is_missing_value(struct span label)
{
    static const char *const words[] = {"null", "none", "nil", "nan", "n/a", "undefined"};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (label.len == strlen(words[i]) && begins_with(label, words[i])) {
            return true;
        }
    }
    size_t key_len = span_len_before(label, '=');
    return key_len == 0 || key_len == label.len - 1;
}

const char *typed_label_check(struct span label)
{
    if (!label_is_legal(label)) {
        return "a label must be " LABEL_FORM;
    }
    if (typed_label_has_stray_character(label)) {
        return "a label has a no-break space, a typographic mark or an unprintable character";
    }
    if (has_any_of(label, "\"'`()[]{}<>;|\\$")) {
        return "labels take no quotes, brackets or any of ;|\\$";
    }
    if (is_comment(label)) {
        return "a comment or a lone sign is no label";
    }
    if (is_missing_value(label)) {
        return "a label looks like a missing value";
    }
    if (begins_with(label, "requires=")) {
        return "requires= is no part of a label";
    }
    return nullptr;
}
