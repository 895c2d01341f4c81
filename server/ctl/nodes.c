#include "server/ctl/nodes.h"

#include <curl/curl.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "rpc/ensure.h"

static bool has_port(const char *item, size_t len)
{
    const char *bracket = memchr(item, ']', len);
    const char *from = bracket == NULL ? item : bracket;
    return memchr(from, ':', len - (size_t)(from - item)) != NULL;
}

static bool is_url(const char *text)
{
    CURLU *url = curl_url();
    ensure(url != NULL);
    CURLUcode code = curl_url_set(url, CURLUPART_URL, text, 0);
    curl_url_cleanup(url);
    return code == CURLUE_OK;
}

static bool make_url(char *url, const char *item, size_t len, int port)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:[]%";
    if (len == 0 || strspn(item, plain) < len || item[len - 1] == ':') {
        return false;
    }
    int printed = has_port(item, len)
                      ? snprintf(url, NODES_URL_BYTES, "http://%.*s", (int)len, item)
                      : snprintf(url, NODES_URL_BYTES, "http://%.*s:%d", (int)len, item, port);
    return printed < NODES_URL_BYTES && is_url(url);
}

const char *nodes_parse(struct nodes *nodes, const char *list, int port)
{
    for (nodes->count = 0; list != NULL; nodes->count++) {
        size_t len = strcspn(list, ",");
        if (nodes->count == NODES_MAX) {
            return "more than 64 nodes";
        }
        if (!make_url(nodes->urls[nodes->count], list, len, port)) {
            return "not host:port, separated by commas";
        }
        list = list[len] == ',' ? list + len + 1 : NULL;
    }
    return NULL;
}
