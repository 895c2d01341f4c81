"""Clients log in to a Kafka with SASL_SSL and ACLs, which also hold for their groups.

The gateway's own user may only describe and read, which suffices unless groups are deleted
or have transactions.
"""

import re
import shutil
import subprocess
import urllib.request

from tests.harness import acls, brokers, logins, tokens, wire
from tests.harness.certificates import Authority
from tests.integration.gateway import messages
from tests.integration.gateway.testbed import BASE_PORTS, CACHE, WAIT_S, expect

NEEDS_ROSTER = True
SECURITY = "org.apache.kafka.common.security"
MECHANISMS = {"PLAIN": "pam", "SCRAM-SHA-256": "sam", "SCRAM-SHA-512": "sue", "OAUTHBEARER": "oli"}
SESSION_MS = 5000
TRANSACTIONAL_ID = 5
KEYS = {}
KAFKA = {
    "n": 1,
    "listeners": {"SASL_SSL": "SASL_SSL"},
    "scram_users": {name: f"{name}-secret" for name in ("roster", "sam", "sue")},
    "settings": {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS",
        "ssl.keystore.type": "PEM",
        "sasl.enabled.mechanisms": ",".join(MECHANISMS),
        "listener.name.sasl_ssl.scram-sha-512.connections.max.reauth.ms": SESSION_MS,
        **{
            f"listener.name.sasl_ssl.{mechanism}.sasl.jaas.config": f"{SECURITY}.{module};"
            for mechanism, module in (
                ("plain", 'plain.PlainLoginModule required user_pam="pam-secret"'),
                ("scram-sha-256", "scram.ScramLoginModule required"),
                ("scram-sha-512", "scram.ScramLoginModule required"),
                (
                    "oauthbearer",
                    "oauthbearer.OAuthBearerLoginModule required "
                    'unsecuredLoginStringClaim_sub="broker"',
                ),
            )
        },
    },
}
SETTINGS = {
    "gateway.security.protocol": "SASL_SSL",
    "gateway.sasl.username": "roster",
    "gateway.sasl.password": "roster-secret",
    "gateway.refresh.interval.ms": 500,
    "gateway.offsets.mirror.interval.ms": 500,
    "super.users": "User:ANONYMOUS",
    **acls.RULES,
}


def issue_certificates(folder, kafka_settings, settings, node_hosts=("localhost", "127.0.0.1")):
    """Adds certificates to the settings of Kafka and of the nodes. The two have different
    authorities. Returns that of the nodes, which is the only one that clients trust."""
    shutil.rmtree(folder, ignore_errors=True)
    of_kafka, of_nodes = Authority(folder, "Kafka's CA"), Authority(folder, "Roster's CA")
    hosts = [f"127.0.77.{100 + i}" for i in range(len(BASE_PORTS))]
    kafka_settings["ssl.keystore.location"] = of_kafka.node(hosts=hosts).pem
    settings["gateway.ssl.truststore.location"] = of_kafka.ca
    settings["ssl.keystore.location"] = of_nodes.node(hosts=node_hosts).pem
    return of_nodes


def install(_):
    KEYS["nodes"] = issue_certificates(CACHE / "keys", KAFKA["settings"], SETTINGS)


def kcat(testbed, mechanism, *args, password=None):
    """Kafka 4 rejects the SCRAM of Debian's librdkafka, so Java's consumer tries that."""
    user = MECHANISMS[mechanism]
    settings = {
        "security.protocol": "SASL_SSL",
        "ssl.ca.location": KEYS["nodes"].ca,
        "sasl.mechanisms": mechanism,
    }
    if mechanism == "OAUTHBEARER":
        settings |= {
            "enable.sasl.oauthbearer.unsecure.jwt": "true",
            "sasl.oauthbearer.config": f"principal={user}",
        }
    else:
        settings |= {"sasl.username": user, "sasl.password": password or f"{user}-secret"}
    return ["kcat", "-b", testbed.bootstrap, *(f"-X{k}={v}" for k, v in settings.items()), *args]


