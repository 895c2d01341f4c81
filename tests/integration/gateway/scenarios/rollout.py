"""With the default of gateway.groups, a rolling change of a group's address to Roster, and its
rollback, read each record once. Members with both addresses share the partitions meanwhile."""

from tests.integration.gateway import readers
from tests.integration.gateway.testbed import expect

NEEDS_ROSTER = True
SINCE_RELEASE = "4.0"
KAFKA = {"n": 1}
SETTINGS = {"gateway.groups": None}


def install(options):
    return readers.install(options.clients or ["confluent-kafka", "confluent-kafka-new"])


def play(testbed):
    feed = readers.Feed(testbed, bootstrap=testbed.upstream, is_guarded=False)
    groups = [readers.Group(testbed, client, feed) for client in install(testbed.options)]
    kafka, roster = testbed.upstream, testbed.bootstrap
    for n, address in enumerate((kafka, kafka, roster, roster, kafka, kafka)):
        for group in groups:
            if n >= 2:
                group.leave(f"m{n - 2}")
            group.args["bootstrap"] = address
            group.join(f"m{n}")
        for group in groups:
            group.settle()
        readers.work(feed, groups)
    for group in groups:
        expect(group.twice() == 0, f"{group} has read {group.twice()} records twice.")
