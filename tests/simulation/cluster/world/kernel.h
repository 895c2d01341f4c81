/* Interfaces between the parts of the simulated operating system and libuv, top down:
 *
 *   node.c         machines: power, clocks, process faults
 *   process.c      one rosterd process: fibers, descriptors, memory
 *   loop.c         libuv: loop, timers, check, prepare, signals
 *   stream.c       libuv: TCP
 *   pool.c         libuv: thread pool; the thread that writes the log
 *   files.c        POSIX file calls and uv_fs_*
 *   system.c       clocks, random numbers, exit and other POSIX calls
 *   disk.c         file operations; memfs.c: contents; disk_damage.c: corruption
 *   tcp.c          segments; endpoint.c, listener.c: sockets; link.c: latency and loss
 *   network.c      connections of simulated clients */
#ifndef TESTS_SIMULATION_CLUSTER_WORLD_KERNEL_H
#define TESTS_SIMULATION_CLUSTER_WORLD_KERNEL_H

#include <uv.h>

#include "tests/simulation/cluster/world/disk.h"
#include "tests/simulation/cluster/world/fiber.h"
#include "tests/simulation/cluster/world/heap.h"
#include "tests/simulation/cluster/world/network.h"
#include "tests/simulation/cluster/world/node.h"
#include "tests/simulation/cluster/world/world.h"

#define WORLD_NEVER INT64_MAX

/* Kinds for world_hash_event(). */
enum {
    HASH_BOOT = 1,
    HASH_END,
    HASH_DELIVER,
    HASH_CONNECT,
    HASH_BREAK,
    HASH_DISK,
    HASH_LOG,
    HASH_CLIENT_BYTES
};

/* ---- trace.c ---- */

void trace_open(bool is_traced);
void trace_close(void);

/* ---- process.c ---- */

enum descriptor_kind {
    DESCRIPTOR_FREE,
    DESCRIPTOR_FILE,
    DESCRIPTOR_SOCKET,
    DESCRIPTOR_EVENT, /* an eventfd, through which libraft learns that a write has completed */
    DESCRIPTOR_NULL   /* /dev/null */
};

struct disk_handle;
struct socket;

struct descriptor {
    enum descriptor_kind kind;
    struct disk_handle *file;
    struct socket *socket;
    uint64_t
        count; /* of an eventfd; of the file with the peers' secret: 1 until it has been read */
};

/* Code that runs in a fiber of a process. */
struct kernel_task {
    struct process *process;
    struct fiber *fiber;
    void (*fn)(void *arg);
    void *arg;
    uint64_t event;  /* of the event that continues it; 0: none */
    bool is_waiting; /* waits for task_wake() or for its event */
    bool is_held;    /* it could continue, but the process is stopped */
    struct kernel_task *next;
};

struct loop {
    uv_loop_t *uv;
    struct kernel_task *task; /* the fiber that runs it */
    uv_timer_t **timers;
    size_t timers_count, timers_cap;
    struct socket *ready_first, **ready_last; /* sockets to which something has happened */
    /* whose writes are done, or that have to report an error */
    struct socket *pending_first, **pending_last;
    void *done_first, **done_last; /* struct work that the pool has finished */
    uv_poll_t *polls;              /* started */
    uv_signal_t *signals[32];
    uint32_t signals_raised;
    size_t active; /* handles and requests that keep the loop running */
    int64_t iteration_end_us;
    bool is_polling; /* its task waits for events */
};

struct process {
    int node;
    uint64_t incarnation;
    struct heap heap;
    struct loop loop;
    struct kernel_task *tasks;
    struct descriptor *descriptors;
    int descriptors_count;
    struct socket *sockets;
    unsigned works_running;
    void *works_first, **works_last; /* struct work that waits for a thread of the pool */
    const struct server *server;
    struct config *config;
    int64_t booted_us;
    unsigned steps;
    /* counted down at each step of I/O; the process ends when one of them gets to 0 */
    unsigned kill_at, power_at, stop_at;
    enum node_end ending; /* if set, the process ends when the running task leaves */
    int status;
    bool is_gone; /* the rest of the process is being freed */
};

