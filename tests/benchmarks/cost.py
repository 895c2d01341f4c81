"""What a heartbeat, a commit and a start cost a node, counted: a busy machine changes nothing.

    deploy/python -m tests.benchmarks.cost [ROSTERD]    default: that of the preset `shipped`

A Kafka client and workers send them to a cluster of one node, one request at a time. The node
runs under callgrind, which counts its instructions, then with an allocator that counts its
allocations. Its own log says how many batches and bytes it gave to the replicated log. cost.json
has what each may cost. A start counts the instructions for each offset that it loads from the log,
or from a snapshot. A commit on three nodes counts their system calls, under strace. The numbers
hold for GCC 16.

Exit status 1: something costs more. If a change is worth its price, write the new numbers there.
"""

import contextlib
import http.client
import itertools
import json
import os
import pathlib
import re
import signal
import socket
import statistics
import struct
import subprocess
import sys
import tempfile
import time

from tests.benchmarks import status
from tests.harness import groups, worker_api
from tests.harness.cluster import Cluster
from tests.harness.timing import wait_until

HERE = pathlib.Path(__file__).resolve().parent
BUILD = HERE.parent.parent / ".build"
MALLOC_COUNT = BUILD / "shipped/tests/benchmarks/libmalloc_count.so"


PORT = int(os.environ.get("ROSTER_LOAD_PORT", "24700"))
WORKERS_PORT = PORT + 20
WORKERS = 128  # so that none reaches LIMIT_IDLE_HEARTBEATS, beyond which the node would delay it
WORKER_SHARDS = 10
TIMES = 2000
SNAPSHOT_BYTES = 660_000  # of log, which the commits of measure_start() reach near their end
# The functions that load the state, in whichever thread. None of them calls another.
STARTING = ("fsm_unpack_ahead", "fsm_read_ahead", "load_ahead", "raft_start")
IDLE_S = 5  # for which a node without requests is measured; it includes one health check
TRACED_ROUNDS, TRACED_COMMITS = 100, 2  # a round is short, so that most see no timer
# How often a node reads its CPU time depends on how fast it runs, so that call is left out.
STRACE = "strace --daemonize --follow-forks --string-limit=0 --trace='!clock_gettime'"
CALL = re.compile(r"^\d+ +\w+\(", re.M)
# A wait with a timeout of 0 only polls. All others can put a thread to sleep.
WAIT = re.compile(r"FUTEX_WAIT|epoll_p?wait.*\], \d+, -?[1-9]")
MARGIN, SPARE = 1.03, 0.1
MAX_WAIT_S = 300  # for a node under callgrind, on a machine that has others to serve
SETTINGS = {
    "raft.election.timeout.ms": 10_000,
    "raft.heartbeat.interval.ms": 5000,
    "group.min.session.timeout.ms": 60_000,
    "group.initial.rebalance.delay.ms": 0,
    "group.max.session.timeout.ms": 1_800_000,
    "group.max.rebalances.per.minute": 0,
    "health.max.shards": 0,
    "workers.request.timeout.ms": 3_600_000,
}


def wrapper(directory, name, line):
    """A program that starts rosterd the way that this line of shell says."""
    path = pathlib.Path(directory) / name
    path.write_text(f'#!/bin/sh\n{line} "$@"\n')
    path.chmod(0o755)
    return path


def kafka_operations(cluster):
    """{name: a function that does the operation once}, of a member that has joined its group."""
    cluster.create_topic("jobs", 1, MAX_WAIT_S)
    client = groups.connect(cluster, cluster.wait_leader(), MAX_WAIT_S)
    joined = client.join("group", session_ms=1_800_000, rebalance_ms=1_800_000, version=3)
    member, generation = joined.member, joined.generation
    error, _ = client.sync("group", generation, member, {member: groups.assignment([("jobs", 0)])})
    assert joined.error == error == 0, (joined, error)
    offsets = iter(range(1, 1 << 30))

    def heartbeat():
        assert client.heartbeat("group", generation, member) == 0

    def commit():
        response = client.commit("group", {("jobs", 0): next(offsets)}, generation, member)
        assert set(response.values()) == {0}, response

    return {"heartbeat": heartbeat, "commit": commit}


