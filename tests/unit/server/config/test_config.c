/* Where the values of keys come from: config_load(). */
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/unit/server/config/config_fixture.h"

TestSuite(config, .init = config_stage_set_up, .fini = config_stage_tear_down);

static enum config_action load_all(const char *const *argv, const char *const *environment)
{
    int argc = 0;
    while (argv[argc] != NULL) {
        argc++;
    }
    return config_load(&config, argc, argv, environment, &errors);
}

static const char *const no_environment[] = {NULL};

Test(config, defaults_are_valid)
{
    config_check(&config, &errors);
    assert_silent();
    cr_assert_eq(config.peers_count, 1);
    cr_assert_eq(config.peers[0].id, 1);
    cr_assert_eq(config.listeners_count, 1);
    cr_assert_str_eq(config.bound[0].name, "PLAINTEXT");
    cr_assert_eq(config.advertised[0].at.port, 9092);
    cr_assert_str_eq(config.bound[0].at.host, "127.0.0.1");
    cr_assert_str_eq(config.advertised[0].at.host, "127.0.0.1");
    cr_assert_null(config_loopback_warning(&config));
    cr_assert_eq(config.level, LOG_LEVEL_INFO);
}

Test(config, every_default_is_in_its_range)
{
    for (size_t i = 0; i < config_rows_count; i++) {
        const struct config_row *row = &config_rows[i];
        if (row->key != NULL && row->text == NULL) {
            cr_assert(row->min <= row->initial && row->initial <= row->max, "%s", row->key);
        }
    }
}

Test(config, file_syntax)
{
    config_stage_load("# a comment\n\n  node.id = 7 \r\nlog.level=warn\n\tcluster.id=a=b");
    assert_silent();
    cr_assert_eq(config.node_id, 7);
    cr_assert_str_eq(config.log_level, "warn");
    cr_assert_str_eq(config.cluster_id, "a=b");
}

Test(config, file_mistakes_report_where)
{
    config_stage_load("node.id\nnode.id=1\nnode.id=2\nnode.ids=3\nbogus=1\n");
    assert_message("file:1: expected key=value, or # before a comment");
    assert_message("file:3: duplicate key node.id");
    assert_message("file:4: unknown key \"node.ids\"; did you mean node.id?");
    assert_message("file:5: unknown key \"bogus\"\n");
}

Test(config, a_comment_after_a_value_is_rejected)
{
    config_stage_load(
        "data.dir=/var/lib/roster  # on the SSD\nsuper.users=User:ann\t#and bob\n"
        "backup.dir= #off\nlistener.name.admin.ssl.key.location=/k# old\nnode.id=1 # first\n"
        "gateway.groups=a,\\\n  # not b\n");
    assert_message("file:1: data.dir: a comment needs a line of its own");
    assert_message("file:2: super.users: a comment");
    assert_message("file:3: backup.dir: a comment");
    assert_message("file:4: ssl.key.location: a comment");
    assert_message("file:5: node.id: a comment");
    assert_message("file:6: gateway.groups: a comment");
    cr_assert_null(strstr(config_stage_messages(), "holds data"));

    const char *const argv[] = {"rosterd", "--config=/dev/null", NULL};
    const char *const environment[] = {"ROSTER_DATA_DIR=/data # on the SSD", NULL};
    load_all(argv, environment);
    assert_message("environment: ROSTER_DATA_DIR: data.dir: a comment");
}

Test(config, a_hash_that_is_no_comment)
{
    config_stage_load(
        "ssl.key.password=a # b\nlistener.name.admin.ssl.keystore.password=#c\n"
        "data.dir=/srv/c#/a#b\n");
    const char *const argv[] = {"rosterd", "--config=/dev/null", "--super.users=User:CN=a #1",
                                NULL};
    const char *const environment[] = {
        "ROSTER_SSL_TRUSTSTORE_CERTIFICATES=# Issuer: CN=a\n-----BEGIN CERTIFICATE-----", NULL};
    load_all(argv, environment);
    assert_silent();
    cr_assert_str_eq(config.ssl_key_password, "a # b");
    cr_assert_str_eq(config.data_dir, "/srv/c#/a#b");
    cr_assert_str_eq(config.super_users, "User:CN=a #1");
}

