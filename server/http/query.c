#include "server/http/query.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "rpc/base/minmax.h"
#include "server/http/limits.h"
#include "server/http/percent.h"
#include "server/http/route.h"

/* States and types of groups. */
#define STATES "Empty, PreparingRebalance, CompletingRebalance, Assigning, Reconciling, Stable"
#define TYPES "classic, consumer"

/* A search can take quadratic time, so it ignores the rest of a longer name. */
enum { SEARCHED_BYTES = 1024 };

static bool parse_number(struct span text, uint64_t *out)
{
    uint64_t value = 0;
    if (text.len == 0 || text.len > 19) {
        return false;
    }
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] < '0' || text.data[i] > '9') {
            return false;
        }
        value = value * 10 + (uint64_t)(text.data[i] - '0');
    }
    *out = value;
    return true;
}

/* "17" or "17.3". */
static bool parse_after(struct span text, uint64_t after[2])
{
    const uint8_t *dot = text.len == 0 ? NULL : memchr(text.data, '.', text.len);
    size_t len = dot == NULL ? text.len : (size_t)(dot - text.data);
    after[1] = 0;
    return parse_number(span_of(text.data, len), &after[0]) &&
           (dot == NULL ||
            parse_number(span_of(text.data + len + 1, text.len - len - 1), &after[1]));
}

/* Ignores the difference between upper and lower case. */
static bool is_among(struct span value, const char *names)
{
    for (const char *at = names; *at != '\0'; at += strspn(at, ", ")) {
        size_t len = strcspn(at, ",");
        if (value.len == len && strncasecmp(at, (const char *)value.data, len) == 0) {
            return true;
        }
        at += len;
    }
    return false;
}

static const char *set_duration(int32_t *ms, struct span value)
{
    uint64_t number;
    if (!parse_number(value, &number) || number > INT32_MAX) {
        return "must be a number of milliseconds from 0 to 2147483647";
    }
    *ms = (int32_t)number;
    return NULL;
}

/* The field of a parameter that takes any text, or NULL. */
static struct span *text_field(struct query *query, struct span name)
{
    const struct {
        const char *name;
        struct span *field;
    } texts[] = {
        {"prefix", &query->prefix},   {"topic", &query->topic},
        {"shard", &query->shard},     {"cause", &query->cause},
        {"search", &query->search},   {"member", &query->member},
        {"status", &query->status},   {"sort", &query->sort},
        {"group", &query->group},     {"transactional_id", &query->transactional_id},
        {"cluster", &query->cluster},
    };
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        if (span_equal(name, span_from_cstr(texts[i].name))) {
            return texts[i].field;
        }
    }
    return NULL;
}

static const char *set(struct query *query, struct span name, struct span value)
{
    struct span *text = text_field(query, name);
    uint64_t number;
    if (span_equal(name, SPAN_LITERAL("limit"))) {
        if (!parse_number(value, &number) || number < 1 || number > HTTP_PAGE_ITEMS) {
            return "must be a number from 1 to 500";
        }
        query->limit = (int32_t)number;
    } else if (span_equal(name, SPAN_LITERAL("after"))) {
        if (!parse_after(value, query->after)) {
            return "must be the \"next\" of the previous page";
        }
    } else if (text != NULL) {
        *text = value;
    } else if (span_equal(name, SPAN_LITERAL("stale"))) {
        query->is_stale = is_among(value, "true");
        return is_among(value, "true, false") ? NULL : "must be true or false";
    } else if (span_equal(name, SPAN_LITERAL("health"))) {
        query->health = value;
        return is_among(value, "healthy, unhealthy, unknown")
                   ? NULL
                   : "must be healthy, unhealthy or unknown";
    } else if (span_equal(name, SPAN_LITERAL("force"))) {
        query->is_forced = is_among(value, "true");
        return is_among(value, "true, false") ? NULL : "must be true or false";
    } else if (span_equal(name, SPAN_LITERAL("at"))) {
        if (!parse_number(value, &number) || number > INT64_MAX) {
            return "must be a time in milliseconds since 1970";
        }
        query->at_ms = (int64_t)number;
    } else if (span_equal(name, SPAN_LITERAL("version"))) {
        if (!parse_number(value, &number) || number > INT64_MAX) {
            return "must be the \"version\" of an earlier response";
        }
        query->version = (int64_t)number;
    } else if (span_equal(name, SPAN_LITERAL("wait_ms"))) {
        return set_duration(&query->wait_ms, value);
    } else if (span_equal(name, SPAN_LITERAL("back_ms"))) {
        return set_duration(&query->back_ms, value);
    } else if (span_equal(name, SPAN_LITERAL("state"))) {
        query->state = value;
        return is_among(value, STATES) ? NULL : "must be one of " STATES;
    } else {
        query->type = value;
        return is_among(value, TYPES) ? NULL : "must be one of " TYPES;
    }
    return NULL;
}

bool query_finds(const struct query *query, struct span text, struct yield *yield)
{
    struct span part = query->search;
    size_t len = min(text.len, SEARCHED_BYTES);
    size_t matched = 0;
    size_t compared = 0;
    for (size_t at = 0; matched < part.len && at + part.len <= len; compared++) {
        bool is_equal = tolower(text.data[at + matched]) == tolower(part.data[matched]);
        matched = is_equal ? matched + 1 : 0;
        if (!is_equal) {
            at++;
        }
    }
    yield->steps += (int64_t)(compared / YIELD_STEP_BYTES);
    return matched == part.len;
}

static struct span cut(struct span *text, char at)
{
    const uint8_t *found = text->len == 0 ? NULL : memchr(text->data, at, text->len);
    struct span head =
        span_of(text->data, found == NULL ? text->len : (size_t)(found - text->data));
    size_t skip = found == NULL ? head.len : head.len + 1;
    *text = span_of(text->data + skip, text->len - skip);
    return head;
}

bool query_parse(struct query *query,
                 const struct route *route,
                 struct arena *arena,
                 struct span text,
                 const char **error,
                 struct span *name)
{
    *query = (struct query){
        .limit = HTTP_PAGE_ITEMS, .at_ms = -1, .version = -1, .wait_ms = -1, .back_ms = -1};
    while (text.len > 0) {
        struct span item = cut(&text, '&');
        *name = cut(&item, '=');
        struct span value;
        if (!route_has_parameter(route, *name)) {
            *error = "is not a parameter of this path";
            return false;
        }
        if (!percent_decode(arena, item, true, &value)) {
            *error = "has invalid percent-encoding";
            return false;
        }
        *error = set(query, *name, value);
        if (*error != NULL) {
            return false;
        }
    }
    return true;
}
