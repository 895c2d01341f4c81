#include "tests/benchmarks/loadgen/web_client.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/time.h>
#include <unistd.h>

#include "rpc/base/ensure.h"

enum {
    SPARE_FILES = 100,
    REST_MS = 50,
    RESPONSE_MS = 1000,
    EVENTS_AT_ONCE = 64,
    READ_BYTES = 65536
};

/* The sockets have a poll set of their own, because libuv spends further system calls on each. */
static struct {
    uv_poll_t poll;
    int set;
    struct sockaddr_in nodes[WEB_CLIENT_NODES];
    int nodes_count;
    int clients_count;
    int idle_count;
    long files_max;
} all;

static int64_t us_of(struct timeval time)
{
    return time.tv_sec * 1000000 + time.tv_usec;
}

int64_t web_client_now_us(void)
{
    uv_timeval64_t now;
    uv_gettimeofday(&now);
    return now.tv_sec * 1000000 + now.tv_usec;
}

/* ---- Failures ---- */

static void hang_up(struct web_client *client)
{
    if (client->fd >= 0) {
        close(client->fd);
    }
    client->fd = -1;
    client->received.len = 0;
    uv_timer_stop(&client->timer);
}

/* The node has responded, and sends the client elsewhere. */
static void set_aside(struct web_client *client)
{
    if (all.clients_count + all.idle_count + SPARE_FILES < all.files_max) {
        ensure(epoll_ctl(all.set, EPOLL_CTL_DEL, client->fd, NULL) == 0);
        client->idle[client->node] = client->fd;
        client->fd = -1;
        all.idle_count++;
    }
}

static void on_rested(uv_timer_t *timer)
{
    struct web_client *client = (struct web_client *)timer;
    client->kind->ask(client);
}

static void try_next_node(struct web_client *client)
{
    hang_up(client);
    client->failures++;
    client->node = (client->node + client->stride) % all.nodes_count;
    uv_timer_start(&client->timer, on_rested, REST_MS, 0);
}

static bool receive(struct web_client *client);

/* The response may have come while this program was busy with other clients. */
static void on_timeout(uv_timer_t *timer)
{
    if (!receive((struct web_client *)timer)) {
        try_next_node((struct web_client *)timer);
    }
}

static void follow(struct web_client *client, const char *head)
{
    const char *location = strstr(head, "\r\nLocation: ");
    uint16_t port = 0;
    ensure(location != NULL && sscanf(location, " Location: http://%*[^:]:%hu", &port) == 1);
    hang_up(client);
    client->failures++;
    for (client->node = 0; all.nodes[client->node].sin_port != htons(port);) {
        ensure(++client->node < all.nodes_count);
    }
    client->kind->ask(client);
}

/* ---- Out ---- */

static void flush(struct web_client *client)
{
    struct buf *unsent = &client->unsent;
    ssize_t count = send(client->fd, unsent->data, unsent->len, MSG_NOSIGNAL);
    if (count > 0) {
        unsent->len -= (size_t)count;
        memmove(unsent->data, unsent->data + count, unsent->len);
    } else if (errno != EAGAIN) {
        try_next_node(client);
    }
}

void web_client_send(struct web_client *client, const char *req, const char *body, int64_t hold_ms)
{
    size_t room = strlen(req) + strlen(body) + 128;
    bool is_new = client->fd < 0;
    client->unsent.len = 0;
    client->unsent.len = (size_t)snprintf((char *)buf_reserve(&client->unsent, room), room,
                                          "%s HTTP/1.1\r\nHost: roster\r\nContent-Length: %zu\r\n"
                                          "Content-Type: application/json\r\n\r\n%s",
                                          req, strlen(body), body);
    client->sent_us = web_client_now_us();
    uv_update_time(client->timer.loop);
    uv_timer_start(&client->timer, on_timeout, (uint64_t)hold_ms + RESPONSE_MS, 0);
    if (is_new && client->idle[client->node] != 0) {
        client->fd = client->idle[client->node];
        client->idle[client->node] = 0;
        all.idle_count--;
    } else if (is_new) {
        client->fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
        ensure(setsockopt(client->fd, SOL_SOCKET, SO_TIMESTAMP, &(int){1}, sizeof(int)) == 0);
        (void)connect(client->fd, (struct sockaddr *)&all.nodes[client->node], sizeof all.nodes[0]);
    }
    flush(client); /* It also finds out whether the connection was refused. */
    if (is_new && client->fd >= 0) {
        struct epoll_event event = {EPOLLIN | EPOLLOUT | EPOLLET, {.ptr = client}};
        ensure(epoll_ctl(all.set, EPOLL_CTL_ADD, client->fd, &event) == 0);
    }
}

