#include "jepsen/logdump/state_rows.h"

#include <inttypes.h>
#include <stdlib.h>

#include "jepsen/logdump/json.h"
#include "jepsen/logdump/names.h"
#include "rpc/base/ensure.h"
#include "rpc/kafka/codec.h"
#include "server/core/state/group/rebalance_history.h"
#include "server/core/state/snapshot/snapshot.h"

enum { NAME_PREFIX = sizeof("snapshot_") - 1, ARENA_KEPT = 1 << 20 };

static bool is_part_of_group(unsigned row)
{
    return row == SNAPSHOT_GROUP || row == SNAPSHOT_MEMBER || row == SNAPSHOT_PENDING ||
           row == SNAPSHOT_OFFSETS;
}

static void print_rebalance(struct buf *out,
                            const struct snapshot_rebalance *row,
                            struct arena *arena,
                            struct names *names)
{
    struct rebalance rebalance;
    bool is_decoded = rebalance_history_decode(row->body, arena, &rebalance);
    ensure(is_decoded);
    json_print(out, ",\"decoded\":");
    json_struct(out, rebalance_schema(), 0, &rebalance, names_find, names);
}

static void print_address(struct buf *out, struct span host, int32_t port)
{
    json_print(out, "\"host\":");
    json_quoted(out, host);
    json_print(out, ",\"port\":%d", port);
}

static void print_registration(struct buf *out, const struct snapshot_node *row)
{
    struct node *node = node_new(row->id, row->registration);
    ensure(node != NULL);
    json_print(out, ",\"decoded\":{\"feature_level\":%d,\"rack\":", node->feature_level);
    json_quoted(out, node->rack);

    json_print(out, ",\"listeners\":[");
    for (int32_t i = 0; i < node->listeners_count; i++) {
        const struct node_listener *listener = &node->listeners[i];
        json_print(out, "%s{\"name\":", i == 0 ? "" : ",");
        json_quoted(out, listener->name);
        json_print(out, ",\"gateway_port\":%d,\"gateway_ports\":%d,", listener->gateway_port,
                   listener->gateway_ports);
        print_address(out, listener->host, listener->port);
        json_print(out, "}");
    }

    json_print(out, "],\"admin\":{\"tls\":%s,", node->has_admin_tls ? "true" : "false");
    print_address(out, node->admin_host, node->admin_port);
    json_print(out, "},\"workers\":{\"tls\":%s,", node->has_workers_tls ? "true" : "false");
    print_address(out, node->workers_host, node->workers_port);

    json_print(out, "},\"unserved\":[");
    for (int32_t i = 0; i < node->unserved_count; i++) {
        json_print(out, "%s%d", i == 0 ? "" : ",", node->unserved[i]);
    }
    json_print(out, "]}");
    free(node);
}

void state_rows_print(struct buf *out,
                      struct span snapshot,
                      const struct state *state,
                      uint64_t index,
                      uint64_t *lines)
{
    struct reader reader = reader_of(snapshot);
    struct arena arena;
    struct names names;
    struct span group = SPAN_NULL; /* borrows from [snapshot] */
    arena_init(&arena, SIZE_MAX);
    names_init(&names, state);
    reader_take(&reader, SNAPSHOT_MAGIC_BYTES + 1);
    while (reader_left(&reader) > 0) {
        unsigned row = reader_u8(&reader);
        uint8_t version = reader_u8(&reader);
        const struct kafka_schema *schema = snapshot_schema(row);
        ensure(schema != NULL); /* the state was restored from these bytes */
        void *body = arena_alloc(&arena, schema->size);
        ensure(codec_decode_trusted(schema, version, &reader, &arena, body) == CODEC_OK);
        if (row == SNAPSHOT_GROUP) {
            group = ((const struct snapshot_group *)body)->name;
            names_begin_record(&names, ((const struct snapshot_group *)body)->id, SPAN_NULL);
        }
        json_print(out, "{\"kind\":\"fact\",\"at\":%" PRIu64 ",\"row\":\"%s\",", index,
                   schema->name + NAME_PREFIX);
        if (is_part_of_group(row)) {
            json_print(out, "\"group\":");
            json_quoted(out, group);
            json_print(out, ",");
        }
        json_print(out, "\"version\":%u,\"body\":", version);
        json_struct(out, schema, version, body, names_find, &names);
        if (row == SNAPSHOT_REBALANCE) {
            print_rebalance(out, body, &arena, &names);
        } else if (row == SNAPSHOT_NODE) {
            print_registration(out, body);
        }
        json_print(out, "}\n");
        ++*lines;
        arena_reset(&arena, ARENA_KEPT);
    }
    names_close(&names);
    arena_close(&arena);
}
