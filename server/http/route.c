#include "server/http/route.h"

#include <stdio.h>
#include <string.h>

#include "rpc/base/span_split.h"

/* Cuts the first segment off a path that begins with '/'. */
static struct span next_segment(struct span *path)
{
    struct span segment = span_of(path->data + 1, path->len - 1);
    segment.len = span_len_before(segment, '/');
    *path = span_of(path->data + 1 + segment.len, path->len - 1 - segment.len);
    return segment;
}

static bool matches(const struct route *route, struct span path, struct span parts[ROUTE_PARTS])
{
    int count = 0;
    struct span pattern = span_from_cstr(route->path);
    for (int i = 0; i < ROUTE_PARTS; i++) {
        parts[i] = SPAN_NULL;
    }
    if (path.len == 0 || path.data[0] != '/') {
        return false;
    }

    while (pattern.len > 0 && path.len > 0) {
        struct span want = next_segment(&pattern);
        struct span have = next_segment(&path);
        bool may_be_empty = span_equal(want, SPAN_LITERAL("{group}")); /* "" is a group's name */
        bool is_placeholder = want.data[0] == '{';
        bool is_valid_part = have.len > 0 || may_be_empty;
        if (is_placeholder && is_valid_part) {
            parts[count++] = have;
        } else if (!span_equal(want, have)) {
            return false;
        }
    }
    return pattern.len == 0 && path.len == 0;
}

static bool serves(const struct route *route, const char *method)
{
    if (strcmp(route->method, method) == 0) {
        return true;
    }
    return strcmp(method, "HEAD") == 0 && strcmp(route->method, "GET") == 0;
}

const struct route *route_find(const struct route *routes,
                               const char *method,
                               struct span path,
                               struct span parts[ROUTE_PARTS],
                               char allowed[ROUTE_ALLOWED_BYTES])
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

        const char *separator = len == 0 ? "" : ", ";
        size_t room = ROUTE_ALLOWED_BYTES - len;
        int added = snprintf(allowed + len, room, "%s%s", separator, routes[i].method);
        if (added > 0 && (size_t)added < room) {
            len += (size_t)added;
        }
    }
    return NULL;
}

bool route_has_body(const struct route *route)
{
    return strcmp(route->method, "GET") != 0 && strcmp(route->method, "DELETE") != 0;
}

bool route_has_parameter(const struct route *route, struct span name)
{
    struct span list = span_from_cstr(route->query);
    while (list.len > 0) {
        struct span parameter = span_take_until(&list, ',');
        if (span_equal(parameter, name)) {
            return true;
        }
    }
    return false;
}
