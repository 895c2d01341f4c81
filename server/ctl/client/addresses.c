#include "server/ctl/client/addresses.h"

#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

enum { FAILED_MAX = 64, IP_BYTES = 64 };

/* A ring buffer. An address is listed from the attempt to connect until its first good response. */
static _Thread_local struct {
    char ip[IP_BYTES];
    long port; /* 0: the entry is free */
} failed[FAILED_MAX];
static _Thread_local size_t failed_next;

static int find(const char *ip, long port)
{
    for (int i = 0; i < FAILED_MAX; i++) {
        if (failed[i].port == port && strcmp(failed[i].ip, ip) == 0) {
            return i;
        }
    }
    return -1;
}

static void set_failed(const char *ip, long port, bool has_failed)
{
    int at = find(ip, port);
    if (at >= 0 && !has_failed) {
        failed[at].port = 0;
    } else if (at < 0 && has_failed) {
        snprintf(failed[failed_next].ip, IP_BYTES, "%s", ip);
        failed[failed_next].port = port;
        failed_next = (failed_next + 1) % FAILED_MAX;
    }
}

static curl_socket_t open_socket(void *ctx, curlsocktype purpose, struct curl_sockaddr *to)
{
    struct addresses *addresses = ctx;
    char ip[IP_BYTES];
    char service[8];
    (void)purpose;
    if (getnameinfo(&to->addr, to->addrlen, ip, sizeof ip, service, sizeof service,
                    NI_NUMERICHOST | NI_NUMERICSERV) == 0) {
        long port = strtol(service, NULL, 10);
        int at = find(ip, port);
        if (at >= 0 && !addresses->tries_all) {
            addresses->skipped |= UINT64_C(1) << at;
            return CURL_SOCKET_BAD;
        }
        set_failed(ip, port, true);
    }
    return socket(to->family, to->socktype | SOCK_CLOEXEC, to->protocol);
}

void addresses_apply(struct addresses *addresses, CURL *curl)
{
    *addresses = (struct addresses){0};
    curl_easy_setopt(curl, CURLOPT_OPENSOCKETFUNCTION, open_socket);
    curl_easy_setopt(curl, CURLOPT_OPENSOCKETDATA, addresses);
}

/* Keeps libcurl from reusing the connection, unless the URL names this very address. */
static void drop_connection(CURL *curl, const char *ip)
{
    const char *url = "";
    curl_socket_t fd = CURL_SOCKET_BAD;
    curl_easy_getinfo(curl, CURLINFO_EFFECTIVE_URL, &url);
    curl_easy_getinfo(curl, CURLINFO_ACTIVESOCKET, &fd);
    if (fd != CURL_SOCKET_BAD && strstr(url, ip) == NULL) {
        shutdown(fd, SHUT_RDWR);
    }
}

bool addresses_finish(struct addresses *addresses, CURL *curl, CURLcode code)
{
    const char *ip = NULL;
    long port = 0;
    long status = 0;
    if (code == CURLE_COULDNT_CONNECT && addresses->skipped != 0) {
        /* All addresses of the name have failed by now, so the skipped ones get another chance. */
        for (int i = 0; i < FAILED_MAX; i++) {
            if ((addresses->skipped & (UINT64_C(1) << i)) != 0) {
                failed[i].port = 0;
            }
        }
        *addresses = (struct addresses){.tries_all = true};
        return true;
    }
    curl_easy_getinfo(curl, CURLINFO_PRIMARY_IP, &ip);
    curl_easy_getinfo(curl, CURLINFO_PRIMARY_PORT, &port);
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    if (ip != NULL && port > 0) {
        bool is_server_error = status >= 500;
        set_failed(ip, port, code != CURLE_OK || is_server_error);
        if (is_server_error) {
            drop_connection(curl, ip);
        }
    }
    return false;
}

void addresses_demote(CURL *curl)
{
    const char *ip = NULL;
    long port = 0;
    curl_easy_getinfo(curl, CURLINFO_PRIMARY_IP, &ip);
    curl_easy_getinfo(curl, CURLINFO_PRIMARY_PORT, &port);
    if (ip != NULL && port > 0) {
        set_failed(ip, port, true);
    }
}
