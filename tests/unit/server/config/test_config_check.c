/* What keys mean together: config_check().
 *
 * Tests the limits LIMIT_ASSIGNORS, CONFIG_GATEWAY_PORTS_MAX and RAFTLOG_SECRETS_MAX, and the
 * bounds of group.consumer.session.timeout.ms and group.consumer.heartbeat.interval.ms. */
#include <unistd.h>

#include "server/core/state/node.h"
#include "tests/unit/server/config/config_fixture.h"

TestSuite(config_check, .init = config_stage_set_up, .fini = config_stage_tear_down);

/* Loads [text], checks it, and expects [message]. */
static void assert_rejected(const char *text, const char *message)
{
    config_stage_tear_down();
    config_stage_set_up();
    config_stage_load(text);
    assert_silent();
    config_check(&config, &errors);
    assert_message(message);
}

Test(config_check, relations)
{
    assert_rejected("group.min.session.timeout.ms=1199\n", "1199 must be at least four times");
    assert_rejected("raft.heartbeat.interval.ms=151\n",
                    "raft.heartbeat.interval.ms: must be at most half of raft.election.timeout.ms");
    assert_rejected("group.max.session.timeout.ms=5999\n",
                    "must be at most group.max.session.timeout.ms");
    assert_rejected("queued.max.bytes=104857599\n", "queued.max.bytes: must be at least");
    assert_rejected("group.max.metadata.bytes=786431\n",
                    "group.max.member.metadata.bytes: must be at most");
    assert_rejected("data.dir=\n", "data.dir: the value is empty");
    char rack[NODE_NAME_BYTES_MAX + 32] = "broker.rack=";
    memset(rack + strlen(rack), 'r', NODE_NAME_BYTES_MAX + 1);
    assert_rejected(rack, "broker.rack: the name is longer than 255 bytes");
    assert_rejected("cluster.id=\n", "cluster.id: must be 1 to 100 letters");
    assert_rejected("cluster.id=a b\n", "cluster.id: must be 1 to 100 letters");
    assert_rejected("log.level=loud\n", "log.level: \"loud\": must be debug, info, warn or error");
}

Test(config_check, relations_at_their_ends)
{
    config_stage_load(
        "group.min.session.timeout.ms=1200\nraft.heartbeat.interval.ms=150\n"
        "queued.max.bytes=104857600\n");
    config_check(&config, &errors);
    assert_silent();
    char rack[NODE_NAME_BYTES_MAX + 32] = "broker.rack=";
    memset(rack + strlen(rack), 'r', NODE_NAME_BYTES_MAX);
    config_stage_load(rack);
    config_check(&config, &errors);
    assert_silent();
}

Test(config_check, server_assigned_groups)
{
    config_stage_load(
        "group.consumer.session.timeout.ms=60000\ngroup.consumer.heartbeat.interval.ms=15000\n"
        "group.consumer.assignors=range, uniform\n");
    config_check(&config, &errors);
    assert_silent();
    assert_rejected("group.consumer.session.timeout.ms=60001\n",
                    "60001 must be from 45000 to 60000");
    assert_rejected("group.consumer.session.timeout.ms=44999\n",
                    "44999 must be from 45000 to 60000");
    assert_rejected("group.consumer.heartbeat.interval.ms=15001\n",
                    "15001 must be from 5000 to 15000");
    assert_rejected("group.consumer.heartbeat.interval.ms=4999\n",
                    "4999 must be from 5000 to 15000");
    assert_rejected("group.consumer.assignors=sticky\n",
                    "unknown assignor; must be uniform or range");
    assert_rejected("group.consumer.assignors=range,uniform,range\n",
                    "\"range\": this assignor is listed twice");
    assert_rejected("group.consumer.assignors=range,uniform,uniform\n",
                    "\"uniform\": this assignor is listed twice");
    assert_rejected("group.consumer.assignors=\n", "the value is empty");
}

