#include "node_settings.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"

static void parse_nodes(struct node_settings *settings, char *text)
{
    for (char *item = text; item != NULL;) {
        char *comma = strchr(item, ',');
        if (comma != NULL) {
            *comma++ = '\0';
        }
        ensure(settings->options.peers_count < NODE_SETTINGS_PEERS_MAX);
        struct raftlog_peer *peer = &settings->peers[settings->options.peers_count++];
        char *at = strchr(item, '@');
        char *colon = strrchr(item, ':');
        ensure(at != NULL && colon != NULL);
        *at = '\0';
        *colon = '\0';
        peer->id = strtoull(item, NULL, 10);
        peer->host = at + 1;
        peer->port = (uint16_t)strtoul(colon + 1, NULL, 10);
        item = comma;
    }
}

static void parse(struct node_settings *settings, char *argument)
{
    char *value = strchr(argument, '=');
    ensure(value != NULL);
    *value++ = '\0';
    uint64_t number = strtoull(value, NULL, 10);
    struct raftlog_options *options = &settings->options;
    if (strcmp(argument, "id") == 0) {
        options->node_id = number;
    } else if (strcmp(argument, "dir") == 0) {
        options->dir = value;
    } else if (strcmp(argument, "nodes") == 0) {
        parse_nodes(settings, value);
    } else if (strcmp(argument, "bind") == 0) {
        options->bind_host = value;
    } else if (strcmp(argument, "load") == 0) {
        settings->load = number;
    } else if (strcmp(argument, "size") == 0) {
        ensure(number >= 8 && number <= NODE_SETTINGS_PROPOSAL_BYTES_MAX);
        settings->size = number;
    } else if (strcmp(argument, "acks") == 0) {
        settings->prints_acks = number != 0;
    } else if (strcmp(argument, "noise") == 0) {
        settings->has_noise = number != 0;
    } else if (strcmp(argument, "threshold") == 0) {
        options->snapshot_threshold_bytes = number;
    } else if (strcmp(argument, "trailing") == 0) {
        options->snapshot_trailing_bytes = number;
    } else if (strcmp(argument, "free_min") == 0) {
        options->free_bytes_min = number;
    } else if (strcmp(argument, "election") == 0) {
        options->election_timeout_ms = (unsigned)number;
    } else if (strcmp(argument, "heartbeat") == 0) {
        options->heartbeat_ms = (unsigned)number;
    } else if (strcmp(argument, "secret") == 0) {
        options->security.secrets[0] = span_from_cstr(value);
    } else if (strcmp(argument, "cluster") == 0) {
        options->cluster_id = value;
    } else if (strcmp(argument, "diverge_at") == 0) {
        settings->diverge_at = number;
    } else {
        fprintf(stderr, "unknown argument %s\n", argument);
        exit(2);
    }
}

void node_settings_parse(struct node_settings *settings, int argc, char **argv)
{
    settings->size = 16;
    settings->options = (struct raftlog_options){
        .release = "test",
        .cluster_id = "test",
        .peers = settings->peers,
        .security = {.secrets = {SPAN_LITERAL("a secret of the test")}, .secrets_count = 1},
        .registration = SPAN_LITERAL("registration"),
        .election_timeout_ms = 300,
        .heartbeat_ms = 50,
        .proposal_bytes_max = NODE_SETTINGS_PROPOSAL_BYTES_MAX,
        .batch_bytes_max = 256 << 10,
        .queue_bytes_max = 64 << 20,
        .snapshot_threshold_bytes = 64 << 20,
        .snapshot_trailing_bytes = 16 << 20,
        .free_bytes_min = 1 << 20};
    for (int i = 1; i < argc; i++) {
        parse(settings, argv[i]);
    }
}
