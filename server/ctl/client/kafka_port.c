#include "server/ctl/client/kafka_port.h"

#include <curl/curl.h>
#include <poll.h>

#include "rpc/base/ensure.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/frame.h"
#include "server/ctl/client/credentials.h"

enum {
    CORRELATION_ID = 0x526f7374,
    READS_MAX = 4, /* TLS may send its tickets before the response */
};

static bool send_request(CURL *curl)
{
    struct buf request = BUF_EMPTY;
    size_t sent;
    size_t start = frame_begin_request(&request, api_find(API_ApiVersions), 0, CORRELATION_ID,
                                       SPAN_LITERAL("rosterctl"));
    frame_end_response(&request, start);
    CURLcode code = curl_easy_send(curl, request.data, request.len, &sent);
    buf_close(&request);
    return code == CURLE_OK;
}

static bool gets_response(CURL *curl, int timeout_ms)
{
    struct pollfd socket = {.events = POLLIN};
    uint8_t head[FRAME_PREFIX_BYTES + sizeof(int32_t)];
    size_t len = 0;
    if (curl_easy_getinfo(curl, CURLINFO_ACTIVESOCKET, &socket.fd) != CURLE_OK) {
        return false;
    }

    for (int reads = 0; curl_easy_recv(curl, head, sizeof head, &len) == CURLE_AGAIN; reads++) {
        if (reads == READS_MAX) {
            return false;
        }
        if (poll(&socket, 1, timeout_ms) != 1) {
            return false;
        }
    }
    struct reader reader = reader_of(span_of(head, len));
    reader_be32(&reader); /* the frame's length */
    return reader_be32(&reader) == CORRELATION_ID;
}

static bool exchange(CURL *curl, int timeout_ms)
{
    if (curl_easy_perform(curl) != CURLE_OK) {
        return false;
    }
    if (!send_request(curl)) {
        return false;
    }
    return gets_response(curl, timeout_ms);
}

bool kafka_port_responds(const char *url, int timeout_ms)
{
    CURL *curl = curl_easy_init();
    ensure(curl != NULL);
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_PROXY, "");
    curl_easy_setopt(curl, CURLOPT_CONNECT_ONLY, 1L);
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, (long)timeout_ms);
    credentials_apply(curl);
    bool responds = exchange(curl, timeout_ms);
    curl_easy_cleanup(curl);
    return responds;
}
