"""Measures the worker port of three nodes with the shipped timeouts, in about four minutes.

    deploy/python -m tests.benchmarks.workers [--build DIR] [--binary ROSTERD] [--members N]
        [--groups N] [--session-ms N] [PART…]

news   one of 1,000 waiting members hears of a new shard
idle   10,000 idle members in 100 groups beside a Kafka consumer; then their leader is killed, which
       the part "failover" does alone
deploy 10,000 members of one group start on 99,000 shards, and are replaced a quarter at a time
share  one member gains 100,000 shards
silent 100 owners fall silent, and others get their shards
watch  5,000 watchers on one follower

Prints a row for each metric. One that misses its goal is bold. The exit status is 1 if a count
misses its goal, or with ROSTER_TIMES=judge a time. The clients are one thread of roster_load
(fleet.h) on the same machine, so on few cores they take CPU time from the nodes.
"""

import argparse
import collections
import concurrent.futures
import json
import os
import pathlib
import random
import re
import resource
import socket
import struct
import sys
import threading
import time
import urllib.request
import uuid

from tests.benchmarks import status
from tests.benchmarks.generator import Generator, Programs, default_build
from tests.harness import consumers, timing
from tests.harness.cluster import Cluster

PORT = int(os.environ.get("ROSTER_LOAD_PORT", "24600"))
# All clients have one address, and workers get the open files.
SETTINGS = {
    "coordinator.max.percent.per.ip": 100,
    "group.max.rebalances.per.minute": 0,
    "max.connections": 100,
    "group.shard.backoff.max.ms": 0,
}
PARTS = ("news", "idle", "deploy", "share", "silent", "watch")
MAX_WAIT_S = 120
SO_TIMESTAMP = 29
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))
Event = collections.namedtuple("Event", "word at number name")


def percentile_ms(seconds, percent):
    return 1000 * sorted(seconds)[(len(seconds) - 1) * percent // 100]


def cpu_s(pid):
    return (
        sum(
            int(thread.read_text().split()[0])
            for thread in pathlib.Path(f"/proc/{pid}").glob("task/*/schedstat")
        )
        / 1e9
    )


class Stamped(socket.socket):
    """Notes when a request was sent, and when the kernel has received the response. As with the
    other clients, that leaves out how long this program then waits for a CPU."""

    def __init__(self, plain):
        super().__init__(fileno=plain.detach())
        self.settimeout(timing.RESPONSE_S)
        self.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMP, 1)
        self.sent_at = self.received_at = None

    def sendall(self, data):
        self.sent_at = time.time()
        super().sendall(data)

    def recv(self, count):
        data, stamps, _, _ = self.recvmsg(count, socket.CMSG_SPACE(16))
        seconds, us = struct.unpack("qq", stamps[0][2]) if stamps else (time.time(), 0)
        self.received_at = seconds + us / 1e6
        return data


def count_overflows():
    """Connections that found a listening socket's queue full. They try again after a second."""
    names, values = pathlib.Path("/proc/net/netstat").read_text().splitlines()[:2]
    return int(dict(zip(names.split(), values.split()))["ListenOverflows"])


