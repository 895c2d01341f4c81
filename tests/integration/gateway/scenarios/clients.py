"""Each client reads, commits and rebalances. Without faults it finds every record once.

Then Roster's leader is killed while records arrive, and with it the way to a broker. No record may
be lost. Clients that cannot follow a coordinator (docs/reference/clients.md) may read some twice.
"""

import time

from tests.compatibility.clients import clients
from tests.harness.timing import IS_FULL
from tests.integration.gateway import readers
from tests.integration.gateway.testbed import expect

IS_SHORT = True
AT_ONCE = 7
SETTINGS = {
    "group.consumer.min.heartbeat.interval.ms": 2000,
    "group.consumer.heartbeat.interval.ms": 2000,
}


def install(options):
    return readers.install(
        options.clients
        or [
            client.name
            for client in (clients.EVERY if IS_FULL else clients.USUAL)
            if client not in (clients.KAFKA_TOOLS, clients.MIGRATION)
        ]
    )


def play(testbed):
    chosen = install(testbed.options)
    for at in range(0, len(chosen), AT_ONCE):
        feed = readers.Feed(testbed, f"records{at}")
        groups = [readers.Group(testbed, client, feed) for client in chosen[at : at + AT_ONCE]]
        in_calm(feed, groups)
        through_a_kill(testbed, feed, groups)
        for process in [feed.process, *(p for group in groups for p in group.members.values())]:
            testbed.kill(process)


def in_calm(feed, groups):
    feed.write()
    for change, member in (
        (readers.Group.join, "a"),
        (readers.Group.join, "b"),
        (readers.Group.leave, "a"),
        (readers.Group.join, "c"),
    ):
        for group in groups:
            change(group, member)
        for group in groups:
            group.settle()
        readers.work(feed, groups)
    for group in groups:
        expect(not group.twice(), f"{group} has read {group.twice()} records twice in calm.")


def through_a_kill(testbed, feed, groups):
    began = time.monotonic()
    feed.write()
    with testbed.leader_killed():
        for _ in range(10):
            feed.write()
            time.sleep(0.1)
        readers.work(feed, groups)
    readers.work(feed, groups)
    for group in groups:
        testbed.log_progress(
            f"{group} has read all {feed.count} records; after the kill {group.twice()}"
            f" twice, and {len(group.rebalanced(began))} of 2 members have rebalanced"
        )
