#include "server/core/state/node.h"

#include <stdlib.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/reader.h"
#include "server/core/containers/hash.h"
#include "server/core/limits.h"
#include "server/core/state/row_hash.h"
#include "server/core/state/state_edit.h"

/* [replicated] */
enum { REGISTRATION_VERSION = 0, PORT_MAX = 65535 };
/* Lower bounds on the encoded sizes, so that a count cannot exceed the remaining bytes. */
enum { LISTENER_BYTES_MIN = 3, BROKER_ID_BYTES_MIN = 1 };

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

static struct span read_text(struct reader *reader)
{
    struct span text = reader_span(reader);
    if (text.len > NODE_NAME_BYTES_MAX) {
        reader_fail(reader);
    }
    return text;
}

static struct span read_required_text(struct reader *reader)
{
    struct span text = read_text(reader);
    if (text.len == 0) {
        reader_fail(reader);
    }
    return text;
}

static int32_t read_port(struct reader *reader)
{
    uint64_t port = reader_uvarint(reader);
    if (port > PORT_MAX) {
        reader_fail(reader);
        return 0;
    }
    return (int32_t)port;
}

/* Returns the host, which is null if the node has no such listener. */
static struct span read_http_listener(struct reader *reader, int32_t *port, bool *has_tls)
{
    struct span host = read_text(reader);
    if (host.len == 0) {
        return SPAN_NULL;
    }
    *port = read_port(reader);
    *has_tls = reader_u8(reader) != 0;
    return host;
}

static void read_unserved(struct reader *reader, struct node *node)
{
    size_t count = reader_count(reader, BROKER_ID_BYTES_MIN);
    if (count > LIMIT_KAFKA_BROKERS) {
        reader_fail(reader);
        return;
    }
    for (size_t i = 0; i < count; i++) {
        uint64_t id = reader_uvarint(reader);
        bool ascends = i == 0 || (int32_t)id > node->unserved[i - 1];
        if (id > INT32_MAX || !ascends) {
            reader_fail(reader);
        }
        node->unserved[i] = (int32_t)id;
    }
    node->unserved_count = (int32_t)count;
}

/* Reads the fields, which borrow from the reader's bytes. */
static void read_registration(struct reader *reader,
                              struct node *node,
                              struct node_listener *listeners)
{
    if (reader_u8(reader) != REGISTRATION_VERSION) {
        reader_fail(reader);
    }
    node->rack = read_text(reader);

    size_t count = reader_count(reader, LISTENER_BYTES_MIN);
    if (count > NODE_LISTENERS_MAX) {
        reader_fail(reader);
        return;
    }
    for (size_t i = 0; i < count; i++) {
        listeners[i].name = read_required_text(reader);
        listeners[i].host = read_required_text(reader);
        listeners[i].port = read_port(reader);
        listeners[i].gateway_port = read_port(reader);
        listeners[i].gateway_ports = read_port(reader);
    }
    node->listeners_count = (int32_t)count;

    node->admin_host = read_http_listener(reader, &node->admin_port, &node->has_admin_tls);
    node->workers_host = read_http_listener(reader, &node->workers_port, &node->has_workers_tls);
    node->feature_level = reader_u8(reader);
    read_unserved(reader, node);
}

struct node *node_new(uint64_t id, struct span registration)
{
    struct node_listener listeners[NODE_LISTENERS_MAX];
    int32_t unserved[LIMIT_KAFKA_BROKERS];
    struct node fields = {.id = id, .unserved = unserved};
    struct reader reader = reader_of(registration);
    if (registration.len > NODE_REGISTRATION_BYTES_MAX) {
        return NULL;
    }

    /* The first pass validates the bytes, and finds the sizes of the arrays. */
    read_registration(&reader, &fields, listeners);
    if (reader_is_failed(&reader)) {
        return NULL;
    }

    /* One allocation holds the node, its two arrays, and the registration. */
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
    reader = reader_of(node->registration);
    read_registration(&reader, node, node->listeners);
    node->unserved = (int32_t *)(void *)(bytes - unserved_size);
    memcpy(node->unserved, unserved, unserved_size);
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
    int32_t left = *(const int32_t *)a;
    int32_t right = *(const int32_t *)b;
    if (left == right) {
        return 0;
    }
    return left < right ? -1 : 1;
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
    if (listener == NULL) {
        return false;
    }
    bool has_port = broker->slot >= 0 && broker->slot < listener->gateway_ports;
    return has_port && !node_lists_unserved(node, broker->id);
}

uint64_t node_hash(const struct node *node)
{
    uint64_t hash = hash_begin(ROW_HASH_NODE);
    hash = hash_word(hash, node->id);
    hash = hash_span(hash, node->registration);
    return hash_end(hash);
}
