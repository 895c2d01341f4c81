"""The costliest requests to the worker port; attacks.py says how to add one."""

import contextlib
import functools
import http.client
import json
import pathlib
import random
import resource
import socket
import time
import uuid

from tests.benchmarks.large_state import AT_ONCE, LONG_MS, MAX_WAIT_S, at_once, commits, noise
from tests.harness import groups
from tests.harness.wire import array, int32, string
from tests.stress.attacks import (
    ask_admin,
    attack,
    between_sealed,
    change_leader,
    delete_groups,
    delete_topics,
    during_backup,
    end_leader,
    room_for_partitions,
)

MEMBER = "/v1/groups/{group}/members/{member}"
OWNERS = "/v1/groups/{group}/owners"


def ask(e, method, path, body=None, expected=(200, 204)):
    """Returns the text of the response."""

    def attempt():
        port = e.cluster.workers_ports[e.cluster.wait_leader()]
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, MAX_WAIT_S)) as link:
            link.request(
                method,
                path,
                body and json.dumps(body, separators=",:"),
                {"Content-Type": "application/json"},
            )
            response = link.getresponse()
            got[:] = response.status, response.read()
        return got[0] != 503

    got = []
    e.until(attempt, f"{method} {path} is not served")
    if got[0] not in expected:
        raise RuntimeError(f"{method} {path}: {got[0]} {got[1][:200]}")
    return got[1]


class Worker:
    """A member of [group], or of a new one, once it has [count] shards."""

    def __init__(self, e, topics, count, group=None):
        self.e, self.version, self.shards = e, 0, {}
        self.who = {"group": group or e.new_name(), "member": str(uuid.uuid4())}
        self.send_heartbeat(
            topics=topics, session_timeout_ms=LONG_MS, delta=True, address="a" * 200
        )
        self.gather(count)

    def gather(self, count):
        while len(self.shards) < count:
            self.send_heartbeat(delta=True)

    def send_heartbeat(self, **more):
        response = json.loads(
            ask(
                self.e,
                "PUT",
                MEMBER.format(**self.who),
                {"version": self.version, "wait_ms": 0, **more},
            )
        )
        self.version = response["version"]
        self.shards |= response.get("shards", {})
        return response

    def leave(self):
        ask(self.e, "DELETE", MEMBER.format(**self.who))


@contextlib.contextmanager
def worker_group(e, count, shards):
    topic = e.new_name()
    e.add_topics([topic], shards)
    workers = at_once(lambda _: Worker(e, [topic], shards), range(count))
    yield workers
    at_once(Worker.leave, workers)
    # Otherwise their offsets would expire while the next row counts its own.
    delete_groups(e, [worker.who["group"] for worker in workers])
    delete_topics(e, [[topic]])


@attack("workers", f"PUT {MEMBER}, with the progress of 5,000 shards", is_sliced=True)
def _(e, measured):
    with worker_group(e, AT_ONCE, e.part(5000)) as workers, measured():
        at_once(
            lambda one: one.send_heartbeat(
                version=0,
                offsets={
                    name: {**at, "offset": 1, "text": "\n" * 20 + noise(60)}
                    for name, at in one.shards.items()
                },
            ),
            workers,
        )


@attack(
    "workers",
    f"PUT {MEMBER}, by one that gets 100,000 shards between sealed ones, hears of "
    "them again, releases some far apart and some during a snapshot, and leaves",
    is_sliced=True,
    is_long=True,
)
def _(e, measured):
    def send_heartbeat(who, version, **more):
        return json.loads(
            ask(
                e,
                "PUT",
                MEMBER.format(group=group, member=who),
                {
                    "version": version,
                    "wait_ms": 0,
                    "topics": names,
                    "session_timeout_ms": LONG_MS,
                    "delta": True,
                    **more,
                },
            )
        )

    def step():
        response.update(release={}, shards={})
        response.update(send_heartbeat(first, response["version"], released=asked.copy()))
        asked.clear()
        asked.update(response["release"])
        return asked

    group, first, second = e.new_name(), uuid.uuid4(), uuid.uuid4()
    with between_sealed(e) as names, measured():
        response, asked, far_apart, count = {"version": 0}, {}, {}, 0
        while count < len(names) * e.width // 2:
            step()
            count += len(response["shards"])
            far_apart.update(list(response["shards"].items())[::100])
        stale = {shard: at["owner_epoch"] + 1 for shard, at in far_apart.items()}
        send_heartbeat(
            first,
            response["version"],
            released=stale,
            load=dict.fromkeys(far_apart, 1),
            offsets={shard: {"owner_epoch": epoch, "offset": 1} for shard, epoch in stale.items()},
        )
        send_heartbeat(
            first,
            response["version"],
            released={shard: at["owner_epoch"] for shard, at in far_apart.items()},
        )
        send_heartbeat(first, 0)
        send_heartbeat(second, 0)
        e.until(step, "the worker is asked for nothing")
        during_backup(e, step)
        for who in (first, second):
            ask(e, "DELETE", MEMBER.format(group=group, member=who))