Test(config_check, nodes)
{
    assert_rejected("cluster.nodes=1@a:1,2@b\n", "cluster.nodes: \"2@b\": the port is missing");
    assert_rejected("cluster.nodes=1@a:1,1@b:1\n", "cluster.nodes: two nodes have the id 1");
    assert_rejected("cluster.nodes=1@a:1,2@a:1\n", "nodes 1 and 2 have the same address");
    assert_rejected("cluster.nodes=1@a.b:1,2@A.b.:1\n", "nodes 1 and 2 have the same address");
    assert_rejected("node.id=4\ncluster.nodes=1@a:1,2@b:1\n",
                    "node.id: 4 is not an id in cluster.nodes");
    assert_rejected("cluster.nodes=1@a:1,2@b:1\n", "peer.secret.file: this key is required");
    assert_rejected("cluster.nodes=1@a:1,2@a:2,3@a:3,4@a:4,5@a:5,6@a:6,7@a:7,8@a:8,9@a:9,10@a:10\n",
                    "at most 9 nodes");
}

Test(config_check, too_many_nodes_are_reported_once)
{
    const char *message = "at most 9 nodes";
    assert_rejected(
        "cluster.nodes=1@a:1,2@a:2,3@a:3,4@a:4,5@a:5,6@a:6,7@a:7,8@a:8,9@a:9,10@a:10,11@a:11\n",
        message);
    const char *first = strstr(config_stage_messages(), message);
    cr_assert_null(strstr(first + 1, message));
}

Test(config_check, one_node_needs_no_secret)
{
    config_stage_load("cluster.nodes=1@a:1\n");
    config_check(&config, &errors);
    assert_silent();
}

static void load_with_secret(const char *path)
{
    char text[256];
    snprintf(text, sizeof text, "cluster.nodes=1@a:1,2@[::1]:2\npeer.secret.file=%s\n", path);
    config_stage_load(text);
    config_check(&config, &errors);
}

Test(config_check, secret)
{
    const char *path = config_stage_write_file("0123456789abcdef\n", 0600);
    load_with_secret(path);
    unlink(path);
    assert_silent();
    cr_assert_eq(config.secrets.len[0], 16);
    cr_assert_eq(memcmp(config.secrets.bytes[0], "0123456789abcdef", 16), 0);
}

static void load_secrets(const char *text)
{
    const char *path = config_stage_write_file(text, 0600);
    errors.len = 0;
    load_with_secret(path);
    unlink(path);
}

static bool secret_is(size_t i, const char *text)
{
    return span_equal(config_secrets_to_security(&config.secrets).secrets[i], span_from_cstr(text));
}

#define NEXT "\n" CONFIG_SECRETS_SEPARATOR "\n"
#define GOOD "0123456789abcdef"

Test(config_check, several_secrets)
{
    load_secrets("one of\ntwo lines " CONFIG_SECRETS_SEPARATOR "\n");
    assert_silent();
    cr_assert(config.secrets.count == 1 &&
              secret_is(0, "one of\ntwo lines " CONFIG_SECRETS_SEPARATOR));
    load_secrets("one of two\nlong lines\r\n\r\n" CONFIG_SECRETS_SEPARATOR "\r\n" GOOD "\r\n");
    assert_silent();
    cr_assert(config.secrets.count == 2 && secret_is(0, "one of two\nlong lines") &&
              secret_is(1, GOOD));
    load_secrets(GOOD NEXT GOOD NEXT GOOD NEXT GOOD);
    assert_silent();
    load_secrets(GOOD NEXT GOOD NEXT GOOD NEXT GOOD NEXT GOOD);
    assert_message("has more than 4 secrets");
    load_secrets(GOOD NEXT);
    assert_message("has 0 bytes");
}

Test(config_check, long_secret)
{
    char text[CONFIG_SECRET_BYTES_MAX + 2] = "";
    memset(text, 'x', CONFIG_SECRET_BYTES_MAX);
    load_secrets(text);
    assert_silent();
    text[CONFIG_SECRET_BYTES_MAX] = 'x';
    load_secrets(text);
    assert_message("has 4097 bytes");
}

Test(config_check, tls_of_peers)
{
    assert_rejected("peer.tls=on\n", "peer.tls: must be accept, prefer or require");
    assert_rejected("peer.ssl.keystore.location=x\n", "set both, or neither");
}

Test(config_check, short_secret)
{
    const char *path = config_stage_write_file("0123456789abcde\n", 0600);
    load_with_secret(path);
    unlink(path);
    assert_message("has 15 bytes, but a secret must have 16 to 4096");
}

static void check_mode(mode_t mode, gid_t group, bool is_good)
{
    const char *path = config_stage_write_file("0123456789abcdef", mode);
    bool is_given = chown(path, (uid_t)-1, group) == 0;
    errors.len = 0;
    load_with_secret(path);
    unlink(path);
    if (!is_given) { /* only root may give a file to a foreign group */
        cr_assert_neq(group, getegid());
    } else if (is_good) {
        assert_silent();
    } else {
        assert_message("run: chmod 600");
    }
}

