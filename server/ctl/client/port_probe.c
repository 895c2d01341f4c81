#include "server/ctl/client/port_probe.h"

#include <curl/curl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/ctl/client/retry.h"

static CURL *begin_connecting(CURLM *multi, const struct port_probe *probe, int connect_ms)
{
    char *url;
    bool is_ipv6 = strchr(probe->host, ':') != NULL;
    int len = asprintf(&url, is_ipv6 ? "http://[%s]:%d" : "http://%s:%d", probe->host, probe->port);
    ensure(len > 0);
    CURL *curl = curl_easy_init();
    ensure(curl != NULL);
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_PROXY, "");
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_QUICK_EXIT, 1L); /* never waits for a name server */
    curl_easy_setopt(curl, CURLOPT_CONNECT_ONLY, 1L);
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, (long)connect_ms);
    free(url);
    curl_multi_add_handle(multi, curl);
    return curl;
}

static enum port_probe_result result_of(CURL *curl)
{
    struct pollfd socket = {.fd = CURL_SOCKET_BAD, .events = POLLIN};
    curl_easy_getinfo(curl, CURLINFO_ACTIVESOCKET, &socket.fd);
    if (socket.fd == CURL_SOCKET_BAD) {
        return PORT_PROBE_UNREACHABLE;
    }
    /* A node never speaks first, so the only event is the end of the connection. */
    int events = poll(&socket, 1, 0);
    return events > 0 ? PORT_PROBE_CLOSED : PORT_PROBE_OPEN;
}

void port_probe_run(struct port_probe *probes, size_t count, int connect_ms)
{
    if (count == 0) {
        return;
    }
    CURLM *multi = curl_multi_init();
    ensure(multi != NULL);
    CURL **handles = memory_new(count * sizeof *handles);
    for (size_t i = 0; i < count; i++) {
        handles[i] = begin_connecting(multi, &probes[i], connect_ms);
    }
    attempt_await_all(multi, connect_ms);
    retry_pause(PORT_PROBE_HOLD_MS);

    for (size_t i = 0; i < count; i++) {
        probes[i].result = result_of(handles[i]);
        curl_multi_remove_handle(multi, handles[i]);
        curl_easy_cleanup(handles[i]);
    }
    free(handles);
    curl_multi_cleanup(multi);
}
