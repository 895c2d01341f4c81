#include "server/core/request/effect.h"

#include <stdarg.h>
#include <stdio.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/client_host.h"

enum {
    KEPT_BYTES = 1 << 20, /* retained by the arena between inputs */
    TEXT_BYTES_MAX = 128  /* of a client's string in a log line */
};

void effects_init(struct effects *effects)
{
    effects->first = NULL;
    effects->last = &effects->first;
    arena_init(&effects->arena, SIZE_MAX);
}

void effects_close(struct effects *effects)
{
    arena_close(&effects->arena);
}

static struct effect *push(struct effects *effects, enum effect_kind kind)
{
    struct effect *effect = arena_alloc(&effects->arena, sizeof *effect);
    effect->kind = kind;
    *effects->last = effect;
    effects->last = &effect->next;
    return effect;
}

void effects_response(struct effects *effects, struct request *req, const void *response)
{
    struct effect *effect = push(effects, EFFECT_RESPONSE);
    effect->req = req;
    effect->response = response;
}

void effects_build_response(struct effects *effects, struct request *req)
{
    struct effect *effect = push(effects, EFFECT_BUILD_RESPONSE);
    effect->req = req;
}

void effects_propose(struct effects *effects,
                     uint64_t number,
                     struct span records,
                     int32_t linger_ms)
{
    struct effect *effect = push(effects, EFFECT_PROPOSE);
    effect->number = number;
    effect->linger_ms = linger_ms;
    effect->records = arena_copy(&effects->arena, records);
}

void effects_propose_read(struct effects *effects, uint64_t number)
{
    struct effect *effect = push(effects, EFFECT_PROPOSE);
    effect->number = number;
    effect->records = SPAN_EMPTY;
    effect->is_read = true;
}

void effects_compute(struct effects *effects, struct job *job)
{
    struct effect *effect = push(effects, EFFECT_COMPUTE);
    effect->job = job;
}

void effects_log(struct effects *effects, enum effect_level level, const char *format, ...)
{
    char usual[512]; /* avoids formatting most lines twice */
    va_list args;
    va_start(args, format);
    int len = vsnprintf(usual, sizeof usual, format, args);
    va_end(args);
    ensure(len >= 0);
    char *line = arena_alloc_raw(&effects->arena, (size_t)len + 1);
    if ((size_t)len < sizeof usual) {
        memcpy(line, usual, (size_t)len + 1);
    } else {
        va_start(args, format);
        vsnprintf(line, (size_t)len + 1, format, args);
        va_end(args);
    }
    struct effect *effect = push(effects, EFFECT_LOG);
    effect->level = level;
    effect->line = line;
}

void effects_audit(struct effects *effects, const struct audit_event *event)
{
    struct audit_event *copy =
        arena_alloc(&effects->arena, sizeof *copy + audit_event_bytes(event));
    *copy = audit_event_copy(event, (uint8_t *)(copy + 1));
    if (event->who != NULL) {
        struct principal *who = arena_alloc(&effects->arena, sizeof *who);
        who->name = arena_copy(&effects->arena, event->who->name);
        memcpy(who->address, event->who->address, sizeof who->address);
        copy->who = who;
    }
    struct effect *effect = push(effects, EFFECT_AUDIT);
    effect->event = copy;
}

bool effects_cancel(struct effects *effects, uint64_t number)
{
    for (struct effect **link = &effects->first; *link != NULL; link = &(*link)->next) {
        if ((*link)->kind == EFFECT_PROPOSE && (*link)->number == number) {
            *link = (*link)->next;
            if (*link == NULL) {
                effects->last = link;
            }
            return true;
        }
    }
    return false;
}

struct effect *effects_next(struct effects *effects)
{
    struct effect *effect = effects->first;
    if (effect != NULL) {
        effects->first = effect->next;
        if (effects->first == NULL) {
            effects->last = &effects->first;
        }
    }
    return effect;
}

void effects_reset(struct effects *effects)
{
    ensure(effects->first == NULL);
    arena_reset(&effects->arena, KEPT_BYTES);
}

/* These two use & and |, because a branch would prevent the vectorization of is_plain(). */
static bool is_printed(uint8_t byte)
{
    return (byte >= ' ') & (byte <= '~') & (byte != '"') & (byte != '\\');
}

static bool needs_quotes(uint8_t byte)
{
    return (byte == ' ') | (byte == '=');
}

/* Whether the text needs neither quotes nor escapes. It is padded with letters, since a fixed
 * length lets the compiler vectorize the loop. */
static bool is_plain(struct span text)
{
    uint8_t bytes[TEXT_BYTES_MAX];
    memset(bytes, 'a', sizeof bytes);
    memcpy(bytes, text.data, text.len);

    uint8_t has_special = 0;
    for (size_t i = 0; i < sizeof bytes; i++) {
        has_special |= (uint8_t)!is_printed(bytes[i]);
        has_special |= (uint8_t)needs_quotes(bytes[i]);
    }
    return has_special == 0;
}

/* Returns the end of what it has written. */
static char *write_escaped(char *at, struct span text)
{
    static const char digits[] = "0123456789abcdef";
    for (size_t i = 0; i < text.len; i++) {
        uint8_t byte = text.data[i];
        if (is_printed(byte)) {
            *at++ = (char)byte;
        } else {
            *at++ = '\\';
            *at++ = 'x';
            *at++ = digits[byte >> 4];
            *at++ = digits[byte & 15];
        }
    }
    return at;
}

const char *effect_text(struct effects *effects, struct span text)
{
    text.len = min(text.len, TEXT_BYTES_MAX);
    size_t escapes = 0;
    bool is_quoted = text.len == 0;
    if (text.len > 0 && !is_plain(text)) {
        for (size_t i = 0; i < text.len; i++) {
            is_quoted |= needs_quotes(text.data[i]);
            if (!is_printed(text.data[i])) {
                escapes++;
            }
        }
    }

    /* An escape adds three bytes. So do the quotes and the NUL. */
    char *out = arena_alloc_raw(&effects->arena, text.len + 3 * escapes + 3);
    char *at = out;
    if (is_quoted) {
        *at++ = '"';
    }
    if (escapes > 0) {
        at = write_escaped(at, text);
    } else if (text.len > 0) {
        memcpy(at, text.data, text.len);
        at += text.len;
    }
    if (is_quoted) {
        *at++ = '"';
    }
    *at = '\0';
    return out;
}

const char *effect_host(struct effects *effects, struct span client_host)
{
    return effect_text(effects, client_host_address(client_host));
}
