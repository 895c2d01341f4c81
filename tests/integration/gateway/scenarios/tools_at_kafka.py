"""Fifty groups move by their prefix. kafka-consumer-groups.sh then changes some of them at Kafka's
address, and the doctor's commands apply these changes in Roster."""

import json
import shlex
import time

from tests.harness import brokers
from tests.harness.programs import ROSTERCTL, rosterctl
from tests.integration.gateway.testbed import expect

NEEDS_ROSTER = True
KAFKA = {"n": 1}
SETTINGS = {"gateway.groups": ""}
GROUPS = [f"team-{i}" for i in range(50)]
COMMITTED = 5


def commit_in_kafka(testbed, group, topic):
    part = {"PartitionIndex": 0, "CommittedOffset": COMMITTED}
    request = {"GroupId": group, "Topics": [{"Name": topic, "Partitions": [part]}]}

    def is_committed():
        response = testbed.request("OffsetCommit", 8, request, testbed.upstream)
        return response["Topics"][0]["Partitions"][0]["ErrorCode"] == 0

    testbed.until(is_committed, f"{group} has an offset")


def fetch_from_roster(testbed, group, topic):
    leader = f"127.0.0.1:{testbed.roster.ports[testbed.roster.wait_leader()]}"
    request = {"GroupId": group, "Topics": [{"Name": topic, "PartitionIndexes": [0]}]}

    def fetch():
        response = testbed.request("OffsetFetch", 7, request, leader)
        return response["ErrorCode"] == 0 and response["Topics"][0]["Partitions"][0]

    return testbed.until(fetch, f"Roster serves {group}")["CommittedOffset"]


def move_all(testbed, to):
    began = time.monotonic()
    output = testbed.rosterctl("gateway", "move", "--prefix", "team-", "--to", to, "--execute")
    expect(f"Groups: {len(GROUPS)} moved." in output, output)
    testbed.log_progress(f"all groups have moved to {to} in {time.monotonic() - began:.1f} s")


def change_in_kafka(testbed, group, *args):
    tool = brokers.TOOLS["consumer-groups"]
    command = brokers.java(tool, "--bootstrap-server", testbed.upstream, "--group", group, *args)
    process = testbed.spawn("consumer-groups", command, is_guarded=False)
    expect(process.wait() == 0, f"kafka-consumer-groups.sh has failed with {args}.")


def follow_the_doctor(testbed, group):
    node = f"127.0.0.1:{testbed.roster.admin_ports[1]}"

    def find():
        report = json.loads(rosterctl("-b", node, "doctor", group, "-o", "json").stdout)
        return [found for found in report["findings"] if found["code"] == "changed_in_kafka"]

    command = testbed.until(find, f"the doctor reports {group}")[0]["command"]
    testbed.log_progress(command)
    command = shlex.quote(str(ROSTERCTL)) + command.removeprefix("rosterctl")
    testbed.run("rosterctl", ["bash", "-c", command])
    testbed.until(lambda: not find(), "the finding has ended")


def play(testbed):
    topic = testbed.create_topic("orders", 1)
    testbed.produce(topic, [("key", "value")] * 10)
    testbed.request("FindCoordinator", 3, {"Key": GROUPS[0]}, testbed.upstream)
    for group in GROUPS:
        commit_in_kafka(testbed, group, topic)
    testbed.until(lambda: topic in testbed.rosterctl("topic", "list"), "Roster knows the topic")
    move_all(testbed, "roster")
    reset = "--reset-offsets", "--topic", topic, "--execute"
    changes = [
        ([*reset, "--to-earliest"], 0),
        ([*reset, "--to-latest"], 10),
        (["--delete-offsets", "--topic", topic], -1),
        (["--delete"], -1),
    ]
    for group, (args, wanted) in zip(reversed(GROUPS), changes):
        change_in_kafka(testbed, group, *args)
        if wanted < COMMITTED:
            offset = fetch_from_roster(testbed, group, topic)
            expect(offset == COMMITTED, f"Roster has applied {args} by itself.")
            follow_the_doctor(testbed, group)
        offset = fetch_from_roster(testbed, group, topic)
        expect(offset == wanted, f"After {args}, Roster has {offset}.")
    move_all(testbed, "kafka")
