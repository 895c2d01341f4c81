"""The script of deploy/demo: a worker's crash, a deploy, a live seek and the leader's crash.

    demo.py PATH-OF-ROSTERD [--stay]

The exit status is 0 if the work went on after each step, and the failover moved no shard.
"""

import collections
import contextlib
import http.client
import json
import pathlib
import shlex
import signal
import socket
import subprocess
import sys
import time
import types
import urllib.request

from tests.harness.cluster import Cluster

SHARDS = ["alice", "bob", "carol", "dave"]
COUNT = 'n=$ROSTER_OFFSET; while sleep 0.2; do n=$((n + 1)); echo "roster::offset $n"; done'
SESSION_MS = 30_000  # a takeover does not wait for it
SEEK_TO = 1_000_000  # beyond what a worker counts to
WAIT_S = 120
# How far these ports are from those for Kafka clients.
ADMIN, WORKERS, PEERS, KAFKA = 10, 20, 50, 60

Row = collections.namedtuple("Row", "owner epoch offset")


def consume(bootstrap, name):
    """An ordinary Kafka consumer, which commits its offsets."""
    if sys.version_info[:2] == (3, 12):  # Ubuntu 24.04's kafka-python does not find this part.
        sys.modules["kafka.vendor.six.moves"] = types.SimpleNamespace(range=range)
    from kafka import KafkaConsumer, OffsetAndMetadata, errors

    consumer = KafkaConsumer(
        "jobs",
        bootstrap_servers=bootstrap.split(","),
        group_id="crawlers",
        client_id=name,
        enable_auto_commit=False,
        session_timeout_ms=SESSION_MS,
        heartbeat_interval_ms=500,
    )
    rest = ("", -1)[: len(OffsetAndMetadata._fields) - 1]  # newer releases have a leader epoch
    done = 0
    while True:
        consumer.poll(timeout_ms=200)
        done += 1
        with contextlib.suppress(errors.KafkaError):
            consumer.commit({p: OffsetAndMetadata(done, *rest) for p in consumer.assignment()})


def free_base_port():
    def is_free(port):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) != 0

    for base in range(19100, 29000, 100):
        if all(map(is_free, range(base, base + KAFKA + 2))):
            return base
    raise SystemExit("There are no free ports between 19100 and 29000 on 127.0.0.1.")


def addresses(ports):
    return ",".join(f"127.0.0.1:{port}" for port in ports.values())


def show(rows, epoch="OWNER-EPOCH"):
    print()
    for shard, row in {"SHARD": Row("OWNER", epoch, "OFFSET"), **rows}.items():
        print(f"  {shard:12}{row.owner:12}{row.epoch:>15}{row.offset:>10}")
    print()


def owners(rows):
    return {row.owner for row in rows.values()}


def until(cluster, find, problem, pause_s=0.1):
    deadline = time.monotonic() + WAIT_S
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError, http.client.HTTPException):  # no leader, or no group
            if found := find():
                return found
        time.sleep(pause_s)
    raise SystemExit(f"{problem}\n{cluster.tails()}")