void web_client_interrupt(struct web_client *client)
{
    hang_up(client);
    client->kind->ask(client);
}

/* ---- In ---- */

static void accept_response(struct web_client *client, const char *body)
{
    json_t *response = json_loadb(body, client->response_bytes, 0, NULL);
    ensure(response != NULL || client->response_bytes == 0);
    client->accepted_us = client->sent_us;
    client->received.len = 0;
    bool continues = client->kind->take(client, response);
    json_decref(response);
    client->failures = 0;
    if (continues) {
        client->kind->ask(client);
    } else {
        hang_up(client);
    }
}

/* Returns false if the response is not complete. */
static bool take_response(struct web_client *client)
{
    const char *head = (const char *)client->received.data;
    const char *end = strstr(head, "\r\n\r\n");
    const char *length = strstr(head, "\r\nContent-Length:");
    if (end == NULL) {
        return false;
    }
    const char *body = end + strlen("\r\n\r\n");
    client->response_bytes = length == NULL ? 0 : strtoul(strchr(length, ':') + 1, NULL, 10);
    if (client->received.len < (size_t)(body - head) + client->response_bytes) {
        return false;
    }
    long status = strtol(head + strlen("HTTP/1.1"), NULL, 10);
    if (status == 200 || status == 204) {
        accept_response(client, body);
    } else if (status == 307) {
        set_aside(client);
        follow(client, head);
    } else if (status >= 500) {
        set_aside(client);
        try_next_node(client);
    } else {
        fprintf(stderr, "Status %ld came %lld ms after the last accepted request was sent: %s\n",
                status, (long long)(client->received_us - client->accepted_us) / 1000, body);
        exit(1);
    }
    return true;
}

/* Returns false if the request is still under way. */
static bool receive(struct web_client *client)
{
    static char bytes[READ_BYTES];
    alignas(struct cmsghdr) char stamp[CMSG_SPACE(sizeof(struct timeval))];
    do {
        struct msghdr message = {.msg_iov = &(struct iovec){bytes, sizeof bytes},
                                 .msg_iovlen = 1,
                                 .msg_control = stamp,
                                 .msg_controllen = sizeof stamp};
        ssize_t count = recvmsg(client->fd, &message, 0);
        if (count < 0 && errno == EAGAIN) {
            return false;
        } else if (count <= 0) {
            try_next_node(client);
            return true;
        }
        struct cmsghdr *first = CMSG_FIRSTHDR(&message);
        client->received_us = first == NULL ? web_client_now_us()
                                            : us_of(*(struct timeval *)(void *)CMSG_DATA(first));
        buf_append(&client->received, bytes, (size_t)count);
        *buf_reserve(&client->received, 1) = '\0';
    } while (!take_response(client));
    return true;
}

static void on_readable(uv_poll_t *poll, int status, int flags)
{
    struct epoll_event events[EVENTS_AT_ONCE];
    (void)poll;
    (void)status;
    (void)flags;
    for (int i = 0, count = epoll_wait(all.set, events, EVENTS_AT_ONCE, 0); i < count; i++) {
        struct web_client *client = events[i].data.ptr;
        if (events[i].events != EPOLLOUT) {
            receive(client);
        } else if (client->unsent.len > 0) {
            flush(client);
        }
    }
}

/* ---- The beginning ---- */

void web_client_start(struct web_client *client, const struct web_client_kind *kind, int node)
{
    ensure(node >= 0 && node < all.nodes_count);
    ensure(uv_timer_init(all.poll.loop, &client->timer) == 0);
    client->kind = kind;
    client->fd = -1;
    client->node = node;
    client->stride = all.clients_count++ % 2 == 0 ? 1 : all.nodes_count - 1;
    kind->ask(client);
}

bool web_client_init_all(uv_loop_t *loop, const char *nodes)
{
    for (int len; *nodes != '\0'; nodes += len + (nodes[len] == ',')) {
        char host[16];
        uint16_t port;
        if (all.nodes_count == WEB_CLIENT_NODES ||
            sscanf(nodes, "%15[^:]:%hu%n", host, &port, &len) < 2 ||
            uv_ip4_addr(host, port, &all.nodes[all.nodes_count++]) != 0) {
            return false;
        }
    }
    all.files_max = sysconf(_SC_OPEN_MAX);
    all.set = epoll_create1(0);
    ensure(uv_poll_init(loop, &all.poll, all.set) == 0);
    ensure(uv_poll_start(&all.poll, UV_READABLE, on_readable) == 0);
    return all.nodes_count > 0;
}