def send_heartbeat(connection, worker, **fields):
    body = json.dumps(worker.body(wait_ms=0, **fields), separators=(",", ":"))
    head = f"PUT {worker.path} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
    # One write, since the number of the node's reads would otherwise depend on timing.
    connection.sendall(f"{head}Content-Length: {len(body)}\r\n\r\n{body}".encode())
    response = http.client.HTTPResponse(connection)
    response.begin()
    content = json.load(response)
    assert response.status == 200 and "rejected" not in content, content
    worker.take(content)


def join_workers(cluster, connection):
    """Each has a topic of its own, so that the assignment is the same in every run."""
    workers = []
    for number in range(WORKERS):
        topic = f"jobs{number:03}"
        cluster.create_topic(topic, WORKER_SHARDS, MAX_WAIT_S)
        workers.append(worker_api.Member(cluster, topics=[topic], session_timeout_ms=1_800_000))
        send_heartbeat(connection, workers[-1])
    for worker in workers:
        while len(worker.shards) < WORKER_SHARDS:
            send_heartbeat(connection, worker)
    return workers


def worker_operations(cluster):
    """Like kafka_operations(), for the workers of one group in turn."""
    connection = socket.create_connection(("127.0.0.1", cluster.workers_ports[1]), MAX_WAIT_S)
    workers = itertools.cycle(join_workers(cluster, connection))
    offsets = itertools.count(1_000_000)

    def idle():
        send_heartbeat(connection, next(workers))

    def save():
        worker, offset = next(workers), next(offsets)
        positions = {
            name: {"owner_epoch": shard["owner_epoch"], "offset": offset}
            for name, shard in worker.shards.items()
        }
        send_heartbeat(connection, worker, offsets=positions)

    return {"worker's idle heartbeat": idle, "worker's heartbeat that saves ten shards": save}


class Instructions:
    """A node under callgrind, which counts them; each dump has those since the last one."""

    def __init__(self, rosterd, directory):
        self.out, self.dumps, self.total = f"{directory}/out", 0, 0
        self.program = wrapper(
            directory,
            "counted",
            f"exec valgrind --tool=callgrind -q --callgrind-out-file={self.out} {rosterd}",
        )

    def read(self, cluster):
        subprocess.run(
            ["callgrind_control", "--dump", str(cluster.pid(1))],
            check=True,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
        )
        self.dumps += 1
        text = pathlib.Path(f"{self.out}.{self.dumps}").read_text(encoding="utf-8")
        self.total += int(re.search(r"^totals: (\d+)", text, re.M)[1])
        return {"instructions": self.total}


class Allocations:
    """A node with an allocator that counts."""

    def __init__(self, rosterd, directory, malloc_count):
        self.count = pathlib.Path(directory) / "count"
        self.program = wrapper(
            directory,
            "preloaded",
            f"exec env LD_PRELOAD={malloc_count} MALLOC_COUNT_FILE={self.count} {rosterd}",
        )

    def read(self, _):
        return {"allocations": struct.unpack_from("=Q", self.count.read_bytes())[0]}


class Log:
    """A node as it is, which tells what it gave to the replicated log."""

    def __init__(self, rosterd):
        self.program = rosterd

    def read(self, cluster):
        reported = status.ask(cluster, 1)
        return {name: reported[name] for name in ("log_batches", "log_bytes")}


def growth(counter, cluster, work):
    """Returns by how much work() makes each metric of the counter grow, and the seconds it took."""
    before, began = counter.read(cluster), time.monotonic()
    work()
    after = counter.read(cluster)
    return {what: after[what] - before[what] for what in after}, time.monotonic() - began