Test(config_check, secret_that_others_can_read)
{
    gid_t ours = getegid();
    check_mode(0440, ours, true); /* as Kubernetes mounts it with fsGroup */
    check_mode(0640, ours, true);
    check_mode(0660, ours, false);
    check_mode(0644, ours, false);
    check_mode(0604, ours, false);
    check_mode(0640, ours + 4711, false);
}

Test(config_check, missing_secret)
{
    load_with_secret("/nonexistent/secret");
    assert_message("peer.secret.file: cannot open /nonexistent/secret");
}

Test(config_check, listeners)
{
    config_stage_load(
        "listeners=INTERNAL://0.0.0.0:9092, EXTERNAL://:9095\n"
        "advertised.listeners=EXTERNAL://k.example.com:19094\n");
    config_check(&config, &errors);
    assert_silent();
    cr_assert_eq(config.listeners_count, 2);
    cr_assert_str_eq(config.advertised[1].at.host, "k.example.com");
    cr_assert_eq(config.advertised[1].at.port, 19094);
    cr_assert_eq(config.advertised[0].at.port, 9092);
    cr_assert_not(endpoint_is_any(&config.advertised[0].at));
}

Test(config_check, the_policy_for_rewinds)
{
    assert_rejected("offsets.rewind.policy=no\n", "must be ignore, allow or reject");
}

Test(config_check, open_http_ports_do_not_advertise_loopback)
{
    char host[ENDPOINT_HOST_BYTES];
    cr_assert_eq(gethostname(host, sizeof host), 0);
    config_stage_load("admin.listen=:9094\nworkers.listen=:9095\n");
    config_check(&config, &errors);
    assert_silent();
    cr_assert_str_eq(config.admin_redirect.host, host);
    cr_assert_str_eq(config.workers_redirect.host, host);
}

Test(config_check, the_admin_port)
{
    config_stage_load("advertised.listeners=PLAINTEXT://k.example.com:19092\n");
    config_check(&config, &errors);
    assert_silent();
    cr_assert(config.has_admin);
    cr_assert_str_eq(config.admin.host, "127.0.0.1", "by default no other machine reaches it");
    cr_assert_str_eq(config.admin_redirect.host, "127.0.0.1");
    cr_assert_eq(config.admin.port, 9094);
    config_stage_load("admin.listen=:9094\n");
    config_check(&config, &errors);
    cr_assert_str_eq(config.admin.host, "");
    cr_assert_eq(config.admin.port, 9094);
    cr_assert_str_eq(config.admin_redirect.host, "k.example.com", "as clients see");
    cr_assert_eq(config.admin_redirect.port, 9094);
    config_stage_load("admin.listen=[fd00::1]:7\n");
    config_check(&config, &errors);
    assert_silent();
    cr_assert_str_eq(config.admin_redirect.host, "fd00::1");
    cr_assert_eq(config.admin_redirect.port, 7);
    config_stage_load("admin.listen=:7\nadmin.advertised=a.example:8\n");
    config_check(&config, &errors);
    assert_silent();
    cr_assert_str_eq(config.admin_redirect.host, "a.example");
    cr_assert_eq(config.admin_redirect.port, 8);
    config_stage_load("admin.listen=\nadmin.advertised=:8\n");
    config_check(&config, &errors);
    assert_silent();
    cr_assert_not(config.has_admin);
    assert_rejected("admin.listen=9094\n", "admin.listen: \"9094\": the port is missing");
    assert_rejected("admin.advertised=:8\n", "admin.advertised: \":8\": this is a wildcard");
}

Test(config_check, names_that_promise_security)
{
    static const char *const names[] = {"MY_SSL", "sasl", "PUBLIC-TLS"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        char text[64];
        snprintf(text, sizeof text, "listeners=%s://:9092\n", names[i]);
        assert_rejected(text, "is missing; add");
    }
}