def java_consumer(testbed, mechanism, topic, count):
    user = MECHANISMS[mechanism]
    settings = {
        "security.protocol": "SASL_SSL",
        "ssl.truststore.type": "PEM",
        "ssl.truststore.location": KEYS["nodes"].ca,
        "sasl.mechanism": mechanism,
        "sasl.jaas.config": f"{SECURITY}.scram.ScramLoginModule required "
        f'username="{user}" password="{user}-secret";',
        "heartbeat.interval.ms": 500,
    }
    return brokers.java(
        brokers.TOOLS["console-consumer"],
        "--bootstrap-server",
        testbed.bootstrap,
        "--topic",
        topic,
        "--group",
        f"{user}-group",
        "--from-beginning",
        "--max-messages",
        count,
        *(f"--command-property={key}={value}" for key, value in settings.items()),
        level="info",
    )


def expect_error(testbed, name, command, problem):
    process = testbed.spawn(name, command, stdin=subprocess.PIPE)
    process.stdin.write("record\n")
    process.stdin.close()
    testbed.until(
        lambda: problem in (testbed.directory / f"{name}.log").read_text(),
        f'{name} says "{problem}"',
    )
    testbed.kill(process)


def grant_permissions(testbed):
    """Returns a topic that all users may use."""
    made = testbed.request(
        "CreateTopics",
        7,
        {
            "Topics": [
                {"Name": name, "NumPartitions": 1, "ReplicationFactor": 1}
                for name in ("open", "closed")
            ]
        },
        testbed.upstream,
    )
    expect(not any(topic["ErrorCode"] for topic in made["Topics"]), made)
    users = MECHANISMS.values()
    with wire.Connection(testbed.kafka_host, testbed.kafka.port(1)) as kafka:
        expect(
            not any(
                acls.create(
                    kafka,
                    [
                        *(
                            acls.allow("roster", operation, kind, "*")
                            for operation in (acls.DESCRIBE, acls.READ)
                            for kind in (acls.TOPIC, acls.GROUP)
                        ),
                        *(acls.allow(user, acls.READ, acls.GROUP, f"{user}-*") for user in users),
                        acls.allow("sam", acls.DESCRIBE, acls.GROUP, "sue-group"),
                        *(
                            acls.allow(user, operation, acls.TOPIC, "open")
                            for user in users
                            for operation in (acls.READ, acls.WRITE)
                        ),
                    ],
                )
            ),
            "Kafka rejects the ACLs.",
        )
    testbed.until(
        lambda: "open" in testbed.rosterctl("topic", "list"), "the gateway sees the topic"
    )
    return "open"


def each_mechanism(testbed, topic):
    for mechanism in ("PLAIN", "OAUTHBEARER"):
        user = MECHANISMS[mechanism]
        testbed.run(user, kcat(testbed, mechanism, "-P", "-t", topic), f"{user}\n")
        read = testbed.run(
            user,
            kcat(
                testbed,
                mechanism,
                "-q",
                "-e",
                "-G",
                f"{user}-group",
                "-Xauto.offset.reset=earliest",
                topic,
            ),
        )
        expect(read.split()[-1:] == [user], f"{user} has read {read}.")
    read = testbed.run("sam", java_consumer(testbed, "SCRAM-SHA-256", topic, 2))
    expect(read.split()[-2:] == ["pam", "oli"], f"sam has read {read}.")

    def is_mirrored():
        (group,) = testbed.request(
            "OffsetFetch",
            8,
            {
                "Groups": [
                    {"GroupId": "pam-group", "Topics": [{"Name": topic, "PartitionIndexes": [0]}]}
                ]
            },
            testbed.upstream,
        )["Groups"]
        return any(row["Partitions"][0]["CommittedOffset"] == 1 for row in group["Topics"])

    testbed.until(is_mirrored, "the gateway's user has copied an offset to Kafka")
    testbed.log_progress("read in groups with PLAIN, OAUTHBEARER and SCRAM-SHA-256")


def rejections(testbed, topic):
    expect_error(
        testbed,
        "wrong-password",
        kcat(testbed, "PLAIN", "-L", password="no"),
        "Authentication failed",
    )
    expect_error(
        testbed,
        "closed-topic",
        kcat(testbed, "PLAIN", "-P", "-t", "closed"),
        "Topic authorization failed",
    )
    expect_error(
        testbed,
        "closed-group",
        kcat(testbed, "PLAIN", "-G", "sam-group", topic),
        "Group authorization failed",
    )
    testbed.log_progress("a wrong password, and a topic and a group that Kafka denies, fail")


def connect(testbed, node=1):
    connection = testbed.enter_context(testbed.roster.connect(node))
    connection.socket = (
        KEYS["nodes"].context().wrap_socket(connection.socket, server_hostname="127.0.0.1")
    )
    return connection


