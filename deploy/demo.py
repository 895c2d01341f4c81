"""The script of deploy/demo: a worker's crash, a deploy, a live seek and the leader's crash.

    demo.py PATH-OF-ROSTERD [--stay]

The exit status is 0 if the work went on after each step, and the failover moved no shard.
Start reading at main(), which lists the steps.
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
import urllib.request

from tests.harness.cluster import Cluster
from tests.harness.timing import wait_until

SHARDS = ["alice", "bob", "carol", "dave"]
# The work on each shard: count on from the saved offset, and save each number.
COUNT_SCRIPT = (
    'n=$ROSTER_OFFSET; while sleep 0.2; do n=$((n + 1)); echo "$ROSTER_CONTROL offset $n"; done'
)
SESSION_MS = 30_000  # long, to show that a takeover does not wait for it
SEEK_TO = 1_000_000  # beyond what a worker counts to
MIN_PROGRESS = 5  # an offset that has risen by this much shows that its shard is worked on
WAIT_S = 120

# How far these ports are from the nodes' ports for Kafka clients.
ADMIN_PORT_OFFSET = 10
WORKERS_PORT_OFFSET = 20
KAFKA_PORT_OFFSET = 60  # for the controller of demo_kafka.py; its broker has the next port

# One shard in the printed table. A table is {"TOPIC/SHARD": Row}.
Row = collections.namedtuple("Row", "owner epoch offset")


def is_port_free(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) != 0


def free_base_port():
    """Returns the first port of a range that has room for all of a demo's servers."""
    for base in range(19100, 29000, 100):
        last = base + KAFKA_PORT_OFFSET + 1
        if all(is_port_free(port) for port in range(base, last + 1)):
            return base
    raise SystemExit("There are no free ports between 19100 and 29000 on 127.0.0.1.")


def addresses(ports):
    """Turns {node: port} into a bootstrap list."""
    return ",".join(f"127.0.0.1:{port}" for port in ports.values())


def elapsed_ms(began):
    return round((time.monotonic() - began) * 1000)


def print_table(table, epoch_heading="OWNER-EPOCH"):
    line = "  {:12}{:12}{:>15}{:>10}"
    print()
    print(line.format("SHARD", "OWNER", epoch_heading, "OFFSET"))
    for shard, row in table.items():
        print(line.format(shard, row.owner, row.epoch, row.offset))
    print()


def owners_of(table):
    return {row.owner for row in table.values()}


def is_shared(table, member_count):
    """Whether this many members own all shards between them."""
    return len(table) == len(SHARDS) and len(owners_of(table)) == member_count


def make_table(group, owners, offsets):
    """Joins three responses of the admin API about a group that has a single topic."""
    owner_names = {}
    for member in group["members"]:
        for topic in member["assignment"]:
            for partition in topic["partitions"]:
                owner_names[partition] = (
                    member["name"] or member["instance_id"] or member["client_id"]
                )
    owner_epochs = {entry["partition"]: entry["owner_epoch"] for entry in owners["ownerships"]}

    table = {}
    for entry in offsets["offsets"]:
        partition = entry["partition"]
        if partition not in owner_names:
            continue
        # The Kafka consumers' partitions have no names, and a generation instead of owner epochs.
        name = entry.get("name", partition)
        epoch = owner_epochs.get(partition, group["epoch"])
        offset = entry["committed"] or 0
        table[f"{entry['topic']}/{name}"] = Row(owner_names[partition], epoch, offset)
    return table


def wait_or_exit(cluster, probe, problem, accept=bool, interval_s=0.1):
    """Returns the first accepted result of probe(), or ends the demo with the nodes' logs."""
    return wait_until(
        probe,
        WAIT_S,
        lambda: f"{problem}\n{cluster.tails()}",
        accept=accept,
        interval_s=interval_s,
        factor=1,
        error=SystemExit,
    )


