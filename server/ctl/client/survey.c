#include "server/ctl/client/survey.h"

#include <stdio.h>
#include <stdlib.h>

#include "rpc/base/ensure.h"
#include "rpc/build.h"
#include "server/ctl/client/attempt.h"
#include "server/ctl/client/ca_store.h"
#include "server/ctl/client/credentials.h"

enum { RESPONSE_BYTES_MAX = 16 << 20 };

struct query {
    CURL *curl;
    struct buf response;
};

static size_t on_data(char *data, size_t size, size_t count, void *ctx)
{
    struct buf *response = ctx;
    buf_append(response, data, size * count);
    return response->len > RESPONSE_BYTES_MAX ? 0 : size * count;
}

static void prepare(struct query *query, const char *node, const char *path, int64_t timeout_ms)
{
    CURL *curl = curl_easy_init();
    ensure(curl != NULL);
    *query = (struct query){.curl = curl};

    char *url;
    ensure(asprintf(&url, "%s%s", node, path) > 0);
    curl_easy_setopt(curl, CURLOPT_URL, url);
    free(url);
    curl_easy_setopt(curl, CURLOPT_USERAGENT, "rosterctl/" ROSTER_VERSION);
    curl_easy_setopt(curl, CURLOPT_PROXY, "");
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_QUICK_EXIT, 1L); /* never waits for a name server */
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)timeout_ms);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_data);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, &query->response);
    credentials_apply(curl);
    ca_store_apply(curl, node);
}

static json_t *response_of(const struct query *query)
{
    long status = 0;
    curl_easy_getinfo(query->curl, CURLINFO_RESPONSE_CODE, &status);
    if (status != STATUS_OK || query->response.len == 0) {
        return json_null();
    }
    json_t *body = json_loadb((const char *)query->response.data, query->response.len, 0, NULL);
    return body != NULL ? body : json_null();
}

json_t *survey_run(const struct client *client, const char *path, int64_t timeout_ms)
{
    struct query queries[NODES_MAX];
    size_t count = client->nodes.count;
    CURLM *multi = curl_multi_init();
    ensure(multi != NULL);
    for (size_t i = 0; i < count; i++) {
        prepare(&queries[i], client->nodes.urls[i], path, timeout_ms);
        curl_multi_add_handle(multi, queries[i].curl);
    }
    attempt_await_all(multi, (int)timeout_ms);

    json_t *responses = json_array();
    for (size_t i = 0; i < count; i++) {
        json_array_append_new(responses, response_of(&queries[i]));
        curl_multi_remove_handle(multi, queries[i].curl);
        curl_easy_cleanup(queries[i].curl);
        buf_close(&queries[i].response);
    }
    curl_multi_cleanup(multi);
    return responses;
}
