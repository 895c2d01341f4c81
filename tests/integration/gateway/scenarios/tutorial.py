"""The first steps with Kafka's console tools: write, read in a group, describe, reset, read again.

Roster's own table of the group must show the same ends and lags as Kafka's tool.
"""

import datetime
import re

from tests.integration.gateway.testbed import expect


def play(testbed):
    topic, group = testbed.name("greetings"), testbed.name("readers")

    def write(*lines):
        testbed.tool("console-producer", "--topic", topic, text="\n".join(lines))

    def read(*wanted):
        lines = testbed.tool(
            "console-consumer",
            "--topic",
            topic,
            "--group",
            group,
            "--from-beginning",
            "--max-messages",
            len(wanted),
        )
        lines = [line for line in lines if "KIP-848" not in line]
        expect(lines == list(wanted), f"The consumer has read {lines}, and not {wanted}.")

    def describe(offset, end):
        lines = testbed.tool("consumer-groups", "--describe", "--group", group)
        expect(
            f"{group} {topic} 0 {offset} {end} {end - offset} - - -" in lines,
            f"The group is not at {offset} of {end}: {lines}",
        )
        if testbed.roster:
            row = rf"{topic}\s+0\s+{offset}\s+{end}\s+{end - offset}\s"
            testbed.until(
                lambda: re.search(row, testbed.rosterctl("group", "describe", group, "-o", "wide")),
                f"rosterctl shows the group at {offset} of {end}",
            )

    def reset(*how):
        testbed.tool(
            "consumer-groups",
            "--reset-offsets",
            "--group",
            group,
            "--topic",
            topic,
            *how,
            "--execute",
        )

    testbed.tool("topics", "--create", "--topic", topic, "--partitions", 1)
    write("one", "two", "three")
    read("one", "two", "three")
    between = datetime.datetime.now(datetime.timezone.utc).isoformat(timespec="milliseconds")
    write("four", "five")
    describe(3, 5)
    reset("--to-earliest")
    read("one", "two", "three", "four", "five")
    reset("--to-datetime", between)
    read("four", "five")
    describe(5, 5)
