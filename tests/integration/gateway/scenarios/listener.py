"""A Java rebalance listener commits all partitions that its consumer has ever had.

The commit succeeds at Kafka and at Roster. Kafka also sets the other member's offset back.
"""

from tests.harness import brokers
from tests.harness.metrics import Metrics
from tests.integration.gateway.testbed import CLASSES, expect

IS_SHORT = True


def play(testbed):
    stored = testbed.run(
        "listener",
        brokers.java(
            "CommitAll",
            testbed.bootstrap,
            testbed.name("group"),
            testbed.create_topic("topic", 2),
            classes=[CLASSES],
        ),
    ).split()
    expect(
        stored == ["30", "20" if testbed.roster else "10"],
        f"Its own offset and the other member's are {stored}.",
    )
    if testbed.roster:
        expect(
            any(
                Metrics(testbed.roster, i)("roster_commits_ignored_total")
                for i in testbed.roster.ids
            ),
            "The ignored entry is not counted.",
        )
