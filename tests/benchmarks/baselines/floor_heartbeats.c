/* The least that the return of a population of workers costs: a bare server that accepts
 * connections, and answers each heartbeat with a fixed text. It has no members, no log and no
 * election.
 *
 *     floor_heartbeats PORT LEADER_PORT
 *
 * If the ports differ, it redirects every heartbeat. Otherwise it accepts those that say
 * "wait_ms":0, and holds all others for ever. A request must arrive in one piece. */
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "rpc/base/ensure.h"

enum { EVENTS_AT_ONCE = 256, REQUEST_BYTES = 4096, BACKLOG = 65535 };

static char *joined, *renewed, *redirected;

static char *answer_of(const char *head, const char *body)
{
    char *text;
    ensure(asprintf(&text, "HTTP/1.1 %s\r\nContent-Length: %zu\r\n\r\n%s", head, strlen(body),
                    body) > 0);
    return text;
}

static void watch(int set, int fd)
{
    ensure(epoll_ctl(set, EPOLL_CTL_ADD, fd, &(struct epoll_event){EPOLLIN, {.fd = fd}}) == 0);
}

static void serve(int fd)
{
    char request[REQUEST_BYTES];
    ssize_t count = recv(fd, request, sizeof request - 1, 0);
    if (count <= 0) {
        close(fd);
        return;
    }
    request[count] = '\0';
    if (strstr(request, "\"wait_ms\":0") != NULL) {
        const char *accepted = strstr(request, "\"version\":0") != NULL ? joined : renewed;
        const char *text = redirected != NULL ? redirected : accepted;
        send(fd, text, strlen(text), MSG_NOSIGNAL);
    }
}

static int listen_at(uint16_t port)
{
    struct sockaddr_in at = {AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {0}};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    ensure(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) == 0);
    ensure(setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)) == 0);
    ensure(bind(fd, (struct sockaddr *)&at, sizeof at) == 0 && listen(fd, BACKLOG) == 0);
    return fd;
}

int main(int argc, char **argv)
{
    if (argc != 3) {
        fprintf(stderr, "usage: floor_heartbeats PORT LEADER_PORT\n");
        return 2;
    }
    char head[64];
    snprintf(head, sizeof head, "307 Elsewhere\r\nLocation: http://127.0.0.1:%.5s/", argv[2]);
    redirected = strcmp(argv[1], argv[2]) != 0 ? answer_of(head, "") : NULL;
    renewed = answer_of("200 OK", "{\"version\":1,\"valid_ms\":600000}");
    joined = answer_of("200 OK",
                       "{\"version\":1,\"valid_ms\":600000,"
                       "\"shards\":{\"bots/bot-0\":{\"owner_epoch\":1}}}");
    int set = epoll_create1(0);
    int listener = listen_at((uint16_t)strtoul(argv[1], NULL, 10));
    watch(set, listener);
    for (;;) {
        struct epoll_event events[EVENTS_AT_ONCE];
        for (int i = 0, count = epoll_wait(set, events, EVENTS_AT_ONCE, -1); i < count; i++) {
            if (events[i].data.fd != listener) {
                serve(events[i].data.fd);
                continue;
            }
            for (int fd; (fd = accept(listener, NULL, NULL)) >= 0;) {
                watch(set, fd);
            }
        }
    }
}