def measure(counter, operations, costs):
    """Adds to costs[operation] what each of them makes the counter grow by. The instructions that
    the node spends by the clock meanwhile are taken off, since a busy machine adds to them."""
    with Cluster(1, counter.program, PORT, settings=SETTINGS, workers_base=WORKERS_PORT) as cluster:
        named, idle_per_s = operations(cluster), {}
        if isinstance(counter, Instructions):
            grown, seconds = growth(counter, cluster, lambda: time.sleep(IDLE_S))
            idle_per_s = {what: count / seconds for what, count in grown.items()}
        for name, operation in named.items():
            for _ in range(TIMES // 10):  # buffers get their size
                operation()
            grown, seconds = growth(
                counter, cluster, lambda call=operation: [call() for _ in range(TIMES)]
            )
            for what, count in grown.items():
                idle = idle_per_s.get(what, 0) * seconds
                costs.setdefault(name, {})[what] = (count - idle) / TIMES


def measure_start(rosterd, directory, threshold):
    """The instructions of STARTING per offset, in 2,000 groups of ten. A single node applies its
    whole log in raft_start()."""
    offsets = {("jobs", p): 1_000_000 + p for p in range(10)}
    settings = {**SETTINGS, "raft.snapshot.threshold.bytes": threshold}
    with Cluster(1, rosterd, PORT, settings=settings) as cluster:
        cluster.create_topic("jobs", len(offsets))
        with groups.connect(cluster, 1, MAX_WAIT_S) as client:
            for n in range(TIMES):
                assert set(client.commit(f"group-{n}", offsets).values()) == {0}
        if threshold == SNAPSHOT_BYTES:  # A stop cancels a snapshot that is still being written.
            log = cluster.log(1)
            wait_until(lambda: "raftlog_snapshot_taken" in log.read_text(), 20, "no snapshot")
        cluster.kill(1, signal.SIGTERM)
        toggles = " ".join(f"--toggle-collect={name}" for name in STARTING)
        counter = Instructions(f"{toggles} {rosterd}", directory)
        cluster.binary = counter.program
        cluster.start(MAX_WAIT_S)
        is_restored = "raftlog_snapshot_restored" in cluster.log(1).read_text()
        assert is_restored == (threshold == SNAPSHOT_BYTES), cluster.tails()
        return {"instructions": counter.read(cluster)["instructions"] / TIMES / len(offsets)}


def measure_replication(rosterd, directory):
    """The system calls and waits of all three nodes for one commit, with TLS between them.

    Events that coincide share calls, so cost.json has the counts for when none do, and a commit
    needs no more. Timers add calls to some rounds, which the lower quartile leaves out."""
    program = wrapper(directory, "traced", f"exec {STRACE} --output={directory}/trace.$$ {rosterd}")
    cluster = Cluster(3, program, PORT, settings=SETTINGS)
    with contextlib.ExitStack() as stack:
        stack.callback(cluster.stop)
        cluster.start(MAX_WAIT_S)
        commit = kafka_operations(cluster)["commit"]
        paths = [pathlib.Path(directory, f"trace.{cluster.pid(i)}") for i in cluster.ids]
        traces = [stack.enter_context(path.open(encoding="utf-8")) for path in paths]
        rounds = []
        for _ in range(TRACED_ROUNDS):
            for _ in range(TRACED_COMMITS):
                commit()
            rounds.append("\n".join(trace.read() for trace in traces))

    def per_commit(pattern):
        counts = [len(pattern.findall(text)) for text in rounds]
        assert any(counts), f"strace has shown nothing that matches {pattern.pattern}"
        return statistics.quantiles(counts, n=4)[0] / TRACED_COMMITS

    return {"system calls": per_commit(CALL), "waits": per_commit(WAIT)}


def evaluate(costs):
    """Prints all costs; returns whether each is within its limit."""
    is_good = True
    for name, limits in json.loads((HERE / "cost.json").read_text(encoding="utf-8")).items():
        for what, limit in limits.items():
            cost = costs[name][what]
            holds = cost <= limit * MARGIN + SPARE
            is_good = is_good and holds
            print(f"{'pass' if holds else 'FAIL'} {name}: {cost:.2f} {what} (baseline {limit})")
    return is_good


def main(program=BUILD / "shipped/server/rosterd"):
    costs = {}
    with tempfile.TemporaryDirectory() as directory:
        # Debian 12's valgrind cannot read current debug information. It needs only the symbols.
        rosterd = pathlib.Path(directory, "rosterd")
        subprocess.run(["strip", "--strip-debug", "-o", rosterd, program], check=True)
        for operations in kafka_operations, worker_operations:
            measure(Log(rosterd), operations, costs)
            measure(Allocations(rosterd, directory, MALLOC_COUNT), operations, costs)
            measure(Instructions(rosterd, directory), operations, costs)
        costs["start from the log"] = measure_start(rosterd, directory, 1 << 26)
        costs["start from a snapshot"] = measure_start(rosterd, directory, SNAPSHOT_BYTES)
        costs["commit on three nodes"] = measure_replication(rosterd, directory)
    return 0 if evaluate(costs) else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
