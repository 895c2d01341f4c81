"""Real clients with auto-commit, auto.offset.reset=latest and their default assignors are safe on
Roster's own topics. --clients selects others than the usual ones.
"""

import asyncio
import json
import shutil
import urllib.request

import pytest

from tests.compatibility.clients import clients, runner, scenarios
from tests.compatibility.clients.member import until
from tests.compatibility.clients.secured import PlainCluster
from tests.harness import groups, timing
from tests.harness.programs import ROSTERD

pytestmark = pytest.mark.slow

END = 100_000
AUTO_COMMIT_S = 6  # longer than every client's interval
DEFAULTS = {"auto_commit": "true", "set.auto.offset.reset": "latest"}
USUAL = [*(client.name for client in clients.CURRENT), "java-new", "aiokafka"]
USUAL += ["sarama", "platformatic", "platformatic-new"]
WITHOUT_RANGE = {"kafkajs", "franz-go", "aiokafka", "platformatic"}  # prefer another assignor
REWINDING = ("librdkafka", "sarama")  # as the library's release names it


async def admin(group, method, path, body):
    def send():
        port = group.cluster.admin_ports[group.cluster.wait_leader()]
        request = urllib.request.Request(
            f"http://127.0.0.1:{port}/v1/{path}",
            json.dumps(body).encode(),
            {"Content-Type": "application/json"},
            method=method,
        )
        urllib.request.urlopen(request, timeout=timing.RESPONSE_S).close()

    await asyncio.to_thread(send)


async def stored(group):
    def fetch():
        with groups.Coordinator(group.cluster) as coordinator:
            return coordinator.request(lambda client: client.fetch(group.group))[1]

    return await asyncio.to_thread(fetch)


async def backlog(group):
    """A new group does not skip to the reported end, and auto-commit undoes no progress."""
    topic = await group.topic("jobs", 1)
    await group.change_shard("end", topic, 0, END)
    member = await group.start("a", **DEFAULTS)
    await group.settle("one member joined")
    await asyncio.sleep(AUTO_COMMIT_S)
    assert END not in (await stored(group)).values(), "the backlog is skipped"
    fetched = await member.request("fetch", partitions=[f"{topic}:0"])
    assert fetched["offsets"] == {f"{topic}:0": 0}, "it is not told to begin at 0"

    await member.request("commit", offsets={f"{topic}:0": 1700})
    await member.leave()
    assert await stored(group) == {(topic, 0): 1700}, "its progress is undone"


def logged(group, event):
    cluster = group.cluster
    lines = [line for i in cluster.ids for line in cluster.log(i).read_text().splitlines()]
    return [line for line in lines if f"{event} group={group.group} " in line]


async def rewind(group):
    """The application's lower offset is stored for some libraries. No auto-commit lowers one, also
    not for a moment or in a rebalance, which only the log shows."""
    topic = await group.topic("jobs", 2)
    partitions = [f"{topic}:0", f"{topic}:1"]
    member = await group.start("a", **DEFAULTS)
    await group.settle("one member joined")
    await member.request("commit", offsets=dict.fromkeys(partitions, 1700))
    await asyncio.sleep(AUTO_COMMIT_S)
    other = await group.start("b", **DEFAULTS)
    await group.settle("another member joined")
    await asyncio.sleep(AUTO_COMMIT_S)
    await other.leave()
    await group.settle("it left")
    assert not logged(group, "offset_rewound"), "an auto-commit has lowered an offset"

    await member.request("commit", offsets={partitions[0]: 900})
    await member.leave()
    library = next(e["library"] for e in group.record.events if e["event"] == "ready")
    is_stored = any(name in library for name in REWINDING)
    assert (await stored(group))[topic, 0] == (900 if is_stored else 1700), "the wrong one stays"


async def latest(group):
    """With start_from=latest, the end is stored before the member gets the shard."""
    topic = await group.topic("jobs", 1)
    await group.change_shard("end", topic, 0, END)
    await admin(group, "PUT", f"groups/{group.group}/start", {"start_from": "latest"})
    await group.start("a")
    await group.settle("one member joined")
    assert await stored(group) == {(topic, 0): END}, "the start is not stored"


def assigned(group):
    """The partitions that any member has ever got."""
    events = [event for event in group.record.events if event["event"] == "assigned"]
    return {partition for event in events for partition in event["partitions"]}


