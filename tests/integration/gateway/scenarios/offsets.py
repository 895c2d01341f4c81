"""Offsets survive an ACL that hides their topic and a restore, and go with a deleted topic."""

from tests.harness import acls, wire
from tests.integration.gateway.testbed import expect

NEEDS_ROSTER = True
KAFKA = {
    "n": 1,
    "settings": {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found": "true",
    },
}
SETTINGS = {
    "gateway.refresh.interval.ms": 500,
    "gateway.offsets.mirror.interval.ms": 500,
    "gateway.topic.drop.delay.ms": 3_600_000,
}
GROUP = "billing"


def leader(testbed):
    return f"127.0.0.1:{testbed.roster.ports[testbed.roster.wait_leader()]}"


def commit(testbed, address, topic, offset, partition=0):
    request = {
        "GroupId": GROUP,
        "Topics": [
            {
                "Name": topic,
                "Partitions": [{"PartitionIndex": partition, "CommittedOffset": offset}],
            }
        ],
    }
    testbed.until(
        lambda: (
            not testbed.request("OffsetCommit", 8, request, address)["Topics"][0]["Partitions"][0][
                "ErrorCode"
            ]
        ),
        f"{offset} is committed",
    )


def fetch(testbed, address, topic):
    """The offsets of both partitions; none after an error."""
    response = testbed.request(
        "OffsetFetch",
        7,
        {"GroupId": GROUP, "Topics": [{"Name": topic, "PartitionIndexes": [0, 1]}]},
        address,
    )
    return [
        part["CommittedOffset"]
        for row in response["Topics"]
        for part in row["Partitions"]
        if not part["ErrorCode"]
    ]


def expect_offsets(testbed, topic, offsets):
    got = testbed.until(lambda: fetch(testbed, leader(testbed), topic), "Roster has offsets")
    expect(got == offsets, f"Roster has {got} for {topic}, not {offsets}.")


def denied_topic(testbed, topic, other):
    testbed.request("FindCoordinator", 3, {"Key": GROUP}, testbed.upstream)
    commit(testbed, testbed.upstream, topic, 5)
    rule = acls.deny("ANONYMOUS", acls.DESCRIBE, acls.TOPIC, topic)
    with wire.Connection(testbed.kafka_host, testbed.kafka.port(1)) as kafka:
        expect(not any(acls.create(kafka, [rule])), "Kafka rejects the ACL.")
        testbed.until(lambda: not fetch(testbed, testbed.upstream, topic), "the ACL holds")
        commit(testbed, leader(testbed), other, 1)
        expect(not (got := fetch(testbed, leader(testbed), topic)), f"Roster responds with {got}.")
        testbed.roster.wait_logged(testbed.roster.wait_leader(), "topic-denied", topic)
        acls.delete(kafka, [rule])
    expect_offsets(testbed, topic, [5, -1])
    testbed.log_progress("a denied topic's offsets were rejected, and imported once it was allowed")


def restore(testbed, topic):
    commit(testbed, leader(testbed), topic, 6)
    path = testbed.roster.back_up()
    commit(testbed, leader(testbed), topic, 900)
    testbed.until(lambda: fetch(testbed, testbed.upstream, topic) == [900, -1], "it is mirrored")
    testbed.roster.restore(path)
    commit(testbed, leader(testbed), topic, 7, partition=1)
    expect_offsets(testbed, topic, [900, 7])
    testbed.until(lambda: fetch(testbed, testbed.upstream, topic) == [900, 7], "Kafka has both")
    testbed.log_progress("a restore kept Kafka's newer offset")


def deletion(testbed, topic):
    follower = next(i for i in testbed.roster.ids if i != testbed.roster.wait_leader())
    testbed.request(
        "DeleteTopics",
        6,
        {"Topics": [{"Name": topic}], "TimeoutMs": 60_000},
        f"127.0.0.1:{testbed.roster.first_ports[follower]}",
    )
    testbed.until(lambda: fetch(testbed, leader(testbed), topic) == [-1, -1], "its offsets go")
    testbed.log_progress("offsets went with a topic that was deleted at a follower's endpoint")


def play(testbed):
    topic = testbed.create_topic("secret", 2)
    denied_topic(testbed, topic, testbed.create_topic("open", 2))
    restore(testbed, topic)
    deletion(testbed, topic)
