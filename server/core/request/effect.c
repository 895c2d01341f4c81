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
    push(effects, EFFECT_BUILD_RESPONSE)->req = req;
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

void effects_compute(struct effects *effects, struct job *job)
{
    push(effects, EFFECT_COMPUTE)->job = job;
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
    push(effects, EFFECT_AUDIT)->event = copy;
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

static bool is_printed(uint8_t byte)
{
    return (byte >= ' ') & (byte <= '~') & (byte != '"') & (byte != '\\');
}

/* Whether the text needs neither quotes nor escapes. The fixed length lets the compiler vectorize
 * the loop. */
static bool is_plain(struct span text)
{
    uint8_t bytes[TEXT_BYTES_MAX];
    uint8_t others = 0;
    memcpy(memset(bytes, 'a', sizeof bytes), text.data, text.len);
    for (size_t i = 0; i < sizeof bytes; i++) {
        others |= (uint8_t)(!is_printed(bytes[i]) | (bytes[i] == ' ') | (bytes[i] == '='));
    }
    return others == 0;
}

const char *effect_text(struct effects *effects, struct span text)
{
    static const char digits[] = "0123456789abcdef";
    size_t len = min(text.len, TEXT_BYTES_MAX);
    size_t escapes = 0;
    bool is_quoted = len == 0;
    bool needs_nothing = len > 0 && is_plain(span_of(text.data, len));
    for (size_t i = 0; !needs_nothing && i < len; i++) {
        is_quoted |= (text.data[i] == ' ') | (text.data[i] == '=');
        if (!is_printed(text.data[i])) {
            escapes++;
        }
    }
    char *out = arena_alloc_raw(&effects->arena, len + 3 * escapes + 3);
    char *at = out;
    if (is_quoted) {
        *at++ = '"';
    }
    if (escapes == 0 && len > 0) {
        at = (char *)memcpy(at, text.data, len) + len;
    }
    for (size_t i = 0; escapes > 0 && i < len; i++) {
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
