#include "server/ctl/work/input.h"

#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/stat.h>

#include "rpc/base/buf.h"
#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"

struct input {
    uv_pipe_t pipe;
    uv_write_t request;
    struct buf writing; /* of the request; empty if there is none */
    struct buf queue;
    uint64_t put_bytes;
    uint64_t read_bytes;
    bool is_broken;
    bool is_closed; /* libuv no longer uses the pipe */
    bool is_freed;  /* nor does the caller */
};

struct input *input_new(uv_loop_t *loop, int *read_fd, int *error)
{
    uv_file ends[2];
    *error = uv_pipe(ends, 0, UV_NONBLOCK_PIPE);
    if (*error != 0) {
        return nullptr;
    }
    struct input *input = memory_new(sizeof *input);
    ensure(uv_pipe_init(loop, &input->pipe, 0) == 0);
    ensure(uv_pipe_open(&input->pipe, ends[1]) == 0);
    input->pipe.data = input;
    fchmod(ends[0], 0644); /* the command may switch to another user, and open /dev/stdin */
    *read_fd = ends[0];
    return input;
}

static void free_if_unused(struct input *input)
{
    if (input->is_closed && input->is_freed) {
        buf_close(&input->writing);
        buf_close(&input->queue);
        free(input);
    }
}

static void on_closed(uv_handle_t *handle)
{
    struct input *input = handle->data;
    input->is_closed = true;
    free_if_unused(input);
}

static bool is_open(const struct input *input)
{
    return !uv_is_closing((const uv_handle_t *)&input->pipe);
}

static void close_pipe(struct input *input)
{
    if (is_open(input)) {
        uv_close((uv_handle_t *)&input->pipe, on_closed);
    }
}

void input_free(struct input *input)
{
    input->is_freed = true;
    close_pipe(input);
    free_if_unused(input);
}

static int append(const char *bytes, size_t len, void *queue)
{
    buf_append(queue, bytes, len);
    return 0;
}

uint64_t input_put(struct input *input, json_t *event)
{
    size_t old_len = input->queue.len;
    /* ASCII is read alike in every locale, and some readers would end a line at U+2028. */
    ensure(json_dump_callback(event, append, &input->queue, JSON_ENSURE_ASCII) == 0);
    json_decref(event);
    buf_put_u8(&input->queue, '\n');
    input->put_bytes += input->queue.len - old_len;
    return input->put_bytes;
}

static void on_written(uv_write_t *request, int status)
{
    struct input *input = request->handle->data;
    input->writing.len = 0;
    input->is_broken |= status < 0;
}

static uint64_t count_read_bytes(const struct input *input)
{
    uv_os_fd_t fd;
    int in_pipe;
    ensure(uv_fileno((const uv_handle_t *)&input->pipe, &fd) == 0);
    ensure(ioctl(fd, FIONREAD, &in_pipe) == 0);
    size_t unwritten =
        input->queue.len + uv_stream_get_write_queue_size((const uv_stream_t *)&input->pipe);
    return input->put_bytes - unwritten - (uint64_t)in_pipe;
}

void input_flush(struct input *input)
{
    if (input->is_broken || !is_open(input)) {
        return;
    }
    if (input->read_bytes < input->put_bytes) {
        input->read_bytes = count_read_bytes(input);
    }
    if (input->writing.len > 0 || input->queue.len == 0) {
        return;
    }
    struct buf empty = input->writing;
    input->writing = input->queue;
    input->queue = empty;
    uv_buf_t bytes = uv_buf_init((char *)input->writing.data, (unsigned)input->writing.len);
    int error = uv_write(&input->request, (uv_stream_t *)&input->pipe, &bytes, 1, on_written);
    input->is_broken = error != 0;
}

bool input_end(struct input *input)
{
    if (input->is_broken || input->writing.len + input->queue.len == 0) {
        close_pipe(input);
    }
    return !is_open(input);
}

bool input_is_full(const struct input *input)
{
    return input->writing.len + input->queue.len >= INPUT_QUEUE_BYTES;
}

bool input_is_broken(const struct input *input)
{
    return input->is_broken;
}

bool input_is_neglected(const struct input *input)
{
    bool may_be_neglected = input->put_bytes > 0 && input->read_bytes == 0 && is_open(input);
    return may_be_neglected && count_read_bytes(input) == 0;
}

uint64_t input_read_bytes(const struct input *input)
{
    return input->read_bytes;
}
