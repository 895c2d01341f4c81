/* One end of a connection, as its owner uses it. */
#include <string.h>

#include "rpc/base/ensure.h"
#include "tests/simulation/cluster/world/tcp.h"

enum { SEND_BYTES_MAX = 256 * 1024 };

void endpoint_own(struct endpoint *end, struct endpoint_owner owner)
{
    end->owner = owner;
    end->is_owned = true;
}

enum endpoint_state endpoint_state(const struct endpoint *end)
{
    return end->state;
}

int endpoint_error(const struct endpoint *end)
{
    return end->error;
}

size_t endpoint_unsent(const struct endpoint *end)
{
    return end->unsent;
}

size_t endpoint_send(struct endpoint *end, const void *bytes, size_t len)
{
    if (end->state == ENDPOINT_BROKEN || end->is_closed) {
        return 0;
    }
    size_t room = end->unsent < SEND_BYTES_MAX ? SEND_BYTES_MAX - end->unsent : 0;
    len = len < room ? len : room;
    for (size_t at = 0; at < len;) {
        size_t n = len - at < TCP_SEGMENT_BYTES_MAX ? len - at : TCP_SEGMENT_BYTES_MAX;
        tcp_send_segment(end, (const char *)bytes + at, n, false);
        at += n;
    }
    return len;
}

bool endpoint_has_bytes(const struct endpoint *end)
{
    return end->received_end > end->received_at;
}

bool endpoint_is_finished(const struct endpoint *end)
{
    return end->has_fin && !endpoint_has_bytes(end);
}

size_t endpoint_receive(struct endpoint *end, void *bytes, size_t len)
{
    size_t there = end->received_end - end->received_at;
    len = len < there ? len : there;
    if (len > 1 && rng_per_mille(world_rng(WORLD_RNG_NETWORK), link_splitting())) {
        len = (size_t)rng_between(world_rng(WORLD_RNG_NETWORK), 1, (int64_t)len);
    }
    if (len > 0) {
        memcpy(bytes, end->received + end->received_at, len);
        end->received_at += len;
    }
    struct endpoint *from = end->peer;
    if (from->is_waiting && !link_is_held(from->host, end->host)) {
        from->is_waiting = false;
        tcp_resume(from);
    }
    return len;
}

static void disown(struct endpoint *end)
{
    end->is_owned = false;
    end->owner = (struct endpoint_owner){NULL, NULL};
    world_cancel(end->keepalive_event);
    end->keepalive_event = 0;
}

void endpoint_close(struct endpoint *end)
{
    bool has_unread = endpoint_has_bytes(end);
    if (end->state == ENDPOINT_OPEN && has_unread) {
        endpoint_reset(end);
        return;
    }
    if (end->state == ENDPOINT_OPEN && !end->is_closed) {
        end->is_closed = true;
        tcp_send_segment(end, NULL, 0, true);
    } else if (end->state == ENDPOINT_CONNECTING) {
        end->state = ENDPOINT_BROKEN;
        tcp_free_segments(end);
    }
    disown(end);
    tcp_maybe_free(end->connection);
}

void endpoint_reset(struct endpoint *end)
{
    tcp_free_segments(end);
    bool was_open = end->state == ENDPOINT_OPEN;
    end->state = ENDPOINT_BROKEN;
    disown(end);
    if (was_open && end->peer->state != ENDPOINT_BROKEN) {
        tcp_send_reset(end->peer);
    }
    tcp_maybe_free(end->connection);
}

void endpoint_vanish(struct endpoint *end)
{
    end->has_vanished = true;
    disown(end);
    tcp_maybe_free(end->connection);
}

int endpoint_remote_host(const struct endpoint *end)
{
    return end->peer->host;
}

uint16_t endpoint_remote_port(const struct endpoint *end)
{
    return end->peer->port;
}

uint64_t endpoint_number(const struct endpoint *end)
{
    return end->connection->number;
}
