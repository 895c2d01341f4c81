"""The same calls are allowed and rejected by a Kafka with ACLs, directly and through Roster.

Kafka has two brokers, so that many logins are at one that does not coordinate the group.
"""

from tests.harness import acls, logins, wire
from tests.harness.acls import CLUSTER, DELETE, DESCRIBE, GROUP, READ, TOPIC, allow, deny
from tests.harness.apis import call
from tests.integration.gateway.testbed import expect

NEEDS_ROSTER = True
SASL = "SASL_PLAINTEXT"
TOPICS = ("open", "seen", "closed")
USERS = ("admin", "reader", "viewer", "deleter", "lister", "barred", "root")
RULES = [
    allow("reader", READ, GROUP, "g-*"),
    allow("viewer", DESCRIBE, GROUP, "g-*"),
    allow("deleter", DELETE, GROUP, "g-*"),
    allow("lister", DESCRIBE, CLUSTER),
    allow("barred", acls.ALL, GROUP, "*"),
    deny("barred", READ, GROUP, "g-*"),
    allow("*", READ, TOPIC, "open*"),
    allow("*", DESCRIBE, TOPIC, "seen"),
]
KAFKA = {
    "n": 2,
    "listeners": {SASL: SASL},
    "scram_users": dict.fromkeys(USERS, "secret"),
    "settings": {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS;User:root",
        "sasl.enabled.mechanisms": logins.SHA_512,
        "listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config": (
            "org.apache.kafka.common.security.scram.ScramLoginModule required;"
        ),
    },
}
SETTINGS = {
    "gateway.security.protocol": SASL,
    "gateway.sasl.username": "root",
    "gateway.sasl.password": "secret",
    "gateway.refresh.interval.ms": 500,
    "super.users": "User:ANONYMOUS;User:admin",
    **acls.RULES,
}
RETRIABLE, DENIALS = {7, 14, 15, 16}, {29, 30, 31}
GROUP_OPERATIONS = 1 << READ | 1 << DELETE | 1 << DESCRIBE


def calls(group, ids):
    """The first one creates the group."""

    def topics(names):
        return [
            {
                "name": name,
                "topic_id": ids.get(name, bytes(16)),
                "partition_indexes": [0],
                "partitions": [{"committed_offset": 1}],
            }
            for name in names
        ]

    def only(field, rows):
        return [{key: row[key] for key in ("name", "topic_id", field)} for row in rows]

    named, known = topics((*TOPICS, "open-missing", "missing")), topics(TOPICS)
    one = {"group_id": group}
    member = {**one, "member_id": "m"}
    return [
        ("OffsetCommit", 8, {**one, "topics": only("partitions", named)}),
        ("OffsetCommit", 10, {**one, "topics": only("partitions", known)}),
        ("OffsetFetch", 7, {**one, "topics": only("partition_indexes", named)}),
        ("OffsetFetch", 7, {**one, "topics": None}),
        ("OffsetFetch", 10, {"groups": [{**one, "topics": only("partition_indexes", known)}]}),
        ("ListGroups", 4, {}),
        ("DescribeGroups", 5, {"groups": [group], "include_authorized_operations": True}),
        ("ConsumerGroupDescribe", 1, {"group_ids": [group]}),
        (
            "JoinGroup",
            5,
            {
                **member,
                "session_timeout_ms": 30_000,
                "protocol_type": "consumer",
                "protocols": [{"name": "range"}],
            },
        ),
        ("SyncGroup", 3, member),
        ("Heartbeat", 4, member),
        ("LeaveGroup", 2, member),
        *(
            (
                "ConsumerGroupHeartbeat",
                1,
                {**member, "member_epoch": 5, "subscribed_topic_names": [name]},
            )
            for name in TOPICS
        ),
        (
            "OffsetDelete",
            0,
            {**one, "topics": [{"name": name, "partitions": [{}]} for name in TOPICS]},
        ),
        ("DeleteGroups", 2, {"groups_names": [group]}),
        # For some users the group no longer exists.
        ("Heartbeat", 4, member),
        ("DeleteGroups", 2, {"groups_names": [group]}),
    ]


def errors_of(part, topic=""):
    """Yields (topic, error) for all levels of a response."""
    topic = part.get("name") or part.get("topic_id") or topic
    yield topic, part.get("error_code", 0)
    for rows in part.values():
        for row in rows if isinstance(rows, list) else ():
            yield from errors_of(row, topic)


def outcome(api, response, group):
    """What was rejected, and what the response reveals."""
    if api == "ListGroups":
        return group in [each["group_id"] for each in response["groups"]]
    if api == "OffsetFetch" and response.get("error_code"):
        # Unlike Kafka, Roster repeats this error in the partitions that the request has named.
        return response["error_code"]
    denials = {each for each in errors_of(response) if each[1] in DENIALS}
    if api == "DescribeGroups":
        return denials, response["groups"][0]["authorized_operations"] & GROUP_OPERATIONS
    return denials, api == "OffsetFetch" and {topic for topic, _ in errors_of(response)}


def outcomes(testbed, address_of, user, group, ids):
    """Each call has a new connection, so that no decision is cached."""

    def send_request(who, api, version, request):
        def attempt():
            with wire.Connection(*address_of(group)) as connection:
                logins.login(connection, who, "secret", logins.SHA_512)
                response = call(connection, api, version, **request)
            return not any(error in RETRIABLE for _, error in errors_of(response)) and response

        return testbed.until(attempt, f"{who} gets a response to {api}")

    send_request("root", *calls(group, ids)[0])
    return [
        (each[:2], outcome(each[0], send_request(user, *each), group)) for each in calls(group, ids)
    ]


def play(testbed):
    brokers = [
        testbed.enter_context(wire.Connection(testbed.kafka_host, testbed.kafka.port(i)))
        for i in (1, 2)
    ]
    made = call(
        brokers[0],
        "CreateTopics",
        7,
        timeout_ms=60_000,
        topics=[{"name": name, "num_partitions": 1, "replication_factor": 1} for name in TOPICS],
    )
    ids = {topic["name"]: topic["topic_id"] for topic in made["topics"]}
    expect(not any(acls.create(brokers[0], RULES)), "Kafka rejects the ACLs.")
    testbed.until(
        lambda: all(len(acls.describe(each)[1]) == len(RULES) for each in brokers),
        "both brokers have the ACLs",
    )
    testbed.until(
        lambda: all(name in testbed.rosterctl("topic", "list") for name in TOPICS),
        "the gateway sees the topics",
    )

    def at_kafka(group):
        node = testbed.until(
            lambda: max(0, call(brokers[0], "FindCoordinator", 3, key=group)["node_id"]),
            "the group has a coordinator",
        )
        return testbed.kafka_host, testbed.kafka.port(node, SASL)

    def at_roster(_):
        return "127.0.0.1", testbed.roster.ports[testbed.roster.wait_leader()]

    seen = []
    for user in USERS:
        direct = outcomes(testbed, at_kafka, user, f"g-{user}-direct", ids)
        through = outcomes(testbed, at_roster, user, f"g-{user}-roster", ids)
        differences = [pair for pair in zip(direct, through) if pair[0] != pair[1]]
        expect(not differences, f"For {user}, Kafka and Roster differ: {differences}")
        seen.append(direct)
    expect(seen[0] != seen[-1], "Kafka's ACLs have no effect.")
    testbed.log_progress(f"{len(USERS)} users got the same decisions on {len(direct)} calls each")
