/* A gateway's state, and functions that run one request through rewrite.h.
 *
 * Roster has the nodes 1 and 2 at "host1" and "host2", and the own topic "jobs" with 3 partitions.
 * Kafka has the brokers 1 and 2 with the slots 0 and 1, the broker 3 without a slot, and the topic
 * "orders" with 2 partitions. All brokers are at FIXTURE_SECRET. */
#ifndef TESTS_UNIT_SERVER_GATEWAY_REWRITE_REWRITE_FIXTURE_H
#define TESTS_UNIT_SERVER_GATEWAY_REWRITE_REWRITE_FIXTURE_H

#include "server/gateway/rewrite/rewrite.h"
#include "tests/unit/server/kafka/fixture.h"

#define FIXTURE_SECRET "secret.example"

enum { FIXTURE_BASE = 1000000, FIXTURE_FIRST_PORT = 19200, FIXTURE_KAFKA_PORT = 7000 };

struct rewrite_fixture {
    struct fixture committed;
    struct config config;
    struct broker_map *broker_map;
    bool is_at_endpoint;
    struct yield *yield;

    struct buf frame, response;
    struct rewrite rewrite;
    enum rewrite_step step;
    int topics_seen, brokers_seen;
};

void rewrite_fixture_init(struct rewrite_fixture *fixture);
void rewrite_fixture_close(struct rewrite_fixture *fixture);

/* [frame] and [response] have their prefix. */
enum rewrite_step rewrite_fixture_begin_frame(struct rewrite_fixture *fixture, struct span frame);
enum rewrite_step rewrite_fixture_end_frame(struct rewrite_fixture *fixture, struct span response);
/* The same with structs. The response NULL: Kafka does not respond. */
enum rewrite_step rewrite_fixture_begin(struct rewrite_fixture *fixture,
                                        int key,
                                        int version,
                                        const void *request);
enum rewrite_step rewrite_fixture_end(struct rewrite_fixture *fixture, const void *response);
/* Writes the broker's response to stage->response. */
struct span rewrite_fixture_encode_response(struct rewrite_fixture *fixture, const void *response);

/* What the broker or the client gets, decoded. Both abort if the step is another one, if a byte is
 * left over, or if the client could read FIXTURE_SECRET. */
const void *rewrite_fixture_forwarded(struct rewrite_fixture *fixture);
const void *rewrite_fixture_response(struct rewrite_fixture *fixture);

#endif
