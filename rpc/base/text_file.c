#include "rpc/base/text_file.h"

static bool begins_with(struct span text, struct span prefix)
{
    return text.len >= prefix.len && memcmp(text.data, prefix.data, prefix.len) == 0;
}

static struct span skip(struct span text, size_t count)
{
    return count == 0 ? text : span_of(text.data + count, text.len - count);
}

const char *text_file_check(struct span text)
{
    bool has_utf16_mark =
        begins_with(text, SPAN_LITERAL("\xff\xfe")) || begins_with(text, SPAN_LITERAL("\xfe\xff"));
    bool has_nul = text.len >= 2 && memchr(text.data, '\0', 2) != NULL;
    if (has_utf16_mark || has_nul) {
        return "it is UTF-16 or binary; save it as UTF-8";
    }
    return NULL;
}

struct span text_file_skip_mark(struct span text)
{
    struct span mark = SPAN_LITERAL("\xef\xbb\xbf");
    return begins_with(text, mark) ? skip(text, mark.len) : text;
}

struct span text_file_next_line(struct span *rest)
{
    struct span text = text_file_skip_mark(*rest);
    size_t len = 0;
    while (len < text.len && text.data[len] != '\n' && text.data[len] != '\r') {
        len++;
    }

    *rest = skip(text, len);
    if (begins_with(*rest, SPAN_LITERAL("\r\n"))) {
        *rest = skip(*rest, 2);
    } else if (rest->len > 0) {
        *rest = skip(*rest, 1);
    }
    return span_of(text.data, len);
}

static bool is_blank(uint8_t byte)
{
    return byte == ' ' || byte == '\t';
}

bool text_file_has_comment(struct span value)
{
    for (size_t i = 0; i < value.len; i++) {
        bool begins_word = i == 0 || is_blank(value.data[i - 1]);
        bool precedes_blank = i + 1 < value.len && is_blank(value.data[i + 1]);
        if (value.data[i] == '#' && (begins_word || precedes_blank)) {
            return true;
        }
    }
    return false;
}
