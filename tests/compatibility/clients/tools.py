"""Kafka's own tools, kafka-topics and kafka-consumer-groups, against the cluster under test.

They run beside a group with one Java member, of either group protocol. Their output is compared
line by line, where several blanks count as one. They end with status 0 also after an error, so
only the output counts.
"""

import asyncio
import os
import re

from tests.compatibility.clients.clients import KAFKA_TOOLS
from tests.compatibility.clients.member import until
from tests.compatibility.clients.scenarios import Scenario, Unsettled
from tests.harness import timing

TOPICS = "org.apache.kafka.tools.TopicCommand"
GROUPS = "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand"
QUIET = "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"
TIMEOUT_S = 60 * timing.TIMEOUT_FACTOR
PARTITIONS = 3


class Tools:
    def __init__(self, member, cluster, directory, name="tools"):
        self.bootstrap, self.problems = cluster.bootstrap(), []
        self.protocol = member.protocol
        self.group, self.topic = f"{member.name}-{name}", f"{member.name}-{name}-jobs"
        self.log = open(directory / f"kafka-{self.group}.log", "w")
        self.file, self.options = directory / f"kafka-{self.group}.properties", []

    def log_in(self, bootstrap, properties):
        """From now on the tools connect to these addresses, with these properties."""
        self.file.write_text("".join(f"{name}={value}\n" for name, value in properties.items()))
        self.bootstrap, self.options = bootstrap, ["--command-config", str(self.file)]

    async def run(self, tool, *args, expect=(), reject=()):
        head, *rest = KAFKA_TOOLS.command
        await self.call(
            f"{tool.rpartition('.')[2]} {' '.join(args)}",
            [head, QUIET, *rest, tool, "--bootstrap-server", self.bootstrap, *self.options, *args],
            expect,
            reject,
        )

    async def call(self, what, command, expect=(), reject=(), environment=None):
        """Runs a program. Each regular expression of `expect` must match a line, and none of
        `reject` may."""
        process = await asyncio.create_subprocess_exec(
            *command,
            env={**os.environ, **(environment or {})},
            stdin=asyncio.subprocess.DEVNULL,
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.STDOUT,
        )
        try:
            output, _ = await asyncio.wait_for(process.communicate(), TIMEOUT_S)
        except asyncio.TimeoutError:
            process.kill()
            output = b"no end"
        lines = [" ".join(line.split()) for line in output.decode().splitlines()]
        print(f"# {what}", *lines, sep="\n", file=self.log, flush=True)
        for pattern in expect:
            if not any(re.fullmatch(pattern, line) for line in lines):
                self.problems.append(("tools", f"{what}: no line {pattern!r} in {lines[:12]}"))
        for pattern in reject:
            if any(re.fullmatch(pattern, line) for line in lines):
                self.problems.append(("tools", f"{what}: a line {pattern!r} in {lines[:12]}"))

    async def topics(self, *args, **expected):
        await self.run(TOPICS, *args, **expected)

    async def groups(self, *args, **expected):
        await self.run(GROUPS, *args, **expected)


async def check_tools(java, cluster, directory):
    """Runs the tools on a group of this Java client. Returns problems like check.check()."""
    tools, scenario = Tools(java, cluster, directory), Scenario("tools", java, cluster, directory)
    try:
        await declare(tools)
        scenario.topics[tools.topic] = PARTITIONS
        member = await scenario.start("a")
        await scenario.settle("one member joined")
        await member.request("commit", offsets={f"{tools.topic}:0": 5, f"{tools.topic}:1": 7})
        await with_member(tools)
        await member.leave()
        await until(lambda: not scenario.live(), TIMEOUT_S)
        await without_member(tools)
        await tools.topics("--delete", "--topic", tools.topic)
        await tools.topics("--list", reject=[tools.topic])
    except Unsettled as error:
        tools.problems.append(("tools", f"{error}: not settled"))
    finally:
        scenario.close()
    return tools.problems


