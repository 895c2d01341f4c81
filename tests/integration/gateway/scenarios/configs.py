"""kafka-configs.sh sets, lists and deletes the settings of Roster's groups and of Kafka's."""

import re

from tests.harness import brokers
from tests.integration.gateway.testbed import WAIT_S, expect

NEEDS_ROSTER = True
SINCE_RELEASE = "4.2"
OWN = ["consumer.session.timeout.ms=50000", "roster.max.shards=7"]
KAFKAS = "share.auto.offset.reset=earliest"


def play(testbed):
    group, share = testbed.name("group"), testbed.name("share")

    def alter(name, *args):
        return ["--entity-type", "groups", "--entity-name", name, "--alter", *args]

    def described(name):
        lines = testbed.tool(
            "configs", "--entity-type", "groups", "--entity-name", name, "--describe"
        )
        return sorted(line.split()[0] for line in lines if "sensitive=" in line)

    testbed.tool("configs", *alter(group, "--add-config", ",".join(OWN)))
    testbed.tool("configs", *alter(share, "--add-config", KAFKAS))
    testbed.until(lambda: described(group) == OWN, "Roster's settings are described")
    testbed.until(lambda: described(share) == [KAFKAS], "Kafka's setting is described")
    listed = testbed.request("ListConfigResources", 1, {"ResourceTypes": [32]})["ConfigResources"]
    expect({group, share} <= {row["ResourceName"] for row in listed}, f"Only {listed} are listed.")

    testbed.tool("configs", *alter(group, "--delete-config", "roster.max.shards"))
    shown = testbed.rosterctl("group", "describe", group)
    expect(re.search(r"session_timeout_ms +50000", shown) and "max_shards" not in shown, shown)

    testbed.spawn(
        "rejected",
        brokers.java(
            brokers.TOOLS["configs"],
            "--bootstrap-server",
            testbed.bootstrap,
            *alter(group, "--add-config", KAFKAS),
        ),
    ).wait(WAIT_S)
    output = (testbed.directory / "rejected.log").read_text()
    expect('has no setting "share.auto.offset.reset"' in output, output)
