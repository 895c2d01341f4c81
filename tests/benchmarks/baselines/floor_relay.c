/* The least that it costs to carry bytes from socket to socket: a thread for each direction of each
 * connection, which waits in splice() and looks at no byte. The gateway's costs are compared with
 * this. With GATHER_BYTES above 0 it reads the length of each frame, and sleeps until so many bytes
 * have come or the frame is whole. That is slower, and takes less processor time.
 *
 *     floor_relay ADDRESS PORT TO_ADDRESS TO_PORT GATHER_BYTES */
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { PIPE_BYTES = 1 << 20, PACKET_BYTES = 1 << 16 };

static size_t gather_bytes;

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

/* Returns how many bytes have passed. With 0, a connection has ended. */
static size_t pass(const struct way *way, const int ends[2], size_t most)
{
    ssize_t got = splice(way->from, NULL, ends[1], NULL, most, 0);
    for (ssize_t held = got, sent; held > 0; held -= sent) {
        if ((sent = splice(ends[0], NULL, way->to, NULL, (size_t)held, 0)) <= 0) {
            return 0;
        }
    }
    return got < 0 ? 0 : (size_t)got;
}

static void gather(int fd, size_t len)
{
    setsockopt(fd, SOL_SOCKET, SO_RCVLOWAT, &(int){(int)len}, sizeof(int));
    poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, -1);
    setsockopt(fd, SOL_SOCKET, SO_RCVLOWAT, &(int){1}, sizeof(int));
}

static bool pass_frame(const struct way *way, const int ends[2])
{
    uint32_t len;
    if (recv(way->from, &len, sizeof len, MSG_PEEK | MSG_WAITALL) != sizeof len) {
        return false;
    }
    for (size_t left = sizeof len + ntohl(len), passed; left > 0; left -= passed) {
        if (left > PACKET_BYTES) {
            gather(way->from, left < gather_bytes ? left : gather_bytes);
        }
        if ((passed = pass(way, ends, left)) == 0) {
            return false;
        }
    }
    return true;
}

static void *carry(void *ctx)
{
    struct way *way = ctx;
    int ends[2];
    require(pipe(ends) == 0, "pipe");
    fcntl(ends[0], F_SETPIPE_SZ, PIPE_BYTES);
    for (bool is_open = true; is_open;) {
        is_open = gather_bytes > 0 ? pass_frame(way, ends) : pass(way, ends, PIPE_BYTES) > 0;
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
    if (argc != 6) {
        fprintf(stderr, "usage: floor_relay ADDRESS PORT TO_ADDRESS TO_PORT GATHER_BYTES\n");
        return 2;
    }
    gather_bytes = strtoul(argv[5], NULL, 10);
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