def bare_logins(testbed):
    """SaslHandshake v0, and rejections that take two steps."""
    logins.login(connection := connect(testbed), "sam", "sam-secret", version=0)
    topics = connection.metadata()["topics"]
    expect(list(topics) == ["open"], f"After a bare login the user sees {topics}.")
    expired = f"{tokens.part({'alg': 'none'})}.{tokens.part({'sub': 'oli', 'exp': 1})}."
    for secret, mechanism in ((expired, logins.OAUTHBEARER), ("wrong", logins.SHA_512)):
        try:
            logins.login(connect(testbed), "sue", secret, mechanism)
        except logins.Rejected:
            continue
        expect(False, f"A wrong secret is accepted with {mechanism}.")


def transactional_ids(testbed, topic):
    """The gateway's user may write for both ids, and the client for one."""
    with wire.Connection(testbed.kafka_host, testbed.kafka.port(1)) as kafka:
        expect(
            not any(
                acls.create(
                    kafka,
                    [
                        acls.allow("roster", acls.WRITE, TRANSACTIONAL_ID, "*"),
                        acls.allow("sam", acls.WRITE, TRANSACTIONAL_ID, "sams"),
                    ],
                )
            ),
            "Kafka rejects the ACLs.",
        )
    logins.login(connection := connect(testbed, testbed.roster.wait_leader()), "sam", "sam-secret")

    def error_of(name):
        """Kafka's own port knows no logins, so the producer begins there."""
        testbed.request("FindCoordinator", 3, {"Key": name, "KeyType": 1}, testbed.upstream)
        who = {"TransactionalId": name}
        made = testbed.request(
            "InitProducerId", 4, {**who, "TransactionTimeoutMs": 60_000}, testbed.upstream
        )
        if made["ErrorCode"]:
            return None
        return messages.call(
            connection,
            "TxnOffsetCommit",
            5,
            {
                **made,
                **who,
                "GroupId": "sam-copies",
                "Topics": [
                    {"Name": topic, "Partitions": [{"PartitionIndex": 0, "CommittedOffset": 1}]}
                ],
            },
            None,
        )["Topics"][0]["Partitions"][0]["ErrorCode"]

    testbed.until(lambda: error_of("sams") == 0, "sam commits in his own transaction")
    expect(error_of("sues") == 53, "Sam has committed in another's transaction.")
    testbed.log_progress(
        "a client commits offsets only for a transactional id that Kafka lets him use"
    )


def renewals(testbed, topic):
    """Java's consumer stays one member, on connections that stay open."""

    def logins_so_far():
        port = testbed.roster.admin_ports[testbed.roster.wait_leader()]
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics") as page:
            return int(re.search(rb"^roster_login_accepted_total (\d+)", page.read(), re.M)[1])

    def members():
        _, state, _, found = watcher.describe_group("sue-group")
        return state == "Stable" and [member["member_id"] for member in found]

    logins.login(watcher := connect(testbed, testbed.roster.wait_leader()), "sam", "sam-secret")
    consumer = testbed.spawn(
        "sue", java_consumer(testbed, "SCRAM-SHA-512", topic, 3), stdout=subprocess.PIPE
    )
    first = testbed.until(members, "the consumer is a member")
    before = logins_so_far()
    testbed.until(lambda: logins_so_far() >= before + 3, "the consumer has logged in again")
    expect(members() == first, "The consumer has joined anew.")
    log = (testbed.directory / "sue.log").read_text().split("Successfully joined", 1)[1]
    expect("disconnected" not in log, "The consumer has lost a connection.")
    testbed.run("last", kcat(testbed, "PLAIN", "-P", "-t", topic), "last\n")
    read = consumer.communicate(timeout=WAIT_S)[0].split()
    expect(read[-3:] == ["pam", "oli", "last"], f"The consumer has read {read}.")
    testbed.log_progress(
        f"Java's consumer renewed SCRAM-SHA-512 sessions of {SESSION_MS} ms in place"
    )


def play(testbed):
    topic = grant_permissions(testbed)
    each_mechanism(testbed, topic)
    rejections(testbed, topic)
    bare_logins(testbed)
    transactional_ids(testbed, topic)
    renewals(testbed, topic)
    for i in testbed.roster.ids:
        lines = testbed.roster.log(i).read_text().splitlines()
        errors = [line for line in lines if "upstream_error" in line]
        expect(not errors, f"Node {i} logged errors: {errors}")