@attack(
    "workers",
    f"PUT {MEMBER}, by one that splits 1,000 topics into 100,000 runs, releases one "
    "in a hundred, hears of them again, and gets a neighbour",
    is_sliced=True,
    is_long=True,
)
def _(e, measured):
    """A shard that it releases comes back under another owner epoch, as a run of its own."""

    def release(shards):
        pairs = [(shard, worker.shards.pop(shard)["owner_epoch"]) for shard in shards]
        for at in range(0, len(pairs), 5000):
            worker.send_heartbeat(released=dict(pairs[at : at + 5000]), delta=True)
        worker.gather(count)

    names, width = e.topics[-e.part(1000) :], 100
    count = len(names) * width
    with room_for_partitions(e):
        delete_topics(e, [names])
        e.add_topics(names, width)
        with measured():
            worker = Worker(e, names, count)
            shards = list(worker.shards)
            release(shards[::2])
            release(shards[::100])
            version, worker.version, worker.shards = worker.version, 0, {}
            worker.gather(min(count, 20_000))
            worker.version = version
            neighbour = Worker(e, names, 0, worker.who["group"])
            e.until(
                lambda: worker.send_heartbeat(delta=True).get("release"), "the worker keeps all"
            )
            neighbour.leave()
            worker.leave()
        delete_topics(e, [names])
        e.add_topics(names, 1)


@attack("admin", "POST /v1/groups/{group}/seek, of 500 paused shards of 500 workers")
def _(e, measured):
    def send_heartbeat(path):
        response = ask(
            e,
            "PUT",
            path,
            {
                "version": 0,
                "wait_ms": 0,
                "topics": [topic],
                "session_timeout_ms": LONG_MS,
                "released": asked.get(path, {}),
            },
        )
        asked[path] = json.loads(response).get("release", {})
        return len(json.loads(response).get("shards", {}))

    topic, group, count, asked = e.new_name(), e.new_name(), e.part(500), {}
    e.add_topics([topic], count)
    paths = [MEMBER.format(group=group, member=uuid.uuid4()) for _ in range(count)]
    e.until(
        lambda: set(at_once(send_heartbeat, paths)) == {1}, "the workers do not get a shard each"
    )
    ask_admin(
        e, "POST", f"/v1/groups/{group}/pause", [{"shards": [f"{topic}/{p}" for p in range(count)]}]
    )
    e.until(
        lambda: set(at_once(send_heartbeat, paths)) == {0} and not any(asked.values()),
        "the workers do not release their shards",
    )
    with measured():
        ask_admin(
            e,
            "POST",
            f"/v1/groups/{group}/seek",
            [
                {"offsets": [{"topic": topic, "partition": p, "offset": i} for p in range(count)]}
                for i in range(AT_ONCE)
            ],
        )
    at_once(lambda path: ask(e, "DELETE", path), paths)
    delete_topics(e, [[topic]])


