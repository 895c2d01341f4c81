#include "raftlog/config_epoch.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"

struct config_epoch_address config_epoch_address_of(struct span host, uint16_t port)
{
    struct config_epoch_address address = {.port = port};
    if (host.len > 0) {
        memcpy(address.host, host.data, min(host.len, CONFIG_EPOCH_HOST_BYTES_MAX));
    }
    return address;
}

void config_epoch_add(struct config_epoch *epoch, const struct config_epoch_node *node)
{
    ensure(epoch->count < CONFIG_EPOCH_NODES_MAX && config_epoch_find(epoch, node->id) == NULL);
    size_t at = epoch->count++;
    for (; at > 0 && epoch->nodes[at - 1].id > node->id; at--) {
        epoch->nodes[at] = epoch->nodes[at - 1];
    }
    epoch->nodes[at] = *node;
    if (epoch->number == 0) {
        epoch->initial_voters_count = epoch->count;
        for (size_t i = 0; i < epoch->count; i++) {
            epoch->initial_voters[i] = epoch->nodes[i].id;
        }
    }
}

static void add_former(struct config_epoch *epoch, uint64_t id)
{
    if (config_epoch_find(epoch, id) == NULL && epoch->former_count < CONFIG_EPOCH_NODES_MAX) {
        epoch->former[epoch->former_count++] = id;
    }
}

void config_epoch_inherit(struct config_epoch *next, const struct config_epoch *epoch)
{
    next->identity = epoch->identity;
    next->initial_voters_count = epoch->initial_voters_count;
    memcpy(next->initial_voters, epoch->initial_voters, sizeof next->initial_voters);
    /* The nodes that are removed now come first, so that a full list drops the oldest ones. */
    next->former_count = 0;
    for (size_t i = 0; i < epoch->count; i++) {
        add_former(next, epoch->nodes[i].id);
    }
    for (size_t i = 0; i < epoch->former_count; i++) {
        add_former(next, epoch->former[i]);
    }
}

/* ---- Queries ---- */

const struct config_epoch_node *config_epoch_find(const struct config_epoch *epoch, uint64_t id)
{
    for (size_t i = 0; i < epoch->count; i++) {
        if (epoch->nodes[i].id == id) {
            return &epoch->nodes[i];
        }
    }
    return NULL;
}

bool config_epoch_has_voter(const struct config_epoch *epoch, uint64_t id, uint64_t disk)
{
    const struct config_epoch_node *node = config_epoch_find(epoch, id);
    return node != NULL && node->disk != 0 && node->disk == disk;
}

static bool contains(const uint64_t *ids, size_t count, uint64_t id)
{
    for (size_t i = 0; i < count; i++) {
        if (ids[i] == id) {
            return true;
        }
    }
    return false;
}

bool config_epoch_knows(const struct config_epoch *epoch, uint64_t id)
{
    return config_epoch_find(epoch, id) != NULL ||
           contains(epoch->former, epoch->former_count, id) ||
           contains(epoch->initial_voters, epoch->initial_voters_count, id);
}

bool config_epoch_has_same_initial_voters(const struct config_epoch *a,
                                          const struct config_epoch *b)
{
    return a->initial_voters_count == b->initial_voters_count &&
           memcmp(a->initial_voters, b->initial_voters,
                  a->initial_voters_count * sizeof *a->initial_voters) == 0;
}

const char *config_epoch_format_ids(const struct config_epoch *epoch,
                                    char text[CONFIG_EPOCH_IDS_TEXT_BYTES])
{
    size_t at = 0;
    text[0] = '\0';
    for (size_t i = 0; i < epoch->count && at < CONFIG_EPOCH_IDS_TEXT_BYTES; i++) {
        at += (size_t)snprintf(text + at, CONFIG_EPOCH_IDS_TEXT_BYTES - at, "%s%" PRIu64,
                               i == 0 ? "" : ",", epoch->nodes[i].id);
    }
    return text;
}

/* ---- The record ---- */

