#include "server/core/state/node.h"

#include <stdlib.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/reader.h"
#include "server/core/containers/hash.h"
#include "server/core/limits.h"
#include "server/core/state/row_hash.h"
#include "server/core/state/state_edit.h"

enum { REGISTRATION_VERSION = 0, PORT_MAX = 65535 };

static void put_http_listener(struct buf *out, struct span host, int32_t port, bool has_tls)
{
    buf_put_span(out, host);
    if (host.len > 0) {
        buf_put_uvarint(out, (uint64_t)port);
        buf_put_u8(out, has_tls);
    }
}

void node_encode_registration(const struct node *node, struct buf *out)
{
    ensure(node->listeners_count >= 0 && node->listeners_count <= NODE_LISTENERS_MAX);
    buf_put_u8(out, REGISTRATION_VERSION);
    buf_put_span(out, node->rack);
    buf_put_uvarint(out, (uint64_t)node->listeners_count);
    for (int32_t i = 0; i < node->listeners_count; i++) {
        buf_put_span(out, node->listeners[i].name);
        buf_put_span(out, node->listeners[i].host);
        buf_put_uvarint(out, (uint64_t)node->listeners[i].port);
        buf_put_uvarint(out, (uint64_t)node->listeners[i].gateway_port);
        buf_put_uvarint(out, (uint64_t)node->listeners[i].gateway_ports);
    }
    put_http_listener(out, node->admin_host, node->admin_port, node->has_admin_tls);
    put_http_listener(out, node->workers_host, node->workers_port, node->has_workers_tls);
    buf_put_u8(out, (uint8_t)node->feature_level);
    buf_put_uvarint(out, (uint64_t)node->unserved_count);
    for (int32_t i = 0; i < node->unserved_count; i++) {
        buf_put_uvarint(out, (uint64_t)node->unserved[i]);
    }
}

static struct span read_text(struct reader *r, bool is_needed)
{
    struct span text = reader_span(r);
    if (text.len > NODE_NAME_BYTES_MAX || (is_needed && text.len == 0)) {
        reader_fail(r);
    }
    return text;
}

static int32_t read_port(struct reader *r)
{
    uint64_t port = reader_uvarint(r);
    if (port > PORT_MAX) {
        reader_fail(r);
        return 0;
    }
    return (int32_t)port;
}

/* Returns the host, which is null if the node has no such listener. */
static struct span read_http_listener(struct reader *r, int32_t *port, bool *has_tls)
{
    struct span host = read_text(r, false);
    if (host.len == 0) {
        return SPAN_NULL;
    }
    *port = read_port(r);
    *has_tls = reader_u8(r) != 0;
    return host;
}

static void read_unserved(struct reader *r, struct node *node)
{
    size_t count = reader_count(r, 1);
    if (count > LIMIT_KAFKA_BROKERS) {
        reader_fail(r);
        return;
    }
    for (size_t i = 0; i < count; i++) {
        uint64_t id = reader_uvarint(r);
        if (id > INT32_MAX || (i > 0 && (int32_t)id <= node->unserved[i - 1])) {
            reader_fail(r);
        }
        node->unserved[i] = (int32_t)id;
    }
    node->unserved_count = (int32_t)count;
}

/* Reads the fields, which borrow from the reader's bytes. */
static void read_registration(struct reader *r, struct node *node, struct node_listener *listeners)
{
    if (reader_u8(r) != REGISTRATION_VERSION) {
        reader_fail(r);
    }
    node->rack = read_text(r, false);
    size_t count = reader_count(r, 3);
    if (count > NODE_LISTENERS_MAX) {
        reader_fail(r);
        return;
    }
    for (size_t i = 0; i < count; i++) {
        listeners[i].name = read_text(r, true);
        listeners[i].host = read_text(r, true);
        listeners[i].port = read_port(r);
        listeners[i].gateway_port = read_port(r);
        listeners[i].gateway_ports = read_port(r);
    }
    node->listeners_count = (int32_t)count;
    node->admin_host = read_http_listener(r, &node->admin_port, &node->has_admin_tls);
    node->workers_host = read_http_listener(r, &node->workers_port, &node->has_workers_tls);
    node->feature_level = reader_u8(r);
    read_unserved(r, node);
}

struct node *node_new(uint64_t id, struct span registration)
{
    struct node_listener listeners[NODE_LISTENERS_MAX];
    int32_t unserved[LIMIT_KAFKA_BROKERS];
    struct node fields = {.id = id, .unserved = unserved};
    struct reader r = reader_of(registration);
    if (registration.len > NODE_REGISTRATION_BYTES_MAX) {
        return NULL;
    }
    read_registration(&r, &fields, listeners);
    if (reader_is_failed(&r)) {
        return NULL;
    }
    size_t listeners_size = (size_t)fields.listeners_count * sizeof *listeners;
    size_t unserved_size = (size_t)fields.unserved_count * sizeof *unserved;
    struct node *node =
        memory_new(sizeof *node + listeners_size + unserved_size + registration.len);
    uint8_t *bytes = (uint8_t *)(node + 1) + listeners_size + unserved_size;
    memcpy(bytes, registration.data, registration.len);
    *node = fields;
    node->registration = span_of(bytes, registration.len);
    node->listeners = (struct node_listener *)(void *)(node + 1);
    /* Read once more, so that the fields borrow from the node's own bytes. */
    r = reader_of(node->registration);
    read_registration(&r, node, node->listeners);
    node->unserved = memcpy(bytes - unserved_size, unserved, unserved_size);
    node->hash = node_hash(node);
    return node;
}

const struct node_listener *node_listener(const struct node *node, struct span name)
{
    for (int32_t i = 0; i < node->listeners_count; i++) {
        if (span_equal(node->listeners[i].name, name)) {
            return &node->listeners[i];
        }
    }
    return NULL;
}

static int compare_ids(const void *a, const void *b)
{
    int32_t x = *(const int32_t *)a, y = *(const int32_t *)b;
    return (x > y) - (x < y);
}

bool node_lists_unserved(const struct node *node, int32_t broker_id)
{
    return node->unserved_count > 0 &&
           bsearch(&broker_id, node->unserved, (size_t)node->unserved_count, sizeof broker_id,
                   compare_ids) != NULL;
}

bool node_serves(const struct node *node,
                 const struct node_listener *listener,
                 const struct record_kafka_broker *broker)
{
    return listener != NULL && broker->slot >= 0 && broker->slot < listener->gateway_ports &&
           !node_lists_unserved(node, broker->id);
}

uint64_t node_hash(const struct node *node)
{
    uint64_t hash = hash_begin(ROW_HASH_NODE);
    hash = hash_word(hash, node->id);
    hash = hash_span(hash, node->registration);
    return hash_end(hash);
}
