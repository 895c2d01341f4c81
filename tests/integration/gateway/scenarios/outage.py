"""Roster gets the offsets that only Kafka has.

All nodes die while they list a member, whose application continues in Kafka and then returns.
Another group is imported while its first offset is in an open transaction.
"""

import json

from tests.integration.gateway.scenarios.migration import Migration
from tests.integration.gateway.scenarios.transactions import Producer
from tests.integration.gateway.testbed import expect

NEEDS_ROSTER = True
SETTINGS = {"gateway.offsets.mirror.interval.ms": 200}
LOADING = 14


def return_from_kafka(testbed):
    migration, nodes = Migration(testbed), testbed.roster
    migration.reads_only_new_records(at_kafka=False)
    member = testbed.spawn("member", migration.consumer(testbed.bootstrap, "stranded"))

    def is_listed():
        return "stranded" in testbed.rosterctl("group", "describe", migration.group, "-o", "wide")

    testbed.until(is_listed, "it joins")
    testbed.until(lambda: migration.mirrored() == migration.written, "the mirror is complete")
    testbed.kill(member)
    records = migration.produce()
    for i in nodes.ids:
        nodes.kill(i)
    migration.reads(records, at_kafka=True)
    nodes.start()
    with testbed.leader_killed():
        nodes.wait_leader()
        seek = "group", "seek", migration.group, "--to", "0", migration.topic, "-o", "json"
        undo = json.loads(testbed.rosterctl(*seek))["undo"]["offsets"]
        expect(sum(row["offset"] for row in undo) == migration.written, f"The undo is {undo}.")
        migration.reads_only_new_records(at_kafka=False)


def first_offset_in_a_transaction(testbed):
    producer = Producer(testbed)
    producer.request(1, "AddOffsetsToTxn", 3, {**producer.who, "GroupId": producer.group})
    at = testbed.request("FindCoordinator", 3, {"Key": producer.group}, testbed.upstream)
    commit = {**producer.who, **producer.offsets(7)}
    testbed.request("TxnOffsetCommit", 3, commit, f"{at['Host']}:{at['Port']}")
    join = {
        "GroupId": producer.group,
        "SessionTimeoutMs": 600_000,
        "RebalanceTimeoutMs": 600_000,
        "ProtocolType": "connect",
        "Protocols": [{"Name": "p"}],
    }
    producer.request(0, "JoinGroup", 3, join)
    early = producer.fetch((0, LOADING))
    expect(early["ErrorCode"] == LOADING, f"During the transaction, a fetch gets {early}.")
    producer.request(1, "EndTxn", 3, {**producer.who, "Committed": True})
    offset = producer.fetch()["CommittedOffset"]
    expect(offset == 7, f"The group starts at {offset}.")


def play(testbed):
    return_from_kafka(testbed)
    first_offset_in_a_transaction(testbed)