class Run:
    def __init__(self, cluster, fleet, members, groups, session_ms):
        self.fleet, self.members, self.has_failed = fleet, members, False
        self.cluster, self.groups, self.session_ms = cluster, groups, session_ms
        self.leader = cluster.wait_leader()

    def tell(self, *command):
        """Returns the events of fleet.h. A worker that gets 410 ends the run."""
        self.fleet.tell(" ".join(map(str, command)))
        watchdog = threading.Timer(MAX_WAIT_S, self.fleet.process.kill)
        watchdog.daemon = True
        watchdog.start()
        events = []
        for line in self.fleet.lines():
            if line == "done":
                watchdog.cancel()
                return events
            word, us, number, name = line.split()
            events.append(Event(word, int(us) / 1e6, int(number), name))
        raise RuntimeError(
            f"the clients have failed, or not done this in {MAX_WAIT_S} s: {command}"
        )

    def row(self, what, value, goal=None, is_time=True):
        is_missed = goal is not None and value > goal
        self.has_failed |= is_missed and (timing.CHECKS_TIMES or not is_time)
        shown = f"{round(value, 1):,}"
        print(
            f"| {what} | {f'**{shown}**' if is_missed else shown} | "
            f"{'' if goal is None else goal} |",
            flush=True,
        )

    def come_back(self, whose, kill, pids, goal=None):
        """Times the return of all members after kill(). Returns the events, and the CPU time
        of these processes meanwhile."""
        self.tell("await", 0)
        pids = [self.fleet.process.pid, *pids]
        before, overflows, killed_at = list(map(cpu_s, pids)), count_overflows(), time.time()
        kill()
        events, back = [], []
        while len(back) < self.members:  # A member may come back twice.
            events += self.tell("await", self.members - len(back))
            back = {one.name: one for one in events if one.word == "back"}.values()
        own_ms, *used_ms = (1000 * (cpu_s(pid) - then) for pid, then in zip(pids, before))
        waits = [one.at - killed_at for one in back]
        self.row(f"{whose} is killed: first heartbeat accepted, ms", percentile_ms(waits, 0), goal)
        self.row(f"half of the {self.members:,}", percentile_ms(waits, 50))
        self.row("the last one", percentile_ms(waits, 100), goal)
        self.row("attempts of a member that failed", sum(one.number for one in back) / len(back))
        self.row("connections that found the kernel's queue full", count_overflows() - overflows)
        self.row("CPU time for it: the clients', ms", own_ms)
        return events, used_ms

    def gather(self, word, count, events=()):
        """Waits until there are so many events with this word. Returns all events."""
        events = list(events)
        while (missing := count - sum(one.word == word for one in events)) > 0:
            events += self.tell("await", missing)
        return events

    def ask(self, path, body=None):
        request = urllib.request.Request(
            f"http://127.0.0.1:{self.cluster.workers_ports[self.leader]}/v1/{path}",
            body and json.dumps(body).encode(),
            {"Content-Type": "application/json"},
            method="PUT" if body else "GET",
        )
        return json.load(DIRECT.open(request))

    def owners(self):
        return self.ask("groups/g0/owners")

    def look(self, node):
        """The node's line of status, with its CPU time and memory."""
        process = pathlib.Path(f"/proc/{self.cluster.pid(node)}")
        return {
            **status.ask(self.cluster, node),
            "at": time.monotonic(),
            "kib": int(re.search(r"VmRSS:\s*(\d+)", (process / "status").read_text())[1]),
            "cpu_s": cpu_s(self.cluster.pid(node)),
        }

    def iteration_row(self, when, look):
        self.row(f"longest loop iteration {when}, ms", look["longest_iteration_cpu_us"] / 1000)

    def create(self, end):
        for at in range(0, end, 10_000):
            self.tell("create", self.leader - 1, at, min(end, at + 10_000))

    def add_shard(self, number, watchers=0):
        """Returns the events by their word."""
        events = self.gather("gained", 1, self.tell("create", self.leader - 1, number, number + 1))
        by_word = collections.defaultdict(list)
        for one in self.gather("seen", watchers, events):
            by_word[one.word].append(one)
            assert one.name in ("-", f"bots/bot-{number}"), one
        return by_word

    def join(self, count, shards_each, groups=1):
        """Returns when the last one had its shards."""
        return self.tell("join", self.leader - 1, count, groups, shards_each)[-1].at

    def news(self):
        self.create(1000)
        self.join(1000, 1)
        commits, waits = [], []
        for number in range(1000, 1500):
            time.sleep(0.15)  # A group of this size gets a new target every 0.1 s at most.
            events = self.add_shard(number)
            commits.append(events["made"][0].number / 1e6)
            waits.append(events["gained"][0].at - events["made"][0].at)
        self.row("the call that makes a shard, median, ms", percentile_ms(commits, 50))
        self.row("the same, p99", percentile_ms(commits, 99))
        self.row("then one of 1,000 members hears of it, median, ms", percentile_ms(waits, 50))
        self.row("the same, p99", percentile_ms(waits, 99), 20)

    def heartbeats(self, consumer, when, seconds):
        waits, wholes, end = [], [], time.monotonic() + seconds
        link = consumer.client().socket = Stamped(consumer.client().socket)
        while (began := time.monotonic()) < end:
            self.has_failed |= consumer.send_heartbeat() != 0
            wholes.append(time.monotonic() - began)
            waits.append(link.received_at - link.sent_at)
            time.sleep(random.uniform(0, 0.02))  # not in step with the node's timers
        for percent in 50, 99:
            self.row(f"a Kafka heartbeat {when}, p{percent}, ms", percentile_ms(waits, percent))
        self.row("the same with the client's own time, p99", percentile_ms(wholes, 99))

    def idle(self):
        self.create(self.members // self.groups)
        self.cluster.create_topic("jobs", 1)
        consumer = consumers.Member(self.cluster, "kafka", "bystander")
        consumers.settle([consumer], 1)
        self.heartbeats(consumer, "without workers", 10)
        consumer.leave()
        empty = self.look(self.leader)
        self.join(self.members, 1, self.groups)
        consumer = consumers.Member(self.cluster, "kafka", "bystander")
        consumers.settle([consumer], 1)
        time.sleep(10)
        before = self.look(self.leader)
        self.heartbeats(consumer, f"beside {self.members:,} idle members", 20)
        after = self.look(self.leader)
        more = {
            key: after[key] - before[key] for key in ("at", "cpu_s", "index", "workers_requests")
        }
        self.row("their heartbeats in a second", round(more["workers_requests"] / more["at"]))
        self.row("their part of a core, %", 100 * more["cpu_s"] / more["at"], 25)
        self.row("the same for each heartbeat, us", 1e6 * more["cpu_s"] / more["workers_requests"])
        self.row("their memory on the leader, MiB", (after["kib"] - empty["kib"]) / 1024)
        self.row("their log entries", more["index"], 0, is_time=False)
        self.iteration_row("while they join", before)
        self.iteration_row("while they are idle", after)
        self.fail_over()

    def failover(self):
        self.create(self.members // self.groups)
        self.join(self.members, 1, self.groups)
        time.sleep(3)
        self.fail_over()

    def fail_over(self):
        others = [i for i in self.cluster.ids if i != self.leader]
        for i in others:
            self.look(i)  # Its longest loop iteration begins over.
        events, used_ms = self.come_back(
            "the leader", lambda: self.cluster.kill(self.leader), map(self.cluster.pid, others), 500
        )
        leader = self.cluster.wait_leader()
        self.row("the new leader's", used_ms.pop(others.index(leader)))
        self.row("the follower's", used_ms[0])
        self.iteration_row("of the new leader", self.look(leader))
        time.sleep(1.2 * self.session_ms / 1000)
        self.row(
            "changes of shards or owner epochs",
            sum(one.word != "back" for one in events + self.tell("await", 0)),
            0,
            False,
        )

    def rebalance(self, what, commands, goal_s):
        before, began = self.look(self.leader), time.time()
        ends = [self.tell(*command)[-1] for command in commands]
        after = self.look(self.leader)
        self.row(f"{what}, s", ends[-1].at - began, goal_s)
        self.row("leases that expired", sum(end.number for end in ends), 0)
        self.row("the leader's CPU time, s", after["cpu_s"] - before["cpu_s"])
        self.row("its requests", after["workers_requests"] - before["workers_requests"])
        self.iteration_row("meanwhile", after)

    def deploy(self):
        count, shards = self.members, self.members * 99 // 10
        self.create(shards)
        self.rebalance(
            f"{count:,} members of one group start on {shards:,} shards",
            [("start", self.leader - 1, count, shards)],
            6,
        )
        self.rebalance(
            "they are replaced, a quarter at a time",
            [("replace", count * i // 4, count * (i + 1) // 4) for i in range(4)],
            15,
        )

    def share(self):
        self.create(99_999)
        self.look(self.leader)
        began = time.time()
        self.row("one member gains 99,999 shards, ms", 1000 * (self.join(1, 99_999) - began), 3000)
        self.row(
            "the response with one more, bytes",
            self.add_shard(99_999)["gained"][0].number,
            1000,
            is_time=False,
        )
        self.iteration_row("meanwhile", self.look(self.leader))
        self.row(
            "shards missing in the list of owners",
            100_000 - len(self.owners()["owners"]),
            0,
            is_time=False,
        )
        self.iteration_row("of that list", self.look(self.leader))

    def fall_silent(self, number):
        """Returns the seconds from an owner's last heartbeat until another member has its shard,
        and what that heartbeat has promised."""
        owner, successor = (f"groups/s{number}/members/{uuid.uuid4()}" for _ in range(2))
        about = {"topics": ["bots"], "session_timeout_ms": self.session_ms}
        time.sleep(0.037 * number)
        owned, response = (
            self.ask(member, {**about, "version": 0}) for member in (owner, successor)
        )
        sent = time.monotonic()
        valid_ms = self.ask(owner, {"version": owned["version"], "wait_ms": 0})["valid_ms"]
        assert owned["shards"] and not response["shards"]
        while not response.get("shards"):
            response = self.ask(successor, {"version": response["version"]})
        return time.monotonic() - sent, valid_ms / 1000

    def silent(self):
        self.create(1)
        with concurrent.futures.ThreadPoolExecutor(100) as pool:
            gaps = list(pool.map(self.fall_silent, range(100)))
        self.row(
            "shards that moved before the lease had ended",
            sum(gap < valid for gap, valid in gaps),
            0,
            is_time=False,
        )
        late = [gap - self.session_ms / 1000 for gap, _ in gaps]
        self.row("the next owner has it after the session, median, ms", percentile_ms(late, 50))
        self.row("the same, longest", percentile_ms(late, 100), 100)

    def changes(self, first, watchers):
        """Returns how long after the new owner each watcher has heard of it."""
        before, waits = self.look(self.leader), []
        for number in range(first, first + 10):
            events = self.add_shard(number, watchers)
            waits += [one.at - events["gained"][0].at for one in events["seen"]]
            time.sleep(1)
        self.row(
            f"the leader's CPU time for ten changes with {watchers:,} watchers, ms",
            1000 * (self.look(self.leader)["cpu_s"] - before["cpu_s"]),
        )
        return waits

    def watch(self):
        self.create(1000)
        self.join(10, 100)
        self.changes(1000, 0)
        follower = self.leader % 3 + 1
        before = self.look(follower)
        self.tell("watch", 1, 5000, self.owners()["version"])
        time.sleep(2)
        waits = self.changes(1010, 5000)
        after = self.look(follower)
        self.row("a watcher hears of an owner after that one, first, ms", percentile_ms(waits, 0))
        self.row("the same, median", percentile_ms(waits, 50))
        self.row("the same, p99", percentile_ms(waits, 99), 200)
        self.row(
            "the follower's CPU time for a change, ms",
            100 * (after["cpu_s"] - before["cpu_s"]),
        )
        self.row("its memory for a watcher, KiB", (after["kib"] - before["kib"]) / 5000, 20, False)
        self.row("lists that it wrote for 50,000 responses", after["workers_listings"])
        self.iteration_row("of the follower", after)


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--build", default=default_build())
    parser.add_argument("--binary", help="another rosterd than that of the build")
    parser.add_argument(
        "--members", type=int, default=10_000, help="of the fleet; a multiple of the groups"
    )
    parser.add_argument("--groups", type=int, default=100, choices=(1, 10, 100, 1000, 10_000))
    parser.add_argument(
        "--session-ms", type=int, default=10_000, help="on a busy machine the clients need more"
    )
    parser.add_argument("parts", nargs="*", default=PARTS)
    arguments = parser.parse_args()
    if not set(arguments.parts) <= {*PARTS, "failover"}:
        parser.error(f"the parts are {', '.join(PARTS)} and failover")
    if arguments.members % arguments.groups != 0:
        parser.error("the members must be a multiple of the groups")
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    print("| what | measured | goal, at most |\n|---|---|---|")
    programs, has_failed = Programs(arguments.build), False
    for part in arguments.parts:
        with Cluster(
            3, arguments.binary or programs.rosterd, PORT, settings=SETTINGS, workers_base=PORT + 80
        ) as nodes:
            first = nodes.wait_leader() - 1  # Members begin there, without forwarding.
            ports = ",".join(nodes.workers((first + i) % 3 + 1) for i in range(3))
            with Generator(programs, "fleet", ports, session_ms=arguments.session_ms) as fleet:
                run = Run(nodes, fleet, arguments.members, arguments.groups, arguments.session_ms)
                getattr(run, part)()
                has_failed |= run.has_failed
    return int(has_failed)


if __name__ == "__main__":
    sys.exit(main())
