#include "raftlog/disk/blocking_write.h"

#include <errno.h>
#include <linux/aio_abi.h>
#include <stdint.h>
#include <string.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#include "raftlog/disk/write_thread.h"
#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"

/* The probe returns a RAFT_* error, the others a negative errno. */
typedef int probe_fn(const char *dir, size_t *direct_block, bool *is_async, char *error);
typedef int setup_fn(unsigned count, aio_context_t *context);
typedef int destroy_fn(aio_context_t context);
typedef int submit_fn(aio_context_t context, long count, struct iocb **requests);
typedef int collect_fn(aio_context_t context,
                       long min,
                       long max,
                       struct io_event *events,
                       struct timespec *timeout);
probe_fn __real_UvFsProbeCapabilities, __wrap_UvFsProbeCapabilities;
setup_fn __wrap_UvOsIoSetup;
destroy_fn __wrap_UvOsIoDestroy;
submit_fn __wrap_UvOsIoSubmit;
collect_fn __wrap_UvOsIoGetevents;

static _Atomic bool lacks_direct_io;

/* Stands for an AIO context, of which libraft has one for each open segment. */
struct segment_writer {
    struct write_thread_job job; /* the first member */
    const struct iocb *request;  /* NULL: no write is in flight */
    _Atomic int64_t result;
};

static struct segment_writer *writer_of(aio_context_t context)
{
    return (struct segment_writer *)(uintptr_t)context;
}

bool blocking_write_lacks_direct_io(void)
{
    return lacks_direct_io;
}

int __wrap_UvFsProbeCapabilities(const char *dir, size_t *direct_block, bool *is_async, char *error)
{
    int rv = __real_UvFsProbeCapabilities(dir, direct_block, is_async, error);
    /* File systems reject O_DIRECT in many ways. A broken disk still fails the first real write. */
    if (rv != 0 && strstr(error, "probe Direct I/O") != NULL) {
        lacks_direct_io = true;
        *direct_block = 0;
        error[0] = '\0';
        rv = 0;
    }
    *is_async = true; /* submitting never blocks here, whatever the file system */
    write_thread_start();
    return rv;
}

static void write_and_notify(struct write_thread_job *job)
{
    struct segment_writer *writer = (struct segment_writer *)job;
    const struct iocb *request = writer->request;
    const struct iovec *data = (const struct iovec *)(uintptr_t)request->aio_buf;
    int event_fd = (int)request->aio_resfd;
    ssize_t n;
    do {
        n = pwrite((int)request->aio_fildes, data->iov_base, data->iov_len, request->aio_offset);
    } while (n < 0 && errno == EINTR);
    writer->result = n < 0 ? -errno : n; /* libraft treats a short write as a failure */

    /* The loop may free the writer as soon as it sees this. */
    uint64_t completed = 1;
    ensure(write(event_fd, &completed, sizeof completed) == sizeof completed);
}

int __wrap_UvOsIoSetup(unsigned count, aio_context_t *context)
{
    ensure(count == 1);
    struct segment_writer *writer = memory_new(sizeof *writer);
    writer->job.run = write_and_notify;
    *context = (aio_context_t)(uintptr_t)writer;
    return 0;
}

int __wrap_UvOsIoDestroy(aio_context_t context)
{
    struct segment_writer *writer = writer_of(context);
    ensure(writer->request == NULL); /* libraft closes a segment only after its last write */
    free(writer);
    return 0;
}

int __wrap_UvOsIoSubmit(aio_context_t context, long count, struct iocb **requests)
{
    struct segment_writer *writer = writer_of(context);
    const struct iocb *request = requests[0];
    /* libraft's probe would wait for its write in the calling thread. */
    if ((request->aio_flags & IOCB_FLAG_RESFD) == 0) {
        errno = EOPNOTSUPP;
        return -EOPNOTSUPP;
    }
    ensure(count == 1 && request->aio_lio_opcode == IOCB_CMD_PWRITEV && request->aio_nbytes == 1);
    ensure(writer->request == NULL);
    writer->request = request;
    write_thread_submit(&writer->job);
    return 0;
}

/* libraft calls this when it has read the eventfd. */
int __wrap_UvOsIoGetevents(aio_context_t context,
                           long min,
                           long max,
                           struct io_event *events,
                           struct timespec *timeout)
{
    (void)min;
    (void)max;
    (void)timeout;
    struct segment_writer *writer = writer_of(context);
    events[0] = (struct io_event){.data = writer->request->aio_data, .res = writer->result};
    writer->request = NULL;
    return 1;
}
