"""The advised client timeouts do no harm in a slow rebalance.

A group has three members. One needs 15 s for a record, and meanwhile another one leaves. In a
classic group, the third must then wait for longer than its request timeout. No application may get
an error or lose a partition, and the two must read soon afterwards. Each library does this in a
group of Kafka's, and in one of Roster's.
"""

import concurrent.futures
import time

from tests.integration.gateway import advice, applications, readers
from tests.integration.gateway.testbed import expect

NEEDS_ROSTER = True
SINCE_RELEASE = "4.0"
KAFKA = {"n": 1}
SETTINGS = {"gateway.groups": "Roster-*"}
CLIENTS = [
    "java",
    "java-new",
    "confluent-kafka",
    "confluent-kafka-new",
    "franz-go",
    "franz-go-new",
    "sarama",
    "kafkajs",
    "aiokafka",
    "platformatic-new",
]
BUSY_S = 15
# A group that takes longer has waited for the session of a member that gave up its join.
RESUME_S = applications.SESSION_S - BUSY_S


def install(options):
    return readers.install(options.clients or CLIENTS)


def start_group(testbed, client, feed, coordinator):
    group = readers.SlowGroup(testbed, client, feed, 1000 * applications.SESSION_S)
    group.name = f"{coordinator}-{group.name}"
    group.args |= {"group": group.name, "strict": "true"}
    for table in advice.GATEWAY, advice.GETTING_STARTED, advice.LOAD_BALANCER:
        group.args |= advice.arguments(table, client)
    group.busy_file.unlink(missing_ok=True)
    group.join_as("busy", client, busy_file=group.busy_file)
    group.join("healthy")
    group.join("leaving")
    return group


def rebalance_slowly(group):
    group.settle()
    group.await_readers(set(group.members))
    since = time.time()
    with group.busy():
        busy_since = time.time()
        # A new member would do as well, but on a busy machine its start can outlast the record.
        group.leave("leaving")
        time.sleep(BUSY_S)
        has_waited = not group.reported("assigned", busy_since)
    released = time.monotonic()
    group.await_readers(set(group.members), readers.PARTITIONS)
    seconds = time.monotonic() - released
    group.testbed.log_progress(f"{group.name} reads {seconds:.1f} s after the slow record")

    errors = [event for event in group.reported("error", since) if event["member"] != "leaving"]
    expect(not errors, f"An application got {errors}")
    lost = [event for event in group.reported("lost", since) if event["partitions"]]
    expect(not lost, f"A member has lost its partitions: {lost}")
    if group.client.protocol == "classic":
        expect(has_waited, "The rebalance has not waited for the busy member.")
    expect(seconds < RESUME_S, f"The rebalance has taken another {seconds:.0f} s.")


def play(testbed):
    feed = readers.Feed(testbed)
    applications.repeat(testbed, feed.write)
    clients = install(testbed.options)
    failures = []
    for coordinator in "Kafka", "Roster":
        groups = [start_group(testbed, client, feed, coordinator) for client in clients]
        with concurrent.futures.ThreadPoolExecutor(len(groups)) as pool:
            played = {group: pool.submit(rebalance_slowly, group) for group in groups}
        for group, future in played.items():
            if error := future.exception():
                failures.append(f"{group.name}: {error}")
            for process in group.members.values():
                testbed.kill(process)
    expect(not failures, "\n".join(failures))