/* Returns NULL outside of nodes. */
struct process *process_current(void);
struct process *process_new(int node, uint64_t incarnation);
/* Runs [fn] in a fiber from [at_us] on. */
struct kernel_task *process_start_task(struct process *process,
                                       void (*fn)(void *arg),
                                       void *arg,
                                       int64_t at_us);
/* Ends the process from outside. With [has_power] the kernel continues, and closes the process's
 * connections. */
void process_end(struct process *process, bool has_power);
/* The process calls this to end itself. Does not return. */
[[noreturn]] void process_quit(enum node_end ending, int status);
/* Continues the tasks that were held. */
void process_continue(struct process *process);
/* Counts a step of I/O. Does not return if the process ends here. */
void process_step(void);

/* The running task waits until this time, or until it is woken. */
void task_wait(int64_t until_us);
/* The running task waits for this time, whatever happens. */
void task_sleep(int64_t wait_us);
struct kernel_task *task_running(void);
void task_wake(struct kernel_task *task, int64_t at_us);

/* The lowest free one. */
int descriptor_new(struct process *process, enum descriptor_kind kind);
/* NULL: not open. */
struct descriptor *descriptor_get(int fd);
int descriptor_close(int fd);

/* ---- node.c ---- */

void machines_open(void);
void machines_close(void);
/* Like node_boot(), but runs another program, which ends with process_quit(). */
bool node_start(int node, void (*run)(void *process));
struct process *node_process(int node);
/* The node's process has ended by itself, or at a step. */
void node_process_ended(struct process *process, enum node_end ending, int status);
void node_log(struct process *process, const char *line, size_t len);
/* Whether the node is stopped or frozen, so that its tasks are held. */
bool node_is_halted(int node);
void node_halt_self(void); /* SIGSTOP, from within */
int64_t node_monotonic_us(int node);
int64_t node_wall_us(int node);
/* The world's time at which the node's monotonic clock will show this time. */
int64_t node_when_us(int node, int64_t monotonic_us);
int64_t node_iteration_cost_us(int node);
/* Finds a host by name ("n3") or address; 0: there is no such host. */
int node_host_of(const char *name);

/* ---- loop.c ---- */

enum { HANDLE_ACTIVE = 1, HANDLE_CLOSING = 2, HANDLE_CLOSED = 4, HANDLE_READING = 8 };

void loop_open(struct loop *loop);
void loop_close(struct loop *loop);
struct loop *loop_current(void);
/* Wakes the loop if it waits for events. */
void loop_wake(struct process *process);
void loop_raise(struct process *process, int signal);
void loop_handle_init(uv_loop_t *uv, uv_handle_t *handle, uv_handle_type type);
void loop_handle_start(uv_handle_t *handle);
void loop_handle_stop(uv_handle_t *handle);

/* ---- stream.c ---- */

struct endpoint;
struct listener;

/* A socket of a process, which a uv_tcp_t uses. */
struct socket {
    struct process *process;
    struct socket *next, **link; /* of its process */
    uv_stream_t *stream;         /* NULL: the end of a pipe that has no handle yet */
    struct endpoint *endpoint;
    struct listener *listener;
    int fd; /* -1: none yet */
    uint16_t port;
    int64_t user_timeout_us;
    int keepalive_s;
    bool is_ready, is_pending; /* in a list of the loop's */
    struct socket *next_ready, *next_pending;
    uv_connect_t *connect;
    bool has_accepted;
    bool is_paused; /* a listener whose callback has left a connection for a later uv_accept() */
    uv_write_t *writes_first, *writes_last; /* not sent completely */
    uv_write_t *done_first, *done_last;     /* to be called back */
};

void socket_ready(struct socket *socket);
void socket_io(struct socket *socket);
void socket_run_pending(struct socket *socket);
/* uv_close()'s two halves. */
void socket_close(uv_stream_t *stream);
void socket_finish_close(uv_stream_t *stream);
/* The endpoint's process has ended. If the machine has power, its kernel closes the connection. */
void socket_drop(struct socket *socket, bool has_power);

/* ---- pool.c ---- */

void pool_run_done(struct loop *loop);

/* ---- tcp.c ---- */

struct endpoint_owner {
    void (*changed)(void *ctx, struct endpoint *endpoint); /* its state or data has changed */
    void *ctx;
};