class Demo:
    """Three nodes and their clients. The ExitStack [stack] stops the clients, then the nodes."""

    def __init__(self, stack, rosterd):
        self.stack = stack
        self.rosterctl = str(pathlib.Path(rosterd).with_name("rosterctl"))
        # Requests to this machine must not go to the user's HTTP proxy.
        self.http = urllib.request.build_opener(urllib.request.ProxyHandler({}))

        base = free_base_port()
        self.cluster = Cluster(
            3,
            rosterd,
            base,
            admin_base=base + ADMIN_PORT_OFFSET,
            workers_base=base + WORKERS_PORT_OFFSET,
        )
        self.cluster.is_detached = True  # after Ctrl-C, the workers need the nodes to leave
        stack.enter_context(self.cluster)

    # Watching a group

    def call_admin(self, path, body=None):
        """Sends a GET to the leader, or a POST if there is a body. Returns the response's JSON, or
        None if the request fails, as it does during an election or before a group exists."""
        port = self.cluster.admin_ports[self.cluster.wait_leader()]
        request = urllib.request.Request(f"http://127.0.0.1:{port}/v1/{path}")
        if body is not None:
            request.data = json.dumps(body).encode()
            request.add_header("Content-Type", "application/json")
        try:
            with self.http.open(request, timeout=10) as response:
                return json.load(response)
        except OSError, http.client.HTTPException:
            return None

    def read_table(self, group):
        """Returns the group's table, which is empty unless the group is stable."""
        before = self.call_admin(f"groups/{group}")
        owners = self.call_admin(f"groups/{group}/ownerships")
        offsets = self.call_admin(f"groups/{group}/offsets")
        after = self.call_admin(f"groups/{group}")
        if None in (before, owners, offsets, after):
            return {}
        # The responses fit together only if no rebalance came between them.
        if before["state"] != "Stable" or before != after:
            return {}
        return make_table(before, owners, offsets)

    def wait_shared(self, group, member_count):
        """Waits until this many members own all shards. Returns the table."""
        return wait_or_exit(
            self.cluster,
            lambda: self.read_table(group),
            f"{member_count} members do not share the shards of {group}.",
            accept=lambda table: is_shared(table, member_count),
            interval_s=0.005,  # short, since this wait measures a takeover
        )

    def wait_working(self, group, member_count):
        """Like wait_shared(), and then waits until every shard's offset has risen."""
        start = self.wait_shared(group, member_count)

        def has_progressed(table):
            if not is_shared(table, member_count):
                return False
            return all(table[shard].offset >= start[shard].offset + MIN_PROGRESS for shard in start)

        return wait_or_exit(
            self.cluster,
            lambda: self.read_table(group),
            f"{member_count} members do not work on the shards of {group}.",
            accept=has_progressed,
        )

    # Running programs

    def start(self, command):
        """Starts a process that runs until the end of the demo at most."""
        process = subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL, start_new_session=True
        )
        # The stack calls these in reverse order.
        self.stack.callback(process.wait)
        self.stack.callback(process.terminate)
        return process

    def run_rosterctl(self, *arguments):
        """Prints and runs a command. Its output is shown only if it fails."""
        print(f"  $ rosterctl {shlex.join(arguments)}")
        nodes = addresses(self.cluster.admin_ports)
        result = subprocess.run(
            [self.rosterctl, "-b", nodes, "--timeout", f"{WAIT_S}s", *arguments],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
        if result.returncode != 0:
            raise SystemExit(result.stdout)

    def worker_command(self, name):
        command = [self.rosterctl, "work", "-b", addresses(self.cluster.workers_ports)]
        command += ["--group", "crew", "--topic", "bots", "--name", name]
        command += ["--session-timeout", f"{SESSION_MS}ms"]
        return [*command, "--", "sh", "-c", COUNT_SCRIPT]

    def consumer_command(self, name):
        return [sys.executable, "-m", "deploy.demo_consumer", self.cluster.bootstrap(), name]

    # The steps

    def start_workers(self):
        """Returns the processes of the two workers."""
        wait_or_exit(
            self.cluster,
            lambda: self.call_admin("topics/bots/shards", {"create": SHARDS}),
            "Could not create the shards.",
        )
        worker_1 = self.start(self.worker_command("worker-1"))
        worker_2 = self.start(self.worker_command("worker-2"))
        print("\nTwo workers share four shards, and save their offsets.")
        table = self.wait_working("crew", member_count=2)
        print_table(table)
        return worker_1, worker_2

    def kill_worker(self, worker_1):
        began = time.monotonic()
        worker_1.kill()
        self.wait_shared("crew", member_count=1)
        print(
            f"kill -9 worker-1: after {elapsed_ms(began)} ms worker-2 has its shards,"
            " and resumes from their offsets."
        )
        table = self.wait_working("crew", member_count=1)
        print_table(table)

    def replace_worker(self, worker_2):
        print("A deploy: worker-3 starts, and worker-2 hands over its shards before it stops.\n")
        self.start(self.worker_command("worker-3"))
        self.wait_shared("crew", member_count=2)
        self.run_rosterctl("group", "drain", "crew", "worker-2")
        table = self.wait_working("crew", member_count=1)
        if owners_of(table) != {"worker-3"}:
            raise SystemExit(f"After the drain, the owners are {owners_of(table)}.")
        worker_2.terminate()
        worker_2.wait()
        print_table(table)

    def seek(self):
        print("A live seek: bots/alice skips ahead, while the other shards keep running.\n")
        self.run_rosterctl("group", "seek", "crew", "--to", str(SEEK_TO), "bots/alice", "--execute")
        table = self.wait_working("crew", member_count=1)
        print_table(table)
        if table["bots/alice"].offset < SEEK_TO:
            raise SystemExit("bots/alice did not resume from the new offset.")

    def start_consumers(self):
        print("Kafka clients work, too. Two consumers (kafka-python) form a second group.")
        self.cluster.create_topic("jobs", len(SHARDS))
        self.start(self.consumer_command("consumer-1"))
        self.start(self.consumer_command("consumer-2"))
        table = self.wait_working("crawlers", member_count=2)
        print_table(table, epoch_heading="GENERATION")

    def kill_leader(self):
        """Returns the id of the node that was killed."""
        before = self.wait_shared("crew", member_count=1)
        before |= self.wait_shared("crawlers", member_count=2)

        old_leader = self.cluster.wait_leader()
        began = time.monotonic()
        self.cluster.kill(old_leader)
        new_leader = self.cluster.wait_leader(other_than=old_leader)
        print(
            f"kill -9 node {old_leader}, the leader: after {elapsed_ms(began)} ms"
            f" node {new_leader} leads."
        )

        after = self.wait_working("crew", member_count=1)
        after |= self.wait_working("crawlers", member_count=2)
        print_table(after, epoch_heading="EPOCH")
        for shard, old in before.items():
            new = after[shard]
            if new.owner != old.owner or new.epoch != old.epoch:
                raise SystemExit(f"{shard} was {old}, and is {new}.")
        print("Nobody noticed: the same owners, the same epochs, and the work goes on.")
        return old_leader

    def stay(self, killed_node):
        """Leaves all three nodes to the user until Ctrl-C."""
        self.cluster.restart(killed_node)
        page = f"http://127.0.0.1:{self.cluster.admin_ports[1]}/#view=group&group=crew"
        print(f"\nWatch {page} while you start and kill another worker:")
        print(f"\n  {shlex.join(self.worker_command('mine'))}")
        print("\nCtrl-C stops the cluster.")
        with contextlib.suppress(KeyboardInterrupt):
            signal.pause()


def main(stack, rosterd, options):
    demo = Demo(stack, rosterd)
    leader = demo.cluster.wait_leader()
    print(f"\nThree nodes run on this machine, and node {leader} leads.")
    worker_1, worker_2 = demo.start_workers()
    demo.kill_worker(worker_1)
    demo.replace_worker(worker_2)
    demo.seek()
    demo.start_consumers()
    killed_node = demo.kill_leader()
    if "--stay" in options:
        demo.stay(killed_node)


def run_demo(script):
    """Calls script(stack, rosterd, options), and stops its processes however it ends."""
    rosterd, *options = sys.argv[1:]
    sys.stdout.reconfigure(line_buffering=True)
    # Like Ctrl-C, these signals now raise KeyboardInterrupt, which unwinds the stack.
    for number in signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, signal.default_int_handler)
    try:
        with contextlib.ExitStack() as stack:
            script(stack, rosterd, options)
    except KeyboardInterrupt:
        sys.exit(128 + signal.SIGINT)


if __name__ == "__main__":
    run_demo(main)
