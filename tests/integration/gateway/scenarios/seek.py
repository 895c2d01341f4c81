"""Java consumers of both protocols, with auto-commit, follow a pause, a seek and its undo."""

import concurrent.futures
import json
import re

from tests.harness import brokers
from tests.integration.gateway.testbed import CLASSES, expect

IS_SHORT = True
NEEDS_ROSTER = True


class Group:
    def __init__(self, testbed, name, topic):
        self.testbed, self.name, self.topic, self.shard = testbed, name, topic, f"{topic}/0"
        self.seen = 0

    def ctl(self, verb, *args):
        return json.loads(
            self.testbed.rosterctl(
                "group", verb, self.name, *args, "-o", "json", "--timeout", "60s"
            )
        )

    def read(self):
        log = (self.testbed.directory / "follow.log").read_text()
        return [int(offset) for offset in re.findall(rf"read {self.name} 0 (\d+)\n", log)]

    def expect_read(self, first, last):
        self.testbed.until(lambda: last in self.read()[self.seen :], f"{self.name} has read {last}")
        read = self.read()[self.seen :]
        expect(set(read) == set(range(first, last + 1)), f"{self.name} has read {read}.")
        self.seen += len(read)

    def is_settled(self):
        group = self.ctl("describe")
        return (
            len(group["members"]) == 3
            and group["state"] == "Stable"
            and group["offsets"][0]["committed"] == 10
        )

    def pause(self):
        self.expect_read(0, 9)
        self.testbed.until(self.is_settled, f"{self.name} is stable")
        self.ctl("pause", self.shard)
        self.seen = len(self.read())

    def skip_and_undo(self):
        undo = self.testbed.directory / f"{self.name}.json"
        undo.write_text(json.dumps(self.ctl("seek", "--to", "15", self.shard, "--execute")["undo"]))
        self.ctl("resume", self.shard)
        self.expect_read(15, 19)
        self.ctl("import", str(undo), "--execute")
        self.expect_read(10, 19)


def play(testbed):
    topic, prefix = testbed.create_topic("topic", 3), testbed.name("group")
    groups = [Group(testbed, f"{prefix}-{protocol}", topic) for protocol in ("classic", "consumer")]
    testbed.spawn(
        "follow", brokers.java("Follow", testbed.bootstrap, prefix, topic, classes=[CLASSES])
    )
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for step in Group.pause, Group.skip_and_undo:
            testbed.run(
                "kcat",
                [
                    "kcat",
                    "-P",
                    "-b",
                    testbed.bootstrap,
                    "-t",
                    topic,
                    "-p",
                    "0",
                    "-X",
                    "enable.idempotence=true",
                ],
                "record\n" * 10,
            )
            list(pool.map(step, groups))