class Demo:
    def __init__(self, stack, binary):
        base = free_base_port()
        self.stack, self.rosterctl = stack, str(pathlib.Path(binary).with_name("rosterctl"))
        Cluster.is_detached = True
        self.cluster = stack.enter_context(
            Cluster(3, binary, base, admin_base=base + ADMIN, workers_base=base + WORKERS)
        )
        self.http = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def page(self):
        return f"http://127.0.0.1:{self.cluster.admin_ports[self.cluster.alive()[0]]}"

    def ask(self, path, body=None):
        port = self.cluster.admin_ports[self.cluster.wait_leader()]
        request = urllib.request.Request(
            f"http://127.0.0.1:{port}/v1/{path}",
            body and json.dumps(body).encode(),
            {"Content-Type": "application/json"},
        )
        with self.http.open(request, timeout=10) as response:
            return json.load(response)

    def rows(self, group):
        """{shard: Row} of a stable group; otherwise it is empty."""
        head, owned, saved, again = (
            self.ask(f"groups/{group}{part}") for part in ("", "/owners", "/offsets", "")
        )
        if head["state"] != "Stable" or head != again:
            return {}
        names = {
            partition: member["instance_id"] or member["client_id"]
            for member in head["members"]
            for of in member["assignment"]
            for partition in of["partitions"]
        }
        epochs = {row["partition"]: row["owner_epoch"] for row in owned["owners"]}
        return {
            f"{row['topic']}/{row.get('name', p)}": Row(
                names[p], epochs.get(p, head["epoch"]), row["committed"] or 0
            )
            for row in saved["offsets"]
            if (p := row["partition"]) in names
        }

    def shared(self, group, count, beyond=None):
        """Waits until [count] members own all shards, and have worked on them since [beyond]."""

        def find():
            rows = self.rows(group)
            return (
                len(rows) == len(SHARDS)
                and len(owners(rows)) == count
                and all(
                    rows[shard].offset >= row.offset + 5 for shard, row in (beyond or {}).items()
                )
                and rows
            )

        return until(
            self.cluster,
            find,
            f"{count} members do not work on the shards of {group}.",
            0.1 if beyond else 0.005,
        )

    def working(self, group, count):
        return self.shared(group, count, self.shared(group, count))

    def start(self, command):
        process = subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL, start_new_session=True
        )
        self.stack.callback(process.wait)
        self.stack.callback(process.terminate)
        return process

    def control(self, *arguments):
        """Prints and runs a command of rosterctl. Its output is shown only if it fails."""
        print(f"  $ rosterctl {shlex.join(arguments)}")
        done = subprocess.run(
            [
                self.rosterctl,
                "-b",
                addresses(self.cluster.admin_ports),
                "--timeout",
                f"{WAIT_S}s",
                *arguments,
            ],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
        if done.returncode != 0:
            raise SystemExit(done.stdout)

    def worker(self, name):
        return [
            self.rosterctl,
            "work",
            "-b",
            addresses(self.cluster.workers_ports),
            "--group",
            "crew",
            "--topic",
            "bots",
            "--name",
            name,
            "--session-timeout",
            f"{SESSION_MS}ms",
            "--",
            "sh",
            "-c",
            COUNT,
        ]

    def kill_worker(self):
        """Returns the process of the surviving worker."""
        until(
            self.cluster,
            lambda: self.ask("topics/bots/shards", {"create": SHARDS}),
            "Could not create the shards.",
        )
        victim, survivor = (self.start(self.worker(f"worker-{i}")) for i in (1, 2))
        print("\nTwo workers share four shards, and save their offsets.")
        show(self.working("crew", 2))
        began = time.monotonic()
        victim.kill()
        self.shared("crew", 1)
        print(
            f"kill -9 worker-1: after {(time.monotonic() - began) * 1000:.0f} ms worker-2 has"
            " its shards, and resumes from their offsets."
        )
        show(self.working("crew", 1))
        return survivor

    def deploy(self, old):
        print("A deploy: worker-3 starts, and worker-2 hands over its shards before it stops.\n")
        self.start(self.worker("worker-3"))
        self.shared("crew", 2)
        self.control("group", "drain", "crew", "worker-2")
        rows = self.working("crew", 1)
        if owners(rows) != {"worker-3"}:
            raise SystemExit(f"After the drain, the owners are {owners(rows)}.")
        old.terminate()
        old.wait()
        show(rows)

    def seek(self):
        print("A live seek: bots/alice skips ahead, while the other shards keep running.\n")
        self.control("group", "seek", "crew", str(SEEK_TO), "bots/alice", "--execute")
        rows = self.working("crew", 1)
        show(rows)
        if rows["bots/alice"].offset < SEEK_TO:
            raise SystemExit("bots/alice did not resume from the new offset.")

    def kill_leader(self):
        print("Kafka clients work, too. Two consumers (kafka-python) form a second group.")
        self.cluster.create_topic("jobs", len(SHARDS))
        for i in (1, 2):
            self.start(
                [
                    sys.executable,
                    "-m",
                    "deploy.demo",
                    "--consume",
                    addresses(self.cluster.ports),
                    f"consumer-{i}",
                ]
            )
        crawlers, crew = self.working("crawlers", 2), self.shared("crew", 1)
        show(crawlers, "GENERATION")
        leader, began = self.cluster.wait_leader(), time.monotonic()
        self.cluster.kill(leader)
        heir = self.cluster.wait_leader(other_than=leader)
        print(
            f"kill -9 node {leader}, the leader: after {(time.monotonic() - began) * 1000:.0f} ms"
            f" node {heir} leads."
        )
        after = {**self.working("crew", 1), **self.working("crawlers", 2)}
        show(after, "EPOCH")
        for shard, row in {**crew, **crawlers}.items():
            if row[:2] != after[shard][:2]:
                raise SystemExit(f"{shard} was {row}, and is {after[shard]}.")
        print("Nobody noticed: the same owners, the same epochs, and the work goes on.")
        return leader

    def stay(self, dead):
        self.cluster.restart(dead)
        print(
            f"\nWatch {self.page()}/#view=group&group=crew while you start and kill another"
            f" worker:\n\n  {shlex.join(self.worker('mine'))}\n\nCtrl-C stops the cluster."
        )
        with contextlib.suppress(KeyboardInterrupt):
            signal.pause()


def tell(stack, binary, options):
    demo = Demo(stack, binary)
    print(f"\nThree nodes run on this machine, and node {demo.cluster.wait_leader()} leads.")
    survivor = demo.kill_worker()
    demo.deploy(survivor)
    demo.seek()
    dead = demo.kill_leader()
    if "--stay" in options:
        demo.stay(dead)


def run(script):
    """Runs a demo, and stops its processes however it ends."""
    sys.stdout.reconfigure(line_buffering=True)
    for number in signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, signal.default_int_handler)
    try:
        with contextlib.ExitStack() as stack:
            script(stack, sys.argv[1], sys.argv[2:])
    except KeyboardInterrupt:
        sys.exit(130)


if __name__ == "__main__":
    if sys.argv[1] == "--consume":
        consume(*sys.argv[2:])
    else:
        run(tell)
