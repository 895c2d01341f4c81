#include "server/ctl/client/nodes.h"

#include <stdio.h>

#include "rpc/base/ensure.h"
#include "server/ctl/client/credentials.h"

/* The colons inside the brackets of an IPv6 address do not count. */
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

static bool has_scheme(const char *item)
{
    return nodes_has_tls(item) || strncmp(item, "http://", strlen("http://")) == 0;
}

/* Completes the first [len] bytes of [item] to scheme://host:port. False: they are no address. */
static bool make_url(char *url, const char *item, size_t len, int port)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:[]%";
    bool has_tls = has_scheme(item) ? nodes_has_tls(item) : credentials_are_given();
    const char *scheme = has_tls ? "https" : "http";
    if (has_scheme(item)) {
        len -= (size_t)(nodes_address(item) - item);
        item = nodes_address(item);
    }
    if (len > 0 && item[len - 1] == '/') {
        len--;
    }
    bool has_other_characters = strspn(item, plain) < len;
    bool has_empty_port = len > 0 && item[len - 1] == ':';
    if (len == 0 || has_other_characters || has_empty_port) {
        return false;
    }

    int printed;
    if (has_port(item, len)) {
        printed = snprintf(url, NODES_URL_BYTES, "%s://%.*s", scheme, (int)len, item);
    } else {
        printed = snprintf(url, NODES_URL_BYTES, "%s://%.*s:%d", scheme, (int)len, item, port);
    }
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
            return "expected host:port or https://host:port, separated by commas";
        }
        list = list[len] == ',' ? list + len + 1 : NULL;
    }
    return NULL;
}

bool nodes_follow(char node[NODES_URL_BYTES], CURL *curl, const json_t *response)
{
    const char *to = NULL;
    long status = 0;
    char url[NODES_URL_BYTES];
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    curl_easy_getinfo(curl, CURLINFO_REDIRECT_URL, &to);
    bool is_redirect = status == 307 && to != NULL;
    bool is_from_roster = json_is_integer(json_object_get(response, "error_code"));
    if (!is_redirect || !is_from_roster) {
        return false;
    }
    bool loses_tls = nodes_has_tls(node) && !nodes_has_tls(to);
    if (!has_scheme(to) || loses_tls) {
        return false;
    }

    size_t len = (size_t)(strchrnul(nodes_address(to), '/') - to);
    if (!make_url(url, to, len, nodes_has_tls(to) ? 443 : 80)) {
        return false;
    }
    memcpy(node, url, sizeof url);
    return true;
}