Test(config_check, protocols_of_listeners)
{
    config_stage_load(
        "listeners=In://:1,sasl_plaintext://:2,OUT://:3\nworkers.listen=:4\n"
        "workers.security.protocol=sasl_ssl\nauthorizer.class.name=\n"
        "listener.security.protocol.map=IN:SSL, OUT : PLAINTEXT,CONTROLLER:SSL\n");
    config_check(&config, &errors);
    assert_silent();
    const struct config_listener *listener = config.listener;
    cr_assert(listener[0].has_tls && !listener[0].has_sasl);
    cr_assert(!listener[1].has_tls && listener[1].has_sasl);
    cr_assert(!listener[2].has_tls && !listener[2].has_sasl);
    cr_assert_null(listener[3].name);
    cr_assert_str_eq(listener[CONFIG_LISTENER_ADMIN].protocol, "SSL");
    cr_assert_str_eq(listener[CONFIG_LISTENER_WORKERS].protocol, "SASL_SSL");
    assert_rejected("listeners=A://:1,B://:2\nlistener.security.protocol.map=A:SSL\n",
                    "the listener B is missing");
    assert_rejected("listener.security.protocol.map=A:TLS\n", "\"A:TLS\": expected NAME:PROTOCOL");
    assert_rejected("listener.security.protocol.map=SSL\n", "\"SSL\": expected NAME:PROTOCOL");
    assert_rejected("listeners=A://:1\nlistener.security.protocol.map=A:SSL,a:PLAINTEXT\n",
                    "the listener A is listed twice");
    assert_rejected("admin.security.protocol=https\n", "\"https\": must be PLAINTEXT, SSL");
}

Test(config_check, logins_need_the_key_of_the_authorizer)
{
    static const char *const logins[] = {
        "listeners=SASL_SSL://:1\n",
        "listeners=PLAINTEXT://:1,SASL_PLAINTEXT://:2\n",
        "admin.security.protocol=SASL_SSL\n",
        "workers.listen=:1\nworkers.security.protocol=SASL_PLAINTEXT\n",
        "listeners=SSL://:1\nssl.client.auth=required\n",
        "listeners=SSL://:1\nlistener.name.admin.ssl.client.auth=requested\n",
    };
    static const char *const choices[] = {"", "StandardAuthorizer"};
    for (size_t i = 0; i < sizeof logins / sizeof logins[0]; i++) {
        assert_rejected(logins[i], "authorizer.class.name: the key is required");
        for (size_t k = 0; k < sizeof choices / sizeof choices[0]; k++) {
            char text[200];
            snprintf(text, sizeof text, "%sauthorizer.class.name=%s\n", logins[i], choices[k]);
            config_stage_tear_down();
            config_stage_set_up();
            config_stage_load(text);
            config_check(&config, &errors);
            assert_silent();
            cr_assert_eq(config_limits(&config).access.is_on, choices[k][0] != '\0');
        }
    }
}

Test(config_check, tls_without_logins_needs_no_authorizer)
{
    config_stage_load("listeners=SSL://:1\n");
    config_check(&config, &errors);
    assert_silent();
}

Test(config_check, required_certificates_must_apply_to_a_listener)
{
#define REQUIRED "authorizer.class.name=\nssl.client.auth=Required\n"
    config_stage_load(REQUIRED "listeners=SASL_SSL://:1\nadmin.security.protocol=SSL\n");
    config_check(&config, &errors);
    assert_silent();

    const char *unapplied = "ssl.client.auth=required applies to no listener";
    assert_rejected(REQUIRED "listeners=SASL_SSL://:1\n", unapplied);
    assert_rejected(REQUIRED "listeners=PLAINTEXT://:1,SASL_SSL://:2\n", unapplied);
    assert_rejected(REQUIRED, unapplied);
    assert_rejected(REQUIRED
                    "listeners=SASL_SSL://:1\nlistener.name.admin.ssl.client.auth=required\n",
                    unapplied);
    assert_rejected("listener.name.admin.ssl.client.auth=required\n",
                    "cannot apply to admin, whose protocol PLAINTEXT has no TLS");
    assert_rejected("listeners=SASL_SSL://:1\nssl.client.auth=true\n",
                    "ssl.client.auth=true: must be none, requested or required");
#undef REQUIRED
}

