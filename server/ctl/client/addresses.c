#include "server/ctl/client/addresses.h"

#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { FAILED_MAX = 64, SOCKETS_MAX = 64 };

/* ---- Failed addresses ---- */

/* A ring buffer. An address is listed from the attempt to connect until its first good response. */
static thread_local struct dialed_address failed[FAILED_MAX];
static thread_local size_t failed_next;

static bool is_same(const struct dialed_address *a, const struct dialed_address *b)
{
    return a->port == b->port && strcmp(a->ip, b->ip) == 0;
}

static int find(const struct dialed_address *address)
{
    for (int i = 0; i < FAILED_MAX; i++) {
        if (is_same(&failed[i], address)) {
            return i;
        }
    }
    return -1;
}

static void set_failed(const struct dialed_address *address, bool has_failed)
{
    int at = find(address);
    if (at >= 0 && !has_failed) {
        failed[at].port = 0;
    } else if (at < 0 && has_failed) {
        failed[failed_next] = *address;
        failed_next = (failed_next + 1) % FAILED_MAX;
    }
}

/* ---- Sockets ---- */

/* The open sockets of libcurl. A later request may get one of them from the pool. */
static thread_local struct {
    curl_socket_t fd;
    struct dialed_address address;
} sockets[SOCKETS_MAX];

static bool parse(const struct sockaddr *raw, socklen_t len, struct dialed_address *address)
{
    char service[8];
    if (getnameinfo(raw, len, address->ip, sizeof address->ip, service, sizeof service,
                    NI_NUMERICHOST | NI_NUMERICSERV) != 0) {
        return false;
    }
    address->port = strtol(service, NULL, 10);
    return true;
}

static void remember_socket(curl_socket_t fd, const struct dialed_address *address)
{
    for (int i = 0; i < SOCKETS_MAX; i++) {
        if (sockets[i].address.port == 0) {
            sockets[i].fd = fd;
            sockets[i].address = *address;
            return;
        }
    }
}

static curl_socket_t open_socket(void *ctx, curlsocktype purpose, struct curl_sockaddr *to)
{
    struct addresses *addresses = ctx;
    (void)purpose;
    struct dialed_address address = {.port = 0};
    if (parse(&to->addr, to->addrlen, &address)) {
        int at = find(&address);
        if (at >= 0 && !addresses->tries_all) {
            addresses->skipped |= UINT64_C(1) << at;
            return CURL_SOCKET_BAD;
        }
        set_failed(&address, true);
    }

    curl_socket_t fd = socket(to->family, to->socktype | SOCK_CLOEXEC, to->protocol);
    if (fd != CURL_SOCKET_BAD) {
        remember_socket(fd, &address);
    }
    return fd;
}

static int close_socket(void *ctx, curl_socket_t fd)
{
    (void)ctx;
    for (int i = 0; i < SOCKETS_MAX; i++) {
        if (sockets[i].fd == fd) {
            sockets[i].address.port = 0;
        }
    }
    return close(fd);
}

/* libcurl does not tell a request's socket until the request has ended, but only its two ends. */
static bool has_ends(curl_socket_t fd, int local_port, const struct dialed_address *peer)
{
    struct sockaddr_storage raw;
    socklen_t len = sizeof raw;
    struct dialed_address end;
    if (getsockname(fd, (struct sockaddr *)&raw, &len) != 0) {
        return false;
    }
    if (!parse((struct sockaddr *)&raw, len, &end) || end.port != local_port) {
        return false;
    }

    len = sizeof raw;
    if (getpeername(fd, (struct sockaddr *)&raw, &len) != 0) {
        return false;
    }
    return parse((struct sockaddr *)&raw, len, &end) && is_same(&end, peer);
}

/* ---- Requests ---- */

int addresses_on_connected(void *addresses, char *ip, char *local_ip, int port, int local_port)
{
    (void)local_ip;
    /* The default also suits a libcurl that reports the dialed address itself. */
    struct dialed_address connected = {.port = port};
    snprintf(connected.ip, sizeof connected.ip, "%s", ip);
    for (int i = 0; i < SOCKETS_MAX; i++) {
        if (sockets[i].address.port != 0 && has_ends(sockets[i].fd, local_port, &connected)) {
            connected = sockets[i].address;
            break;
        }
    }
    ((struct addresses *)addresses)->connected = connected;
    return CURL_PREREQFUNC_OK;
}

void addresses_apply(struct addresses *addresses, CURL *curl)
{
    *addresses = (struct addresses){0};
    curl_easy_setopt(curl, CURLOPT_OPENSOCKETFUNCTION, open_socket);
    curl_easy_setopt(curl, CURLOPT_OPENSOCKETDATA, addresses);
    curl_easy_setopt(curl, CURLOPT_CLOSESOCKETFUNCTION, close_socket);
    curl_easy_setopt(curl, CURLOPT_PREREQFUNCTION, addresses_on_connected);
    curl_easy_setopt(curl, CURLOPT_PREREQDATA, addresses);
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
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    /* Without a connection, each address that was tried is still listed as failed. */
    if (addresses->connected.port != 0) {
        bool is_server_error = status >= 500;
        set_failed(&addresses->connected, code != CURLE_OK || is_server_error);
        if (is_server_error) {
            drop_connection(curl, addresses->connected.ip);
        }
    }
    return false;
}

void addresses_demote(const struct addresses *addresses)
{
    if (addresses->connected.port != 0) {
        set_failed(&addresses->connected, true);
    }
}
