#include "server/ctl/work/prefix.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "rpc/base/minmax.h"
#include "server/system/entropy.h"

#define OBSOLETE_PREFIX "roster::"

void prefix_renew(struct prefix *prefix)
{
    uint64_t words[2];
    entropy_fill(words, sizeof words);
    snprintf(prefix->text, sizeof prefix->text, "roster-%016" PRIx64 "%016" PRIx64, words[0],
             words[1]);
}

static bool is_valid(struct control_line control)
{
    return control.word != CONTROL_NONE && control.error == NULL;
}

static enum prefix_use use_of(struct control_line control)
{
    if (!is_valid(control)) {
        return PREFIX_UNUSED;
    }
    bool is_position = control.word == CONTROL_OFFSET || control.word == CONTROL_CURSOR ||
                       control.word == CONTROL_FINISH;
    return is_position ? PREFIX_FOR_POSITION : PREFIX_FOR_STATUS;
}

static struct control_line parse_obsolete(struct span line)
{
    return lines_parse_control(line, SPAN_LITERAL(OBSOLETE_PREFIX));
}

struct control_line prefix_read_line(struct prefix *prefix, struct span line)
{
    struct control_line control = lines_parse_control(line, span_from_cstr(prefix->text));
    enum prefix_use use = use_of(control);
    enum prefix_use obsolete_use = use_of(parse_obsolete(line));
    prefix->use = max(prefix->use, use);
    prefix->obsolete_use = max(prefix->obsolete_use, obsolete_use);
    return control;
}

/* Whether a valid control line follows other text, such as a progress bar. */
static bool ends_with_control(const struct prefix *prefix, struct span line)
{
    struct span text = span_from_cstr(prefix->text);
    const uint8_t *start = memmem(line.data, line.len, text.data, text.len);
    if (start == NULL) {
        return false;
    }
    struct span rest = span_of(start, line.len - (size_t)(start - line.data));
    return is_valid(lines_parse_control(rest, text));
}

const char *prefix_advice(const struct prefix *prefix, struct span line)
{
    if (line.len == 0) {
        return NULL;
    }
    if (is_valid(parse_obsolete(line))) {
        return "a line that begins with 'roster::' is only output; begin it with the value of "
               "ROSTER_CONTROL and a space, as in '$ROSTER_CONTROL offset N'";
    }

    struct control_line bare = lines_parse_control(line, SPAN_EMPTY);
    if (is_valid(bare) && bare.word == CONTROL_OFFSET) {
        return "a line 'offset N' is only output; to save an offset, print '$ROSTER_CONTROL offset "
               "N', and pass that variable through sudo, ssh -tt or docker run";
    }
    if (ends_with_control(prefix, line)) {
        return "$ROSTER_CONTROL counts only at the start of a line; end other output with a "
               "newline";
    }
    return NULL;
}
