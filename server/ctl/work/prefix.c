#include "server/ctl/work/prefix.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "server/ctl/work/lines.h"
#include "server/system/entropy.h"

void prefix_renew(struct prefix *prefix)
{
    uint64_t words[2];
    entropy_fill(words, sizeof words);
    snprintf(prefix->text, sizeof prefix->text, "roster-%016" PRIx64 "%016" PRIx64, words[0],
             words[1]);
}

static bool is_hex(const uint8_t *digits, const uint8_t *end)
{
    while (digits < end && isxdigit(*digits)) {
        digits++;
    }
    return digits == end;
}

struct span prefix_find(struct span line)
{
    constexpr size_t prefix_len = sizeof(struct prefix) - 1;
    const struct span name = SPAN_LITERAL("roster-");
    while (line.len >= prefix_len) {
        const uint8_t *start =
            memmem(line.data, line.len - prefix_len + name.len, name.data, name.len);
        if (start == NULL) {
            break;
        }
        if (is_hex(start + name.len, start + prefix_len)) {
            return span_of(start, prefix_len);
        }
        line = span_of(start + 1, line.len - (size_t)(start + 1 - line.data));
    }
    return SPAN_EMPTY;
}

static bool is_valid(struct control_line control)
{
    return control.word != CONTROL_NONE && control.error == NULL;
}

/* Whether a valid control line follows other text, such as a progress bar. */
static bool is_misplaced(const struct prefix *prefix, struct span line)
{
    struct span text = span_from_cstr(prefix->text);
    const uint8_t *start = memmem(line.data, line.len, text.data, text.len);
    if (start == NULL) {
        return false;
    }
    struct span rest = span_of(start, line.len - (size_t)(start - line.data));
    return is_valid(lines_parse_control(rest, text));
}

const char *prefix_advice(const struct prefix *prefix, struct span line, bool saves_offsets)
{
    if (line.len == 0) {
        return NULL;
    }
    if (is_valid(lines_parse_control(line, SPAN_LITERAL("roster::")))) {
        return "a line that begins with 'roster::' is only output; begin it with the value of "
               "ROSTER_CONTROL and a space, as in '$ROSTER_CONTROL offset N'";
    }

    struct control_line bare = lines_parse_control(line, SPAN_EMPTY);
    if (saves_offsets && is_valid(bare) && bare.word == CONTROL_OFFSET) {
        return "a line 'offset N' is only output; to save an offset, print '$ROSTER_CONTROL offset "
               "N', and pass that variable through sudo, ssh -tt or docker run";
    }
    if (is_misplaced(prefix, line)) {
        return "$ROSTER_CONTROL counts only at the start of a line; end other output with a "
               "newline";
    }
    return NULL;
}
