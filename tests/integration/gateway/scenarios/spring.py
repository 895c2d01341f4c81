"""spring-kafka listeners copy a topic, with retries, a dead-letter topic and transactions.

Each record must arrive once, through a failover of Roster and a restart of the application.
"""

import subprocess

from tests.harness import brokers
from tests.integration.gateway.testbed import CACHE, HERE, WAIT_S, expect

CLASSES = CACHE / "spring-classes"
BATCH = 10


def install(_):
    brokers.install("spring")
    subprocess.run(
        [
            "javac",
            "-J-XX:TieredStopAtLevel=1",
            "-proc:none",
            "-d",
            CLASSES,
            "-cp",
            f"{brokers.jars_of('spring')}/*",
            HERE / "spring/Copier.java",
        ],
        check=True,
    )


class Copier:
    def __init__(self, testbed, mode):
        self.testbed, self.mode, self.expected = testbed, mode, {"TARGET": [], "DEAD": []}
        self.topics = {
            role: testbed.create_topic(f"{mode}-{role}", 2) for role in ("SOURCE", *self.expected)
        }

    def start(self):
        return self.testbed.spawn(
            self.mode,
            brokers.java("Copier", classes=[CLASSES], project="spring"),
            {
                "SERVERS": self.testbed.bootstrap,
                "GROUP": self.testbed.name(self.mode),
                "MODE": self.mode,
                **self.topics,
            },
        )

    def copies(self, stage):
        good, bad = [(f"{stage}-{i}", "good") for i in range(BATCH)], [(stage, "poison")]
        self.testbed.produce(self.topics["SOURCE"], bad + good)
        for role, added in (("TARGET", good), ("DEAD", bad)):
            self.expected[role] += added
            self.check(self.topics[role], self.expected[role])

    def check(self, topic, expected):
        self.testbed.until(
            lambda: set(self.testbed.read(topic)) >= set(expected),
            f"{topic} has {len(expected)} records",
        )
        found = self.testbed.read(topic)
        expect(sorted(found) == sorted(expected), f"{topic} has {found}, and not {expected}.")


def play(testbed):
    for mode in ("plain", "transactional"):
        copier = Copier(testbed, mode)
        process = copier.start()
        copier.copies("start")
        with testbed.leader_killed():
            copier.copies("failover")
        process.terminate()
        process.wait(WAIT_S)
        process = copier.start()
        copier.copies("restart")
        testbed.kill(process)