Test(config, data_in_a_directory_with_a_comment_must_be_moved)
{
    char directory[] = "/tmp/roster-config # on the SSD XXXXXX";
    char entry[64];
    char text[160];
    cr_assert_not_null(mkdtemp(directory));
    snprintf(entry, sizeof entry, "%s/raft", directory);
    snprintf(text, sizeof text, "data.dir=%s\nbackup.dir=%s\n", directory, directory);
    config_stage_load(text);
    bool is_empty_reported = strstr(config_stage_messages(), "holds data") != NULL;
    cr_assert_eq(mkdir(entry, 0700), 0);
    config_stage_load(text);
    rmdir(entry);
    rmdir(directory);

    cr_assert_not(is_empty_reported);
    assert_message(directory);
    assert_message(
        "holds data; while the node is stopped, move that to the directory that data.dir");
    assert_message("move that to the directory that backup.dir");
}

Test(config, nearest_key)
{
    cr_assert_str_eq(config_nearest(SPAN_LITERAL("group.max.sise")), "group.max.size");
    cr_assert_str_eq(config_nearest(SPAN_LITERAL("session.timeout.min.ms")) == NULL ? "" : "near",
                     "");
    cr_assert_str_eq(config_nearest(SPAN_LITERAL("Listeners")), "listeners");
    cr_assert_str_eq(config_nearest(SPAN_LITERAL("advertised.listener")), "advertised.listeners");
    cr_assert_null(config_nearest(SPAN_LITERAL("zookeeper.connect")));
}

Test(config, numbers)
{
    config_stage_load(
        "node.id=\nmax.connections=10k\nsocket.request.max.bytes=99999999999999999999\n"
        "raft.election.timeout.ms=49\nraft.heartbeat.interval.ms= 5 0\n");
    assert_message("file:1: node.id=: must be an integer");
    assert_message("file:2: max.connections=10k: must be an integer");
    assert_message("file:3: socket.request.max.bytes=99999999999999999999: must be an integer");
    assert_message("file:4: raft.election.timeout.ms=49: must be from 50 to 60000");
    assert_message("file:5: raft.heartbeat.interval.ms=5 0: must be an integer");
}

Test(config, range_at_its_ends)
{
    config_stage_load("raft.election.timeout.ms=50\nsocket.listen.backlog.size=65535\n");
    assert_silent();
    config_stage_load("socket.listen.backlog.size=65536\nmax.connections=0\n");
    assert_message("file:1: socket.listen.backlog.size=65536: must be from 1 to 65535");
    assert_message("file:2: max.connections=0: must be from 1 to 1000000");
}

Test(config, every_range_at_its_ends)
{
    for (size_t i = 0; i < config_rows_count; i++) {
        const struct config_row *row = &config_rows[i];
        char text[256];
        if (row->key == NULL || row->text != NULL) {
            continue;
        }
        snprintf(text, sizeof text, "%s=%lld\n", row->key, (long long)row->min);
        config_stage_load(text);
        snprintf(text, sizeof text, "%s=%lld\n", row->key, (long long)row->max);
        config_stage_load(text);
        assert_silent();
        snprintf(text, sizeof text, "%s=%lld\n", row->key, (long long)row->min - 1);
        config_stage_load(text);
        assert_message("must be from");
        errors.len = 0;
        if (row->max < INT64_MAX) {
            snprintf(text, sizeof text, "%s=%lld\n", row->key, (long long)row->max + 1);
            config_stage_load(text);
            assert_message("must be from");
            errors.len = 0;
        }
    }
}

Test(config, long_values)
{
    char text[CONFIG_VALUE_BYTES + 32] = "cluster.nodes=";
    size_t head = strlen(text);
    memset(text + head, 'x', CONFIG_VALUE_BYTES);
    config_stage_load(text);
    assert_silent();
    text[head + CONFIG_VALUE_BYTES] = 'x';
    config_stage_load(text);
    assert_message("the value of cluster.nodes is longer than 4096 bytes");
}