void config_epoch_encode(const struct config_epoch *epoch, struct buf *out)
{
    buf_put_be64(out, epoch->number);
    buf_put_be64(out, epoch->base_index);
    buf_put_be64(out, epoch->base_term);
    buf_put_be64(out, epoch->first_candidate);
    buf_put_be64(out, epoch->identity);
    buf_put_u8(out, (uint8_t)epoch->count);
    for (size_t i = 0; i < epoch->count; i++) {
        const struct config_epoch_node *node = &epoch->nodes[i];
        size_t len = strlen(node->address.host);
        buf_put_be64(out, node->id);
        buf_put_be64(out, node->disk);
        buf_put_be16(out, node->address.port);
        buf_put_u8(out, (uint8_t)len);
        buf_append(out, node->address.host, len);
    }
    buf_put_u8(out, (uint8_t)epoch->initial_voters_count);
    for (size_t i = 0; i < epoch->initial_voters_count; i++) {
        buf_put_be64(out, epoch->initial_voters[i]);
    }
    buf_put_u8(out, (uint8_t)epoch->former_count);
    for (size_t i = 0; i < epoch->former_count; i++) {
        buf_put_be64(out, epoch->former[i]);
    }
}

/* The unread part of a record. After an error, all reads return 0. */
struct decoder {
    struct span bytes;
    bool is_bad;
};

static struct span take_bytes(struct decoder *decoder, size_t len)
{
    if (decoder->is_bad || decoder->bytes.len < len) {
        decoder->is_bad = true;
        return SPAN_NULL;
    }
    struct span taken = span_of(decoder->bytes.data, len);
    decoder->bytes = span_of(decoder->bytes.data + len, decoder->bytes.len - len);
    return taken;
}

/* Reads a number of [len] bytes, which must be from [min] to [max]. */
static uint64_t take(struct decoder *decoder, size_t len, uint64_t min, uint64_t max)
{
    struct span bytes = take_bytes(decoder, len);
    uint64_t number = 0;
    for (size_t i = 0; i < bytes.len; i++) {
        number = number << 8 | bytes.data[i];
    }
    if (number < min || number > max) {
        decoder->is_bad = true;
    }
    return decoder->is_bad ? 0 : number;
}

/* Ids must ascend, which also rules out duplicates. */
static uint64_t take_id_after(struct decoder *decoder, uint64_t previous_id)
{
    return take(decoder, 8, previous_id + 1, INT32_MAX);
}

static void take_node(struct decoder *decoder, uint64_t previous_id, struct config_epoch_node *node)
{
    node->id = take_id_after(decoder, previous_id);
    node->disk = take(decoder, 8, 0, UINT64_MAX);
    uint16_t port = (uint16_t)take(decoder, 2, 0, UINT16_MAX);
    size_t host_len = take(decoder, 1, 0, CONFIG_EPOCH_HOST_BYTES_MAX);
    struct span host = take_bytes(decoder, host_len);
    node->address = config_epoch_address_of(host, port);
}

bool config_epoch_decode(struct span record, struct config_epoch *epoch)
{
    struct decoder decoder = {.bytes = record};
    epoch->number = take(&decoder, 8, 0, CONFIG_EPOCH_NUMBER_MAX);
    epoch->base_index = take(&decoder, 8, 0, UINT64_MAX);
    epoch->base_term = take(&decoder, 8, 0, config_epoch_first_term(epoch->number));
    epoch->first_candidate = take(&decoder, 8, 0, INT32_MAX);
    uint64_t identity_min = epoch->number == 0 ? 0 : 1; /* only epoch 0 can lack an identity */
    epoch->identity = take(&decoder, 8, identity_min, UINT64_MAX);

    epoch->count = take(&decoder, 1, 1, CONFIG_EPOCH_NODES_MAX);
    for (size_t i = 0; i < epoch->count; i++) {
        uint64_t previous_id = i == 0 ? 0 : epoch->nodes[i - 1].id;
        take_node(&decoder, previous_id, &epoch->nodes[i]);
    }

    epoch->initial_voters_count = take(&decoder, 1, 1, CONFIG_EPOCH_NODES_MAX);
    for (size_t i = 0; i < epoch->initial_voters_count; i++) {
        uint64_t previous_id = i == 0 ? 0 : epoch->initial_voters[i - 1];
        epoch->initial_voters[i] = take_id_after(&decoder, previous_id);
    }

    epoch->former_count = take(&decoder, 1, 0, CONFIG_EPOCH_NODES_MAX);
    for (size_t i = 0; i < epoch->former_count; i++) {
        epoch->former[i] = take(&decoder, 8, 1, INT32_MAX);
    }
    return !decoder.is_bad && decoder.bytes.len == 0;
}