enum endpoint_state { ENDPOINT_CONNECTING, ENDPOINT_OPEN, ENDPOINT_BROKEN };

void network_open(void);
void network_close_all(void);

/* Begins to connect. The owner is notified when the state changes. */
struct endpoint *endpoint_connect(int from_host,
                                  int to_host,
                                  uint16_t port,
                                  struct endpoint_owner owner);
void endpoint_own(struct endpoint *endpoint, struct endpoint_owner owner);
void endpoint_set_timeouts(struct endpoint *endpoint, int64_t user_timeout_us, int keepalive_s);
enum endpoint_state endpoint_state(const struct endpoint *endpoint);
int endpoint_error(const struct endpoint *endpoint); /* of a broken one: UV_E... */
/* Returns how many bytes were taken, which is at most the room that there is. */
size_t endpoint_send(struct endpoint *endpoint, const void *bytes, size_t len);
size_t endpoint_send_space(const struct endpoint *endpoint);
size_t endpoint_unsent(const struct endpoint *endpoint);
/* Reads at most [len] bytes. Returns 0 if there are none. */
size_t endpoint_receive(struct endpoint *endpoint, void *bytes, size_t len);
bool endpoint_has_bytes(const struct endpoint *endpoint);
bool endpoint_is_finished(const struct endpoint *endpoint); /* nothing more will come */
/* The owner gives the endpoint up. Sends a FIN behind the written bytes, or an RST if bytes are
 * unread. */
void endpoint_close(struct endpoint *endpoint);
void endpoint_reset(struct endpoint *endpoint);
/* The endpoint's machine has lost power, and the other side is not notified. */
void endpoint_vanish(struct endpoint *endpoint);
int endpoint_remote_host(const struct endpoint *endpoint);
uint16_t endpoint_local_port(const struct endpoint *endpoint);
uint16_t endpoint_remote_port(const struct endpoint *endpoint);
uint64_t endpoint_number(const struct endpoint *endpoint);

/* NULL: the port is taken. */
struct listener *listener_new(int host, uint16_t port, int backlog, struct endpoint_owner owner);
struct endpoint *listener_accept(struct listener *listener); /* NULL: none waits */
bool listener_has_waiting(const struct listener *listener);
void listener_close(struct listener *listener, bool has_power);

/* ---- link.c ---- */

void links_open(void);
int64_t link_latency_us(int from, int to);
/* Queues [len] bytes for the link. Returns when the last of them leaves the sender. */
int64_t link_transmit(int from, int to, size_t len);
bool link_is_held(int from, int to);
/* Whether a packet that arrives now gets through. */
bool link_passes(int from, int to);
void link_count(bool was_delivered);
int link_splitting(void);
/* tcp.c: continues packets that waited. */
void tcp_released(int from, int to);

/* ---- disk.c ---- */

struct disk;

void disks_open(void);
void disks_close(void);
/* Leaves on the disk what a power failure leaves. */
void disk_lose_power(int node);

/* All of these return 0 or more, or a negative errno, and count as steps of the running process. */
int disk_open_file(int node, const char *path, int flags, struct disk_handle **handle);
void disk_close_file(struct disk_handle *handle);
long disk_read(struct disk_handle *handle, void *bytes, size_t len);
long disk_write(struct disk_handle *handle, const void *bytes, size_t len, int64_t offset);
int disk_sync(struct disk_handle *handle);
int disk_allocate(struct disk_handle *handle, uint64_t size);
int disk_resize(struct disk_handle *handle, uint64_t size);
int disk_make_dir(int node, const char *path);
int disk_rename(int node, const char *from, const char *to);
int disk_unlink(int node, const char *path);
struct disk_stat {
    bool is_dir;
    uint64_t size;
};
int disk_stat(int node, const char *path, struct disk_stat *found);
int disk_stat_handle(struct disk_handle *handle, struct disk_stat *found);
const char *disk_handle_path(const struct disk_handle *handle);
/* The names in a directory, in the order in which they were made. The memory is the world's. */
int disk_list(int node, const char *path, char ***names, size_t *count);
void disk_list_free(char **names, size_t count);

/* ---- system.c ---- */

[[noreturn]] void system_end_process(int status);

#endif