Test(config, flag_over_environment_over_file)
{
    const char *path =
        config_stage_write_file("node.id=2\nlog.level=debug\nbroker.rack=r1\n", 0600);
    const char *const argv[] = {"rosterd", "--config", path, "--node.id=4", NULL};
    const char *const environment[] = {"ROSTER_NODE_ID=3", "ROSTER_LOG_LEVEL=error", "HOME=/",
                                       NULL};
    cr_assert_eq(load_all(argv, environment), CONFIG_RUN);
    unlink(path);
    assert_silent();
    cr_assert_eq(config.node_id, 4);
    cr_assert_str_eq(config.log_level, "error");
    cr_assert_str_eq(config.broker_rack, "r1");
}

Test(config, flags_with_separate_values)
{
    const char *const argv[] = {"rosterd", "--node.id", "5", "--check-config", NULL};
    cr_assert_eq(load_all(argv, no_environment), CONFIG_CHECK);
    assert_silent();
    cr_assert_eq(config.node_id, 5);
}

Test(config, actions)
{
    static const struct {
        const char *flag;
        enum config_action action;
    } actions[] = {{"--help", CONFIG_HELP},
                   {"--version", CONFIG_VERSION},
                   {"--docs", CONFIG_DOCS},
                   {"--check-config", CONFIG_CHECK}};
    for (size_t i = 0; i < 4; i++) {
        const char *const argv[] = {"rosterd", actions[i].flag, NULL};
        cr_assert_eq(load_all(argv, no_environment), actions[i].action);
    }
    assert_silent();
}

Test(config, usage)
{
    const char *const stray[] = {"rosterd", "node.id=1", NULL};
    cr_assert_eq(load_all(stray, no_environment), CONFIG_USAGE);
    assert_message("\"node.id=1\" is not a flag");
    const char *const bare[] = {"rosterd", "--node.id", NULL};
    cr_assert_eq(load_all(bare, no_environment), CONFIG_USAGE);
    assert_message("--node.id needs a value");
}

Test(config, unknown_flag)
{
    const char *const argv[] = {"rosterd", "--listener=PLAINTEXT://:1", NULL};
    load_all(argv, no_environment);
    assert_message("command line: unknown key \"listener\"; did you mean listeners?");
}

Test(config, environment_of_others)
{
    const char *const argv[] = {"rosterd", NULL};
    const char *const environment[] = {"ROSTER_SERVICE_HOST=10.0.0.1", "ROSTER_PORT_9092_TCP=x",
                                       "ROSTER_PORT=tcp://10.0.0.1:9092", NULL};
    load_all(argv, environment);
    assert_silent();
}

Test(config, misspelt_environment)
{
    const char *const argv[] = {"rosterd", NULL};
    const char *const environment[] = {"ROSTER_NODEID=3", "ROSTER_MAX_CONNECTIONS=many", NULL};
    load_all(argv, environment);
    assert_message("unknown variable ROSTER_NODEID; did you mean ROSTER_NODE_ID?");
    assert_message("environment: ROSTER_MAX_CONNECTIONS: max.connections=many: must be an integer");
}

Test(config, missing_file)
{
    const char *const argv[] = {"rosterd", "--config=/nonexistent/roster.properties", NULL};
    load_all(argv, no_environment);
    assert_message("cannot open /nonexistent/roster.properties: No such file or directory");
}

Test(config, limits_reach_the_core)
{
    config_stage_load(
        "offsets.retention.minutes=3\ngroup.max.size=9\nraft.election.timeout.ms=400\n");
    struct coordinator_limits limits = config_limits(&config);
    cr_assert_eq(limits.offsets_retention_ms, 180000);
    cr_assert_not(limits.keeps_progress);
    cr_assert_eq(limits.group_size_max, 9);
    cr_assert_eq(limits.election_timeout_ms, 400);
    cr_assert_eq(limits.initial_rebalance_quiet_ms, 200, "members that start together wait for it");
    cr_assert_eq(limits.initial_rebalance_delay_ms, 3000);
}

Test(config, help_and_docs_name_every_key)
{
    static void (*const printers[])(FILE *) = {config_help_print_all, config_help_print_docs};
    for (size_t p = 0; p < 2; p++) {
        char *text;
        size_t len;
        FILE *out = open_memstream(&text, &len);
        printers[p](out);
        fclose(out);
        for (size_t i = 0; i < config_rows_count; i++) {
            if (config_rows[i].key != NULL) {
                cr_assert_not_null(strstr(text, config_rows[i].key), "%s", config_rows[i].key);
            }
        }
        free(text);
    }
}