Test(config_check, keys_of_one_listener)
{
    config_stage_load(
        "listeners=SSL://:1,SASL_SSL://:2\nlistener.name.ssl.ssl.keystore.location=own\n"
        "ssl.keystore.location=a \\\n   b\\\n\nssl.client.auth=required\n# c\\\n"
        "listener.name.admin.ssl.client.auth=requested\nauthorizer.class.name=\n");
    config_check(&config, &errors);
    assert_silent();
    const struct config_listener *listener = config.listener;
    cr_assert_str_eq(listener[0].ssl_keystore_location, "own");
    cr_assert_str_eq(listener[1].ssl_keystore_location, "a b");
    cr_assert_str_eq(listener[0].ssl_client_auth, "required");
    cr_assert_str_eq(listener[1].ssl_client_auth, "none");
    cr_assert(listener[1].ignores_client_auth && !listener[0].ignores_client_auth);
    cr_assert_str_eq(listener[CONFIG_LISTENER_ADMIN].ssl_client_auth, "requested");
    assert_rejected("listener.name.x.ssl.client.auth=none\n", "unknown listener");
    assert_rejected("listeners=ADMIN://:1\nlistener.name.admin.ssl.client.auth=none\n",
                    "rename the listener");
    config_stage_load(
        "listener.name.admin.node.id=1\nlistener.name.admin.ssl.clientauth=none\n"
        "listener.name.admin.ssl.client.auth=none\nlistener.name.ADMIN.ssl.client.auth=none\n");
    assert_message("file:1: node.id is the same for all listeners");
    assert_message("did you mean ssl.client.auth?");
    assert_message("file:4: duplicate key");
}

#define THREE "cluster.nodes=1@a:9093,2@b:9093,3@c:9093\n"

Test(config_check, workers_get_9095_only_where_nobody_else_may_have_it)
{
    static const struct {
        const char *text;
        int port;
    } cases[] = {
        {"", 9095},
        {THREE, 9095},
        {"cluster.nodes=1@a:9093,2@a:9095,3@c:9093\n", 0},
        {"cluster.nodes=1@127.0.0.1:9093,2@127.0.0.2:9093\n", 0},
        {"cluster.nodes=1@a:9095,2@b:9095\n", 0},
        {"listeners=A://:9095\n", 0},
        {"admin.listen=:9095\n", 0},
        {"admin.listen=\n", 0},
        {"workers.listen=\n", 0},
        {"admin.listen=\nworkers.listen=127.0.0.1:7\n", 7},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        config_close(&config);
        config_init(&config);
        config_stage_load(cases[i].text);
        config_check(&config, &errors);
        cr_assert_eq(config.has_workers ? config.workers.port : 0, cases[i].port, "%s",
                     cases[i].text);
        cr_assert(!config.has_workers || strcmp(config.workers.host, "127.0.0.1") == 0);
    }
    assert_rejected("workers.listen=:9092\n", "and workers.listen have the same address");
}

Test(config_check, one_port_for_two_purposes)
{
    assert_rejected("listeners=A://:9094\n", "listener A and admin.listen have the same address");
    assert_rejected(THREE "listeners=A://h:9093\n", "listener A and the peer port have");
    assert_rejected(THREE "admin.listen=h:9093\npeer.listen=h\n",
                    "admin.listen and the peer port have");
}

Test(config_check, where_peers_connect)
{
    static const char *const bad[] = {"127.0.0.1:3901", "h:1", "[::1]", "[::1]:3901", "a b", "a,b"};
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        char text[64];
        snprintf(text, sizeof text, "peer.listen=%s\n", bad[i]);
        assert_rejected(text, "the port is that of this node in cluster.nodes");
    }
    assert_rejected("peer.listen=127.0.0.1:3901\n", "expected an address without a port");
    errors.len = 0;
    config_stage_load("peer.listen=fd00::1%eth0\n");
    config_check(&config, &errors);
    assert_silent();
    cr_assert_str_eq(config.peer_at.host, "fd00::1%eth0");
}

/* Unlike a file, the command line keeps the blanks around a value. */
Test(config_check, blank_listeners)
{
    config_set(&config, SPAN_LITERAL("listeners"), SPAN_LITERAL(" "), "command line", &errors);
    config_check(&config, &errors);
    assert_message("listeners: the value is empty");
}

