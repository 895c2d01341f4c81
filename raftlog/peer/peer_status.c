#include "raftlog/peer/peer_status.h"

#include "rpc/base/ensure.h"
#include "rpc/base/reader.h"

enum { LENGTH_LEN = 4 };

struct disk_stall_waits disk_stall_to_report(const struct disk_stall *stall)
{
    if (!stall->is_active) {
        return (struct disk_stall_waits){0};
    }
    return stall->waits;
}

void disk_stall_on_report(struct disk_stall *stall, struct disk_stall_waits waits, uint64_t now_ms)
{
    /* The rest stays, so that the stall can still be reported after that peer has restarted. */
    stall->is_active = waits.longest_ms != 0;
    if (stall->is_active) {
        stall->waits = waits;
        stall->seen_ms = now_ms;
    }
}

void peer_status_encode(const struct peer_status *status, struct buf *out)
{
    ensure(status->checkpoints_count <= PEER_STATUS_CHECKPOINTS_MAX);
    size_t start = out->len;
    buf_put_be32(out, 0);
    buf_put_u8(out, (uint8_t)status->kind);
    buf_put_be64(out, status->number);
    buf_put_be64(out, status->term);
    buf_put_be64(out, status->last_index);
    buf_put_be64(out, status->acked_index);
    buf_put_be64(out, status->applied_index);
    buf_put_be64(out, (uint64_t)status->wall_ms);
    buf_put_u8(out, (uint8_t)status->join_state);
    buf_put_u8(out, status->is_disk_low);
    buf_put_u8(out, status->lacks_descriptors);
    buf_put_u8(out, (uint8_t)status->mtu);
    buf_put_be32(out, status->disk_stall.longest_ms);
    buf_put_be32(out, status->disk_stall.recent_ms);
    buf_put_u8(out, status->checkpoints_count);
    for (uint8_t i = 0; i < status->checkpoints_count; i++) {
        buf_put_be64(out, status->checkpoints[i].index);
        buf_put_be64(out, status->checkpoints[i].hash);
    }
    buf_put_be64(out, status->disk);
    buf_put_be16(out, (uint16_t)status->epoch.len);
    buf_append(out, status->epoch.data, status->epoch.len);
    buf_put_u8(out, status->is_catching_up);
    buf_set_be32(out, start, (uint32_t)(out->len - start - LENGTH_LEN));
}

bool peer_status_decode(struct span message, struct peer_status *status)
{
    struct reader reader = reader_of(message);
    *status = (struct peer_status){0};
    status->kind = (enum peer_status_kind)reader_u8(&reader);
    if (status->kind != PEER_STATUS_REQUEST && status->kind != PEER_STATUS_RESPONSE) {
        return false;
    }
    status->number = reader_be64(&reader);
    status->term = reader_be64(&reader);
    status->last_index = reader_be64(&reader);
    status->acked_index = reader_be64(&reader);
    status->applied_index = reader_be64(&reader);
    status->wall_ms = (int64_t)reader_be64(&reader);

    uint8_t join_state = reader_u8(&reader);
    uint8_t is_disk_low = reader_u8(&reader);
    uint8_t lacks_descriptors = reader_u8(&reader);
    uint8_t mtu = reader_u8(&reader);
    bool are_booleans = is_disk_low <= 1 && lacks_descriptors <= 1;
    if (join_state >= HELLO_JOIN_STATES || !are_booleans || mtu >= PEER_STATUS_MTU_VERDICTS) {
        return false;
    }
    status->join_state = (enum hello_join_state)join_state;
    status->is_disk_low = is_disk_low != 0;
    status->lacks_descriptors = lacks_descriptors != 0;
    status->mtu = (enum peer_status_mtu)mtu;
    status->disk_stall.longest_ms = reader_be32(&reader);
    status->disk_stall.recent_ms = reader_be32(&reader);

    status->checkpoints_count = reader_u8(&reader);
    if (status->checkpoints_count > PEER_STATUS_CHECKPOINTS_MAX) {
        return false;
    }
    for (uint8_t i = 0; i < status->checkpoints_count; i++) {
        status->checkpoints[i].index = reader_be64(&reader);
        status->checkpoints[i].hash = reader_be64(&reader);
    }

    status->disk = reader_be64(&reader);
    size_t epoch_len = reader_be16(&reader);
    const uint8_t *epoch = reader_take(&reader, epoch_len);
    status->is_catching_up = reader_u8(&reader) != 0;
    if (reader_is_failed(&reader)) {
        return false;
    }
    status->epoch = span_of(epoch, epoch_len);
    return true;
}
