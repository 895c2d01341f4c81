#include "server/http/route.h"

#include <stdio.h>
#include <string.h>

/* Cuts the first segment off a path that begins with '/'. */
static struct span next_segment(struct span *path)
{
    struct span segment = span_of(path->data + 1, path->len - 1);
    const uint8_t *slash = segment.len == 0 ? NULL : memchr(segment.data, '/', segment.len);
    segment.len = slash == NULL ? segment.len : (size_t)(slash - segment.data);
    *path = span_of(path->data + 1 + segment.len, path->len - 1 - segment.len);
    return segment;
}

static bool matches(const struct route *route, struct span path, struct span parts[ROUTE_PARTS])
{
    int count = 0;
    struct span pattern = span_from_cstr(route->path);
    parts[0] = parts[1] = parts[2] = SPAN_NULL;
    if (path.len == 0 || path.data[0] != '/') {
        return false;
    }
    while (pattern.len > 0 && path.len > 0) {
        struct span want = next_segment(&pattern);
        struct span have = next_segment(&path);
        bool may_be_empty = span_equal(want, SPAN_LITERAL("{group}")); /* "" is a group's name */
        if (want.data[0] == '{' && (have.len > 0 || may_be_empty)) {
            parts[count++] = have;
        } else if (!span_equal(want, have)) {
            return false;
        }
    }
    return pattern.len == 0 && path.len == 0;
}

static bool serves(const struct route *route, const char *method)
{
    return strcmp(route->method, method) == 0 ||
           (strcmp(method, "HEAD") == 0 && strcmp(route->method, "GET") == 0);
}

const struct route *route_find(const struct route *routes,
                               const char *method,
                               struct span path,
                               struct span parts[ROUTE_PARTS],
                               char allowed[64])
{
    size_t len = 0;
    allowed[0] = '\0';
    for (int i = 0; routes[i].method != NULL; i++) {
        if (!matches(&routes[i], path, parts)) {
            continue;
        }
        if (serves(&routes[i], method)) {
            return &routes[i];
        }
        int more =
            snprintf(allowed + len, 64 - len, "%s%s", len == 0 ? "" : ", ", routes[i].method);
        len += more > 0 && len + (size_t)more < 64 ? (size_t)more : 0;
    }
    return NULL;
}

bool route_has_body(const struct route *route)
{
    return strcmp(route->method, "POST") == 0 || strcmp(route->method, "PUT") == 0;
}

bool route_has_parameter(const struct route *route, struct span name)
{
    struct span list = span_from_cstr(route->query);
    while (list.len > 0) {
        const uint8_t *comma = memchr(list.data, ',', list.len);
        size_t len = comma == NULL ? list.len : (size_t)(comma - list.data);
        if (span_equal(span_of(list.data, len), name)) {
            return true;
        }
        size_t skip = comma == NULL ? len : len + 1;
        list = span_of(list.data + skip, list.len - skip);
    }
    return false;
}
