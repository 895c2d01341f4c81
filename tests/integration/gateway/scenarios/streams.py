"""Kafka Streams counts words exactly: at least once in calm, and exactly once through kills.

Each change of a count is written, so the output for a word must be 1, 2, 3 and so on. With
exactly_once_v2, Roster's leader and one of two instances are killed while lines arrive.
The first application starts although its group was given a rebalance delay and a pause.
"""

import collections
import random
import re

from tests.harness import brokers, http_api
from tests.integration.gateway.testbed import CLASSES, expect

IS_SHORT = True
WORDS = [f"word{i}" for i in range(20)]


class Application:
    def __init__(self, testbed, guarantee):
        self.testbed, self.guarantee, self.counts = testbed, guarantee, collections.Counter()
        self.topics = [testbed.create_topic(f"{guarantee}-{end}", 2) for end in ("lines", "counts")]
        self.instances = [self.start(f"{guarantee}-{i}") for i in (1, 2)]
        testbed.until(
            lambda: all(self.works(f"{guarantee}-{i}") for i in (1, 2)), "both instances have tasks"
        )

    def start(self, name):
        settings = {
            "bootstrap.servers": self.testbed.bootstrap,
            "processing.guarantee": self.guarantee,
            "application.id": self.testbed.name(self.guarantee),
            "commit.interval.ms": 200,
            "state.dir": self.testbed.directory / name,
            "statestore.cache.max.bytes": 0,
            "session.timeout.ms": 15_000,
        }
        with open(self.testbed.directory / f"{name}.states", "w") as states:
            return self.testbed.spawn(
                name,
                brokers.java(
                    "WordCount",
                    *self.topics,
                    *(f"{key}={value}" for key, value in settings.items()),
                    classes=[CLASSES],
                    level="info",
                ),
                stdout=states,
            )

    def works(self, name):
        states = (self.testbed.directory / f"{name}.states").read_text()
        return re.search(r"RUNNING with [1-9]\d* tasks\n\Z", states)

    def write(self):
        lines = [random.choices(WORDS, k=4) for _ in range(50)]
        self.counts.update(word for line in lines for word in line)
        self.testbed.produce(self.topics[0], enumerate(map(" ".join, lines)))

    def check(self):
        def output():
            pairs = self.testbed.read(self.topics[1])
            return len(pairs) >= self.counts.total() and pairs

        found = collections.defaultdict(list)
        for word, count in self.testbed.until(output, f"{self.counts.total()} words are counted"):
            found[word].append(int(count))
        for word, count in self.counts.items():
            expect(
                found[word] == list(range(1, count + 1)),
                f"{self.guarantee}: {word} came {count} times; its counts are {found[word]}.",
            )

    def end(self):
        self.write()  # what was counted twice before would show now at the latest
        self.check()
        self.testbed.log_progress(f"{self.guarantee}: all {self.counts.total()} counts are exact")
        for instance in self.instances:
            self.testbed.kill(instance)


def send_request(testbed, method, path, body=None):
    return http_api.send(
        testbed.roster.admin_ports[testbed.roster.wait_leader()],
        method,
        f"/v1/groups/{testbed.name('at_least_once')}{path}",
        body,
    )


def set_policy(testbed):
    return [
        send_request(testbed, "PATCH", "/settings", {"rebalance_delay_ms": 60_000}).status,
        send_request(testbed, "POST", "/pause", {"all": True}).status,
    ]


def check_stopped(testbed):
    testbed.until(
        lambda: any(
            finding["code"] == "policy_ignored"
            for finding in send_request(testbed, "GET", "/health").json["findings"]
        ),
        "the doctor reports the policy",
    )
    testbed.until(
        lambda: send_request(testbed, "GET", "").json["state"] == "Empty", "the group is empty"
    )
    expect(set_policy(testbed) == [409, 409], "The stopped group accepts a policy.")


def play(testbed):
    if testbed.roster:
        expect(max(set_policy(testbed)) < 300, "The new group rejects a policy.")
    calm = Application(testbed, "at_least_once")
    calm.write()
    calm.check()
    calm.end()
    exact = Application(testbed, "exactly_once_v2")
    exact.write()
    exact.check()
    exact.write()
    with testbed.leader_killed():
        exact.write()
        exact.check()
    exact.write()
    testbed.kill(exact.instances[0])
    exact.write()
    exact.check()
    exact.end()
    if testbed.roster:
        check_stopped(testbed)
