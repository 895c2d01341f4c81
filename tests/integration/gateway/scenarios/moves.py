"""Groups move to Roster and back while their members read and commit.

No member ends, no record is skipped, no committed record is read again, and no partition has two
owners. Each group has a dynamic and, if the client can, a static member. Heartbeat intervals are
Kafka's defaults. The reported pause is the longest time without a record from some partition.
"""

import concurrent.futures
import dataclasses
import threading
import time

from tests.compatibility.clients.check import Owners
from tests.integration.gateway import readers
from tests.integration.gateway.testbed import expect

NEEDS_ROSTER = True
SINCE_RELEASE = "4.0"
KAFKA = {
    "n": 1,
    "settings": {
        "group.initial.rebalance.delay.ms": 3000,
        "group.consumer.heartbeat.interval.ms": 5000,
    },
}
SETTINGS = {"gateway.groups": "", **KAFKA["settings"]}
CLIENTS = [
    *(name + new for name in ("java", "confluent-kafka", "franz-go") for new in ("", "-new")),
    "kafkajs",
]
COOPERATIVE = {  # franz-go is so by default
    "java": "org.apache.kafka.clients.consumer.CooperativeStickyAssignor",
    "confluent-kafka": "cooperative-sticky",
}
WRITE_S, COMMIT_S = 0.1, 0.5


def install(options):
    return readers.install(options.clients or CLIENTS)


def start_groups(testbed, feed):
    groups = []
    for client in install(testbed.options):
        groups.append(readers.Group(testbed, client, feed, heartbeat_ms=3000))
        if client.name in COOPERATIVE:
            renamed = dataclasses.replace(client, name=f"{client.name}-cooperative")
            groups.append(readers.Group(testbed, renamed, feed, heartbeat_ms=3000))
            groups[-1].args["set.partition.assignment.strategy"] = COOPERATIVE[client.name]
    for group in groups:
        group.join("a")
        if "static" in group.client.can:
            group.args["instance"] = "b"
        group.join("b")
    return groups


def play(testbed):
    feed = readers.Feed(testbed)
    groups = start_groups(testbed, feed)
    readers.work(feed, groups)
    is_over = threading.Event()

    def repeat(period_s, action, *args):
        while not is_over.wait(period_s):
            action(*args)

    with concurrent.futures.ThreadPoolExecutor(3 * len(groups) + 1) as pool:
        load = [pool.submit(repeat, WRITE_S, feed.write)]
        load += [pool.submit(repeat, COMMIT_S, g.commit_one, m) for g in groups for m in g.members]
        try:
            list(pool.map(lambda group: move_twice(testbed, group), groups))
        finally:
            is_over.set()
    for future in load:
        future.result()
    readers.work(feed, groups)
    for group in groups:
        check_events(group)


def move_twice(testbed, group):
    for to in ("roster", "kafka") * 2:
        await_records(testbed, group)
        since, began, twice = time.monotonic(), time.time(), group.twice()
        testbed.rosterctl("gateway", "move", group.name, "--to", to, "--execute")
        group.settle()
        await_records(testbed, group)
        expect(group.rebalanced(since) == set(group.members), f"{group} has not rejoined.")
        testbed.log_progress(
            f"{group} has moved to {to} with a pause of {pause_s(group, began):.1f} s,"
            f" and read {group.twice() - twice} records twice"
        )


def await_records(testbed, group):
    """Waits for a new record in every partition."""
    values = range(group.feed.count, group.feed.count + readers.KEYS)
    testbed.until(lambda: all(value in group.reads for value in values), f"{group} reads")


def events_of(group):
    """By the members' own clocks, since their reports wait in pipes."""
    return sorted(group.events, key=lambda event: event["wall_ms"])


def pause_s(group, began):
    last, longest = {}, 0
    for event in events_of(group):
        if event["event"] == "read" and (now := event["wall_ms"] / 1000) > began:
            longest = max(longest, now - last.get(event["partition"], began))
            last[event["partition"]] = now
    return longest


def check_events(group):
    """A member commits what its group has read, which can be ahead of its own position. So only the
    commits before an assignment bound what it reads."""
    owners, committed, starts = Owners(), {}, {}
    for event in events_of(group):
        owners.see(event)
        owned = [partition for some in owners.owned.values() for partition in some]
        expect(len(owned) == len(set(owned)), f"{group}: two owners after {event}")
        if event["event"] == "committed" and "error" not in event:
            # A command can arrive after a revocation, and Roster ignores others' partitions.
            for name in owners.owned[event["member"]] & set(event["offsets"]):
                committed[name] = event["offsets"][name]
        elif event["event"] == "assigned":
            starts.update({name: committed.get(name, 0) for name in event["partitions"]})
        elif event["event"] == "read":
            is_new = event["offset"] >= starts.get(event["partition"], 0)
            expect(is_new, f"{group} has read a committed record again: {event}")