Test(config_check, listener_mistakes)
{
    assert_rejected("listeners=\n", "listeners: the value is empty");
    assert_rejected("listeners=:9092\n", "listeners: \":9092\": expected NAME://host:port");
    assert_rejected("listeners=A://:1,A://:2\n", "listeners: two listeners have the name A");
    assert_rejected("listeners=A://:1,B://h:1\n",
                    "listener A and listener B have the same address");
    assert_rejected("listeners=A://h:1,B://h:1\n",
                    "listener A and listener B have the same address");
    assert_rejected("advertised.listeners=B://h:1\n", "B is not defined in listeners");
    assert_rejected("advertised.listeners=PLAINTEXT://0.0.0.0:1\n",
                    "clients cannot connect to this address");
    assert_rejected("advertised.listeners=PLAINTEXT://h:1,PLAINTEXT://h:2\n",
                    "the listener PLAINTEXT is listed twice");
    assert_rejected("advertised.listeners=PLAINTEXT://h\n", "the port is missing");
    assert_rejected(
        "listeners=L1://:1,L2://:2,L3://:3,L4://:4,L5://:5,L6://:6,L7://:7,L8://:8,"
        "L9://:9,L10://:10,L11://:11,L12://:12,L13://:13,L14://:14,L15://:15,L16://:16,"
        "L17://:17\n",
        "listeners: a node has at most 16 listeners");
}

#define GATEWAY "gateway.bootstrap.servers=kafka:9092\n"

Test(config_check, gateway)
{
    assert_rejected("gateway.bootstrap.servers=kafka\n", "\"kafka\": the port is missing");
    assert_rejected("gateway.bootstrap.servers=localhost:9092\n", "a listener of this node");
    assert_rejected("advertised.listeners=PLAINTEXT://a.b:1\ngateway.bootstrap.servers=A.b.:1\n",
                    "a listener of this node");
    assert_rejected(GATEWAY "gateway.ports=9094-9094\n", "gateway.ports of PLAINTEXT and admin");
    assert_rejected(GATEWAY "listeners=A://:1,B://:2\nlistener.name.b.gateway.ports=19299-19300\n",
                    "gateway.ports of A and gateway.ports of B");
    assert_rejected(GATEWAY "gateway.ports=20000-21000\n",
                    "expected FIRST-LAST, with 1 to 1000 ports");
    assert_rejected(GATEWAY "gateway.ports=20000\n", "expected FIRST-LAST");
    assert_rejected(GATEWAY "gateway.ports=\n", "no listener has a port range");
    assert_rejected(GATEWAY "gateway.advertised.port=65437\n", "would be above 65535");
    assert_rejected(GATEWAY "gateway.shared.host=kafka:19200\n", "without a port");
    assert_rejected(GATEWAY "gateway.shared.host=0.0.0.0\n", "is a wildcard address");
    assert_rejected(GATEWAY "listeners=A://:1,B://:2\nlistener.name.b.gateway.shared.host=kafka\n",
                    "this listener has no gateway.ports");
    assert_rejected(GATEWAY "listener.name.admin.gateway.ports=1-2\n", "cannot be a gateway");
    assert_rejected(GATEWAY "node.id=2099000000\n", "gateway.node.id.base: with the node");
    assert_rejected(GATEWAY "gateway.security.protocol=SASL_SSL\n", "needs its own credentials");
    assert_rejected(GATEWAY "gateway.sasl.username=a\n",
                    "gateway.sasl.*: these keys apply only if");
    assert_rejected(GATEWAY "gateway.ssl.truststore.location=a\n",
                    "gateway.ssl.*: these keys apply only if");
    assert_rejected(GATEWAY "gateway.offsets.mirror=yes\n", "must be true or false");
}

Test(config_check, a_node_may_have_the_last_broker_id_below_the_aliases)
{
    config_stage_load(GATEWAY "node.id=2098999999\n");
    config_check(&config, &errors);
    assert_silent();
}

Test(config_check, only_the_first_listener_takes_the_plain_ports_of_a_gateway)
{
    config_stage_load(GATEWAY
                      "listeners=A://:1,B://:2,C://:3\ngateway.ports=20000-20999\n"
                      "gateway.advertised.port=64536\nlistener.name.c.gateway.ports=21000-21004\n"
                      "gateway.shared.host=kafka\n");
    config_check(&config, &errors);
    assert_silent();
    const struct config_ports *ports = config.gateway.ports;
    cr_assert(ports[0].count == 1000 && ports[0].advertised == 64536 && ports[1].count == 0);
    cr_assert(ports[2].advertised == 21000 && config.gateway.slots == 5);
    cr_assert_str_eq(config.listener[0].shared_host, "kafka");
    cr_assert_not(config_listener_has_shared_host(&config.listener[2]));
}