@attack("workers", f"PUT {MEMBER}, with 1 MiB of tiny items", is_sliced=True)
def _(e, measured):
    path = MEMBER.format(group="g", member=uuid.uuid4())
    bodies = (
        {"topics": [[{}] * 16_000] * e.part(15)},
        {"topics": [""] * e.part(200_000)},
        {"offsets": dict.fromkeys(range(e.part(5)), dict.fromkeys(range(16_000), 0))},
        {"topics": ["x" * e.part(260_000)] * 4},
    )
    with measured():
        at_once(lambda body: ask(e, "PUT", path, body, (400, 429)), bodies * (AT_ONCE // 4))


@attack("workers", f"DELETE {MEMBER}, each with 10,000 shards that are watched")
def _(e, measured):
    with worker_group(e, AT_ONCE, e.part(10_000)) as workers:
        at_once(lambda one: ask(e, "GET", OWNERS.format(**one.who) + "/t/0"), workers)
        with measured():
            at_once(Worker.leave, workers)


@attack("workers", f"DELETE {MEMBER}, each with 9,900 long names that are watched", is_long=True)
def _(e, measured):
    topic = noise(249)
    for _ in range(3):
        ask(e, "POST", f"/v1/topics/{topic}/shards", {"create": [noise(249) for _ in range(3300)]})
    workers = at_once(lambda _: Worker(e, [topic], 9900), range(AT_ONCE))
    at_once(lambda one: ask(e, "GET", OWNERS.format(**one.who) + "/t/0"), workers)
    with measured():
        at_once(Worker.leave, workers)
    delete_topics(e, [[topic]])


@attack("workers", f"GET {OWNERS}, of 90,000 shards", is_sliced=True)
def _(e, measured):
    with worker_group(e, 1, e.part(90_000)) as (one,), measured():
        at_once(lambda _: ask(e, "GET", OWNERS.format(**one.who)), range(AT_ONCE))


def ask_route(method, route, status, e, measured):
    path = route.format(group="g" * 5000, topic=e.wide[0], name=0, member=uuid.uuid4())
    with measured():
        at_once(lambda _: ask(e, method, path, None, [status]), range(AT_ONCE))


for row in (
    ("GET", OWNERS + "/{topic}/{name}", 200),
    ("GET", "/leaderz", 200),
    ("GET", "/readyz", 200),
    ("GET", "/openapi.json", 200),
    ("POST", "/v1/expire/{member}", 403),
):
    attack("workers", f"{row[0]} {row[1]}")(functools.partial(ask_route, *row))


@attack("workers", "POST /v1/topics/{topic}/shards, each with 10,000 long names", is_sliced=True)
def _(e, measured):
    topics = [e.new_name() for _ in range(AT_ONCE // 2)]  # the cluster has room for no more
    names = [noise(100) for _ in range(e.part(10_000))]
    with measured():
        for body in ({"create": names}, {"delete": names}):
            at_once(lambda t: ask(e, "POST", f"/v1/topics/{t}/shards", body), topics * 2)
    delete_topics(e, [topics])


# The parents of the shard with an index above 0.
LINEAGES = {
    "a chain": lambda index: [index - 1],
    "a fan": lambda index: [0],
    # The number of paths to the root grows exponentially.
    "a ladder of merges": lambda index: range(max(0, index - 2), index),
}


def listing(count, parents_of):
    root = {"name": "s0", "parents": []}
    return [root] + [
        {"name": f"s{index}", "parents": [f"s{parent}" for parent in parents_of(index)]}
        for index in range(1, count)
    ]


def change_shards(e, topic, verb, items):
    for at in range(0, len(items), 10_000):
        ask(e, "POST", f"/v1/topics/{topic}/shards", {verb: items[at : at + 10_000], "force": True})


def declare_stream(parents_of, e, measured):
    """Half of the shards turn up after their children, which takes a search for cycles."""
    topic, items = e.new_name(), listing(e.part(80_000), parents_of)
    names = [item["name"] for item in items]
    with measured():
        change_shards(e, topic, "create", items[1::2])
        change_shards(e, topic, "create", items)
        at_once(lambda _: change_shards(e, topic, "create", items[-10_000:]), range(AT_ONCE))
        ask_admin(e, "GET", f"/v1/topics/{topic}/shards", [None] * AT_ONCE)
        change_shards(e, topic, "unlist", names)
        change_shards(e, topic, "delete", names)
    delete_topics(e, [[topic]])


def sync(e, topic, **shards):
    """Another sync may interrupt it."""
    path = f"/v1/topics/{topic}/shards"

    def attempt():
        version = json.loads(ask(e, "GET", path + "?limit=1", None, (200, 404))).get("version", 0)
        body = {"if_version": version, **shards}
        return b'"error"' not in ask(e, "PUT", path, body, (200, 409, 429))[:20]

    e.until(attempt, "the list is not accepted")


def sync_stream(parents_of, e, measured):
    """The listing has the children first. Then it is repeated, and half of it leaves."""
    topic, items = e.new_name(), listing(e.part(20_000), parents_of)[::-1]
    with measured():
        sync(e, topic, stream_shards=items)
        at_once(lambda _: sync(e, topic, stream_shards=items), range(AT_ONCE))
        sync(e, topic, stream_shards=items[: len(items) // 2])
    delete_topics(e, [[topic]])


@attack("workers", "PUT /v1/topics/{topic}/shards, 100,000 long names", is_sliced=True)
def _(e, measured):
    topic, names = e.new_name(), [noise(150) for _ in range(e.part(100_000))]
    with measured():
        sync(e, topic, names=names)
        at_once(lambda _: sync(e, topic, names=names), range(AT_ONCE // 4))
        sync(e, topic, names=names[:1])
        sync(e, topic, names=names)
    delete_topics(e, [[topic]])


@attack("workers", "PUT /v1/topics/{topic}/shards, 15 MB with the most escapes", is_sliced=True)
def _(e, measured):
    """The JSON parser cannot yield, and is slowest if it cannot predict the next character."""
    text = "".join("a" * random.randrange(56) + random.choice("\n\té") for _ in range(8000))
    body = {"unknown": [text] * e.part(64)}
    with measured():
        ask(e, "PUT", f"/v1/topics/{e.new_name()}/shards", body, (400,))


def reopen_root(parents_of, e, measured):
    def wait_for_shards(is_expected, problem):
        def probe():
            asked = worker.send_heartbeat(delta=True).get("release", {})
            released = dict(list(asked.items())[:5000])
            for shard in released:
                worker.shards.pop(shard, None)
            worker.send_heartbeat(released=released, delta=True)
            return is_expected(worker.shards)

        e.until(probe, problem)

    topic = e.new_name()
    root = f"{topic}/s0"
    change_shards(e, topic, "create", listing(e.part(80_000), parents_of))
    worker = Worker(e, [topic], 1)
    seek = {"offsets": [{"topic": topic, "name": "s0", "cursor": "9" * 56}]}
    with measured():
        worker.send_heartbeat(finished={root: worker.shards[root]["owner_epoch"]}, delta=True)
        wait_for_shards(lambda shards: shards and root not in shards, "no child is assigned")
        ask_admin(e, "POST", f"/v1/groups/{worker.who['group']}/seek", [seek])
        wait_for_shards(lambda shards: list(shards) == [root], "the children are not taken back")
    worker.leave()
    delete_groups(e, [worker.who["group"]])
    delete_topics(e, [[topic]])


for shape, lineage in LINEAGES.items():
    attack("workers", f"POST /v1/topics/{{topic}}/shards, {shape} of 80,000 stream shards")(
        functools.partial(declare_stream, lineage)
    )
    attack("workers", f"PUT /v1/topics/{{topic}}/shards, {shape} of 20,000 stream shards")(
        functools.partial(sync_stream, lineage)
    )
    attack("workers", f"PUT {MEMBER}, finishes the root of {shape} of 80,000 stream shards")(
        functools.partial(reopen_root, lineage)
    )


def wait_for_count(e, counter, least):
    e.until(lambda: e.count(counter) >= least, f"{counter} does not reach {least}")


@attack("workers", "POST /v1/topics/{topic}/shards, 10,000 deleted parents again, of 80,000 shards")
def _(e, measured):
    topic, count = e.new_name(), e.part(10_000)
    parents = [f"p{index}" for index in range(count)]
    change_shards(e, topic, "create", [{"name": f"c{p}", "parents": [p]} for p in parents])
    change_shards(e, topic, "create", [{"name": "root", "parents": []}])
    change_shards(e, topic, "create", [{"name": p, "parents": ["root"]} for p in parents])
    change_shards(e, topic, "create", [f"s{index}" for index in range(6 * count)])
    freed = e.count("core_shards_freed")
    change_shards(e, topic, "delete", parents)
    wait_for_count(e, "core_shards_freed", freed + count)
    with measured():
        change_shards(e, topic, "create", parents)
    delete_topics(e, [[topic]])


def send_together(e, path, bodies):
    """Sends each body on a connection of its own. The last bytes of all leave together, so that one
    log entry could hold all of the writes."""
    port = e.cluster.workers_ports[e.cluster.wait_leader()]
    with contextlib.ExitStack() as stack:
        links = []
        for body in map(json.dumps, bodies):
            link = stack.enter_context(socket.create_connection(("127.0.0.1", port), MAX_WAIT_S))
            link.sendall(
                f"POST {path} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\n"
                f"Content-Length: {len(body)}\r\n\r\n{body[:-1]}".encode()
            )
            links.append(link)
        for link in links:
            link.sendall(b"}")
        statuses = {link.recv(12)[-3:] for link in links}
    # Costly writes take turns, and one that has waited too long is rejected (limits.md).
    if statuses - {b"503"} != {b"200"}:
        raise RuntimeError(f"POST {path}: {statuses}")


@attack("workers", "POST /v1/topics/{topic}/shards, 500 at once, each for one of 80,000 shards")
def _(e, measured):
    topic, count = e.new_name(), e.part(500)
    path = f"/v1/topics/{topic}/shards"
    change_shards(e, topic, "create", listing(e.part(80_000), LINEAGES["a chain"]))
    children = [{"name": f"c{index}", "parents": [f"p{index}"]} for index in range(count)]
    change_shards(e, topic, "create", children)
    with measured():
        send_together(
            e, path, ({"create": [{"name": f"p{index}", "parents": []}]} for index in range(count))
        )
    delete_topics(e, [[topic]])


def join_without_capacity(e, group, topic):
    """Returns the member's path."""
    path = MEMBER.format(group=group, member=uuid.uuid4())
    body = {
        "version": 0,
        "wait_ms": 0,
        "topics": [topic],
        "session_timeout_ms": LONG_MS,
        "capacity": 0,
    }
    ask(e, "PUT", path, body)
    return path


@contextlib.contextmanager
def granted_fan(e, count):
    """Yields a topic and [count] empty groups, which have been granted the 80,000 children of its
    shard s0. The topic also has 1,000 sealed shards r0, r1 and so on, from partition 0 on."""
    topic, names, children = e.new_name(), [e.new_name() for _ in range(count)], e.part(80_000)
    roots = [f"r{index}" for index in range(e.part(1000))]
    change_shards(e, topic, "create", [{"name": root, "parents": []} for root in roots])
    change_shards(e, topic, "create", [{"name": f"c{root}", "parents": [root]} for root in roots])
    change_shards(e, topic, "create", listing(1 + children, LINEAGES["a fan"]))
    seek = {"offsets": [{"topic": topic, "name": "s0", "offset": 0, "finished": True}]}
    for group in names:
        granted = e.count("core_shards_granted")
        ask_admin(e, "POST", f"/v1/groups/{group}/seek", [seek])
        path = join_without_capacity(e, group, topic)
        wait_for_count(e, "core_shards_granted", granted + children)
        ask(e, "DELETE", path)
    yield topic, names
    delete_groups(e, names)
    delete_topics(e, [[topic]])


@attack("workers", "POST /v1/topics/{topic}/shards, a late parent, for 100 groups of 80,000 shards")
def _(e, measured):
    with granted_fan(e, e.part(100)) as (topic, _):
        change_shards(e, topic, "create", [{"name": "s1", "parents": ["s0", "late"]}])
        with measured():
            change_shards(e, topic, "create", [{"name": "late", "parents": []}])


def finish_roots(e, topic, group):
    """Returns the partitions of the shards r0, r1 and so on, which the group has then finished."""
    partitions = range(e.part(1000))
    for at in range(0, len(partitions), 500):
        items = [
            {"topic": topic, "name": f"r{p}", "offset": 0, "finished": True}
            for p in partitions[at:][:500]
        ]
        ask_admin(e, "POST", f"/v1/groups/{group}/seek", [{"offsets": items, "force": True}])
    return partitions


@attack("OffsetDelete", "reopens 1,000 shards one by one, beside 80,000 granted ones")
def _(e, measured):
    with granted_fan(e, 1) as (topic, (group,)):
        rows = array(string(topic) + array([int32(p)]) for p in finish_roots(e, topic, group))
        with measured():
            e.send(groups.OFFSET_DELETE, 0, [string(group) + rows])


@attack("OffsetCommit", "1,000 at once that each reopen a shard, beside 80,000 granted ones")
def _(e, measured):
    with granted_fan(e, 1) as (topic, (group,)):
        bodies = [commits(group, topic, [p], 0)[0] for p in finish_roots(e, topic, group)]
        with measured():
            e.send(groups.OFFSET_COMMIT, 2, bodies)


@attack("workers", f"PUT {MEMBER}, 300 groups keep the load and lags of every 64th shard")
def _(e, measured):
    def resident_bytes():
        pages = pathlib.Path(f"/proc/{pid}/statm").read_text().split()[1]
        return int(pages) * resource.getpagesize()

    def leave_reports():
        worker = Worker(e, [topic], 5000)
        path = join_without_capacity(e, worker.who["group"], topic)
        reports = dict.fromkeys((f"{topic}/{p}" for p in range(63, 5000, 64)), 1)
        worker.send_heartbeat(load=reports, lag=reports, time_lag_ms=reports, delta=True)
        worker.leave()
        return worker.who["group"], path

    topic, count, pid = e.new_name(), e.part(300), e.cluster.pid(e.cluster.wait_leader())
    e.add_topics([topic], 5000)
    left = [leave_reports()]  # the first group warms up the buffers
    before = resident_bytes()
    with measured():
        left += [leave_reports() for _ in range(count)]
    grown = resident_bytes() - before
    for _, path in left:
        ask(e, "DELETE", path)
    delete_groups(e, [group for group, _ in left])
    delete_topics(e, [[topic]])
    if grown > (8 << 20) + count * (64 << 10):
        raise RuntimeError(f"the leader has grown by {grown >> 20} MiB")


@attack("workers", f"PUT {MEMBER}, finishes 5,000 shards that have time lags", is_sliced=True)
def _(e, measured):
    def finish(worker):
        epochs = {shard: at["owner_epoch"] for shard, at in worker.shards.items()}
        worker.send_heartbeat(time_lag_ms=dict.fromkeys(epochs, 68_000), finished=epochs)

    with worker_group(e, AT_ONCE, e.part(5000)) as workers, measured():
        at_once(finish, workers)


@attack("workers", f"PUT {MEMBER}, with the loads of 5,000 shards", is_sliced=True)
def _(e, measured):
    with worker_group(e, AT_ONCE, e.part(5000)) as workers, measured():
        at_once(lambda one: one.send_heartbeat(load=dict.fromkeys(one.shards, 1.5)), workers)


@attack("workers", f"PUT {MEMBER}, of 2,000 new members of one group")
def _(e, measured):
    def join(path):
        ask(
            e,
            "PUT",
            path,
            {"version": 0, "wait_ms": 0, "topics": [topic], "session_timeout_ms": LONG_MS},
        )

    topic, group = e.new_name(), e.new_name()
    e.add_topics([topic], e.part(10_000))
    paths = [MEMBER.format(group=group, member=uuid.uuid4()) for _ in range(e.part(2000))]
    with measured():
        at_once(join, paths)
        at_once(lambda path: ask(e, "DELETE", path), paths)
    delete_topics(e, [[topic]])


@contextlib.contextmanager
def long_polls(e, wait_s):
    """Yields the connections of 8,000 heartbeats, whose waits all end after [wait_s]. Each worker
    has a group of its own. 20,000 open files allow few more."""

    def hold(one):
        link = stack.enter_context(socket.create_connection(("127.0.0.1", port), MAX_WAIT_S))
        wait_ms = max(0, round((end - time.monotonic()) * 1000))
        body = json.dumps({"version": one.version, "wait_ms": wait_ms}).encode()
        link.sendall(
            f"PUT {MEMBER.format(**one.who)} HTTP/1.1\r\nHost: 127.0.0.1\r\n"
            f"Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n".encode()
            + body
        )
        return link

    with worker_group(e, 8000, 1) as workers, contextlib.ExitStack() as stack:
        port = e.cluster.workers_ports[e.cluster.wait_leader()]
        end = time.monotonic() + wait_s
        links = [hold(one) for one in workers]
        e.until(lambda: e.count("delayed") >= len(links), "the heartbeats are not held")
        yield links


@attack("workers", f"PUT {MEMBER}, 8,000 waits end together", is_long=True)
def _(e, measured):
    with long_polls(e, 10) as links, measured():
        if any(link.recv(12)[-3:] != b"200" for link in links):
            raise RuntimeError("a worker is rejected")


@attack("workers", f"PUT {MEMBER}, the sessions of 8,000 groups end together", is_long=True)
def _(e, measured):
    def join(_):
        ask(
            e,
            "PUT",
            MEMBER.format(group=e.new_name(), member=uuid.uuid4()),
            {
                "version": 0,
                "wait_ms": 0,
                "topics": e.topics[:1],
                "session_timeout_ms": max(2000, round((end - time.monotonic()) * 1000)),
            },
        )

    before, end = e.count("members"), time.monotonic() + 60
    at_once(join, range(8000))
    time.sleep(max(0, end - 1 - time.monotonic()))
    with measured():
        e.until(lambda: e.count("members") <= before, "the sessions do not end")


def under_long_polls(happen, e, measured):
    with long_polls(e, 30) as links, measured():
        happen(e)
        if any(link.recv(12)[-3:] != b"503" for link in links):
            raise RuntimeError("a worker is not sent to the next leader")


for what, event in ("changes", change_leader), ("ends", end_leader):
    attack("workers", f"PUT {MEMBER}, 8,000 wait while the leader {what}", is_long=True, terms=1)(
        functools.partial(under_long_polls, event)
    )