async def declare(tools):
    topic = tools.topic
    await tools.topics(
        "--create",
        "--topic",
        topic,
        "--partitions",
        str(PARTITIONS - 1),
        expect=[rf"Created topic {topic}\."],
    )
    await tools.topics(
        "--create", "--topic", topic, "--partitions", "1", expect=[r".*TopicExistsException.*"]
    )
    await tools.topics("--alter", "--topic", topic, "--partitions", str(PARTITIONS))
    await tools.topics("--list", expect=[topic])
    await tools.topics(
        "--describe",
        "--topic",
        topic,
        expect=[
            rf"Topic: {topic} TopicId: \S+ PartitionCount: {PARTITIONS} .*",
            *(rf"Topic: {topic} Partition: {p} Leader: [1-9] .*" for p in range(PARTITIONS)),
        ],
    )


async def with_member(tools):
    group, topic = tools.group, tools.topic
    member = rf"\S+ /?127\.0\.0\.1\S* {group}-a"
    await tools.groups("--list", expect=[group])
    await tools.groups("--list", "--state", expect=[f"{group} Stable"])
    await tools.groups(
        "--describe",
        "--group",
        group,
        expect=[
            rf"{group} {topic} 0 5 -1 -\d+ {member}",
            rf"{group} {topic} 1 7 -1 -\d+ {member}",
            rf"{group} {topic} 2 - -1 - {member}",
        ],
    )
    is_new = tools.protocol == "consumer"
    share = rf"[1-9]\d* {topic}:0,1,2 [1-9]\d* {topic}:0,1,2" if is_new else rf"- {topic}:0,1,2 - -"
    await tools.groups(
        "--describe",
        "--group",
        group,
        "--members",
        "--verbose",
        expect=[rf"{group} {member} {PARTITIONS} {share}"],
    )
    await tools.groups(
        "--describe",
        "--group",
        group,
        "--state",
        expect=[rf"{group} 127\.0\.0\.1:\d+ \([1-9]\) {'uniform' if is_new else 'range'} Stable 1"],
    )
    if is_new:
        await tools.groups("--list", "--type", "consumer", expect=[f"{group} Consumer"])
    await tools.groups("--delete", "--group", group, expect=[r".*GroupNotEmptyException.*"])
    await tools.groups(
        "--reset-offsets",
        "--group",
        group,
        "--topic",
        topic,
        "--to-earliest",
        "--execute",
        expect=[r".*can only be reset if the group .* is inactive.*"],
    )


async def without_member(tools):
    group, topic = tools.group, tools.topic
    await tools.groups(
        "--describe",
        "--group",
        group,
        expect=[
            rf".*Consumer group '{group}' has no active members\.",
            rf"{group} {topic} 0 5 -1 -\d+ - - -",
            rf"{group} {topic} 1 7 -1 -\d+ - - -",
        ],
    )
    await tools.groups(
        "--reset-offsets",
        "--group",
        group,
        "--topic",
        f"{topic}:0",
        "--to-offset",
        "3",
        "--execute",
        expect=[rf"{group} {topic} 0 3"],
    )
    await tools.groups(
        "--reset-offsets",
        "--group",
        group,
        "--topic",
        f"{topic}:1",
        "--to-earliest",
        "--execute",
        expect=[rf"{group} {topic} 1 0"],
    )
    await tools.groups(
        "--describe",
        "--group",
        group,
        expect=[rf"{group} {topic} 0 3 .*", rf"{group} {topic} 1 0 .*"],
    )
    await tools.groups(
        "--delete-offsets",
        "--group",
        group,
        "--topic",
        f"{topic}:1",
        expect=[f"{topic} 1 Successful"],
    )
    await tools.groups(
        "--describe",
        "--group",
        group,
        expect=[rf"{group} {topic} 0 3 .*"],
        reject=[rf"{group} {topic} 1 .*"],
    )
    await tools.groups(
        "--describe",
        "--group",
        group,
        "--state",
        expect=[rf"{group} 127\.0\.0\.1:\d+ \([1-9]\) ((-|uniform) )?Empty 0"],
    )
    await tools.groups(
        "--delete",
        "--group",
        group,
        expect=[rf"Deletion of requested consumer groups \('{group}'\) was successful\."],
    )
    await tools.groups("--list", reject=[group])
    await tools.groups("--describe", "--group", group, expect=[r".*GroupIdNotFoundException.*"])
