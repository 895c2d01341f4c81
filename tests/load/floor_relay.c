/* The least that it costs to carry bytes from socket to socket: a thread for each direction of each
 * connection, which waits in splice() and looks at no byte. The gateway's costs are compared with
 * this.
 *
 *     floor_relay ADDRESS PORT TO_ADDRESS TO_PORT */
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { PIPE_BYTES = 1 << 20 };

struct way {
    int from, to; /* its own descriptors */
};

static void require(bool holds, const char *what)
{
    if (!holds) {
        perror(what);
        _exit(1);
    }
}

static void *carry(void *ctx)
{
    struct way *way = ctx;
    int ends[2];
    require(pipe(ends) == 0, "pipe");
    fcntl(ends[0], F_SETPIPE_SZ, PIPE_BYTES);
    ssize_t moved;
    while ((moved = splice(way->from, NULL, ends[1], NULL, PIPE_BYTES, 0)) > 0) {
        for (ssize_t held = moved; held > 0 && moved > 0; held -= moved) {
            moved = splice(ends[0], NULL, way->to, NULL, (size_t)held, 0);
        }
    }
    shutdown(way->to, SHUT_WR);
    close(ends[0]);
    close(ends[1]);
    close(way->from);
    close(way->to);
    free(way);
    return NULL;
}

static void begin_way(int from, int to)
{
    pthread_t thread;
    struct way *way = malloc(sizeof *way);
    require(way != NULL, "malloc");
    *way = (struct way){dup(from), dup(to)};
    setsockopt(to, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    require(pthread_create(&thread, NULL, carry, way) == 0, "pthread_create");
    pthread_detach(thread);
}

static struct sockaddr_in address_of(const char *host, const char *port)
{
    return (struct sockaddr_in){.sin_family = AF_INET,
                                .sin_port = htons((uint16_t)strtol(port, NULL, 10)),
                                .sin_addr = {inet_addr(host)}};
}

int main(int argc, char **argv)
{
    if (argc != 5) {
        fprintf(stderr, "usage: floor_relay ADDRESS PORT TO_ADDRESS TO_PORT\n");
        return 2;
    }
    struct sockaddr_in own = address_of(argv[1], argv[2]);
    struct sockaddr_in other = address_of(argv[3], argv[4]);
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    signal(SIGPIPE, SIG_IGN);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    require(bind(listener, (struct sockaddr *)&own, sizeof own) == 0, "bind");
    require(listen(listener, SOMAXCONN) == 0, "listen");
    puts("ready");
    fflush(stdout);
    for (;;) {
        int client = accept(listener, NULL, NULL);
        int broker = socket(AF_INET, SOCK_STREAM, 0);
        require(client >= 0, "accept");
        require(connect(broker, (struct sockaddr *)&other, sizeof other) == 0, "connect");
        begin_way(client, broker);
        begin_way(broker, client);
        close(client);
        close(broker);
    }
}