def assert_numbers_together(group):
    if group.client.name in WITHOUT_RANGE or group.client.protocol != "classic":
        return
    first, second = (
        {partition.split(":")[1] for partition in group.owned(member)} for member in group.live()
    )
    assert first.isdisjoint(second), "equal numbers are on different members"


async def split(group):
    """A running group gets the children only after the parent, also if it rebalances meanwhile."""
    topic = await group.topic("left", 4)
    await group.topic("right", 4)
    await group.start("a", **DEFAULTS)
    await group.settle("one member joined")

    await group.change_shard("split", topic, 0, 100)
    parent, children = f"{topic}:0", [f"{topic}:4", f"{topic}:5"]
    await group.start("b", **DEFAULTS)
    await until_shared(group, children)
    await group.settle("another member joined after the split")
    assert_numbers_together(group)

    [owner] = [member for member in group.live() if parent in group.owned(member)]
    await owner.request("commit", offsets={parent: 100})
    group.topics[topic] += len(children)
    group.consumed.append(parent)
    await group.settle("the parent was read")
    assert_numbers_together(group)


async def until_shared(group, withheld):
    """Waits until every member has a partition, and none of those is [withheld]."""
    await until(
        lambda: all(map(group.owned, group.live())), scenarios.SETTLE_S * timing.TIMEOUT_FACTOR
    )
    assert assigned(group).isdisjoint(withheld), "it got a shard that must not run"


async def names(group):
    """No member gets a shard that has left its list, and a new shard gets an owner."""
    topic = f"{group.group}-bots"
    changes = {"create": ["alice", "bob", "carol"], "unlist": ["bob"]}
    await admin(group, "POST", f"topics/{topic}/shards", changes)
    group.topics[topic] = 3
    group.consumed.append(f"{topic}:1")
    await group.start("a", **DEFAULTS)
    await until_shared(group, group.consumed)
    await group.settle("one member joined")

    for name in ("dave", "erin", "frank"):
        await admin(group, "POST", f"topics/{topic}/shards", {"create": [name]})
        group.topics[topic] += 1
        await group.settle("a shard was created")


async def growth(group):
    """A new shard stops only the member that gets it."""
    topic = f"{group.group}-bots"
    await admin(group, "POST", f"topics/{topic}/shards", {"create": ["alice", "bob", "carol"]})
    group.topics[topic] = 3
    for name in "abc":
        await group.start(name, **DEFAULTS)
    await until_shared(group, [])
    await group.settle("three members joined")

    seen = len(group.record.events)
    await admin(group, "POST", f"topics/{topic}/shards", {"create": ["dave"]})
    group.topics[topic] += 1
    await group.settle("a shard was created")
    await asyncio.sleep(AUTO_COMMIT_S)
    changes = [e for e in group.record.events[seen:] if e["event"] in ("assigned", "revoked")]
    assert len({event["member"] for event in changes}) == 1, "others were called back"


async def play(case, client, cluster, directory):
    """Returns what went wrong, or None."""
    group = scenarios.Scenario(case.__name__, client, cluster, directory)
    try:
        await case(group)
        ended = [event for event in group.record.events if event["event"] == "exited"]
        assert not ended, "a member has ended"
    except (AssertionError, scenarios.Unsettled) as error:
        return f"{client.name}: {str(error).splitlines()[0]}"
    finally:
        group.close()
    return None


async def play_all(case, wanted, directory):
    cluster = PlainCluster(
        ROSTERD, runner.Options.base_port, directory / "cluster", scenarios.SETTINGS
    )
    try:
        for proxy in cluster.proxies.values():
            await proxy.open()
        await asyncio.to_thread(cluster.start)
        return await asyncio.gather(*(play(case, client, cluster, directory) for client in wanted))
    finally:
        cluster.stop()
        for proxy in cluster.proxies.values():
            await proxy.close()


@pytest.mark.parametrize("case", [backlog, rewind, latest, split, names, growth])
def test_defaults(case, pytestconfig):
    wanted = runner.chosen(runner.Options(pytestconfig.option.clients or USUAL))
    runner.install(wanted)
    directory = clients.CACHE / "defaults-run" / case.__name__
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    with runner.high_priority():
        problems = [
            problem for problem in asyncio.run(play_all(case, wanted, directory)) if problem
        ]
    if problems:
        pytest.fail("\n".join(problems), pytrace=False)
