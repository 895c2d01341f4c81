"""Compares rosterd's speed with that of minimal programs, measured in turn in one run.

    deploy/python -m tests.benchmarks.bench [--build DIR] [--short] [--rounds N]

Absolute rates depend on the machine and on what else it does. The ratio of two rates that were
measured one after the other hardly does. So only ratios are checked:

    heartbeats, 64 connections      CPU per operation at most 1.6 times the bare server's
    commits, 64 and 256 connections at least half the bare group commit's rate
    100,000 registered members      under 1 % of a core between their heartbeats

The best three rounds of each program count. If the generator or another program shares a
CPU with the leader, the rate of a round halves and its operations cost half as much again.
This may happen to only one of the programs. But nothing makes a round better than the program
is.

The exit status is 1 if one of these does not hold.
"""

import argparse
import os
import shutil
import statistics
import sys
import tempfile
import time

from tests.benchmarks.generator import (
    TOPIC,
    Generator,
    Programs,
    cpu_s,
    default_build,
    floor_commit,
    floor_echo,
    measure,
)
from tests.harness.cluster import Cluster

PORT = int(os.environ.get("ROSTER_LOAD_PORT", "24200"))
HEARTBEAT_ROUNDS, COMMIT_ROUNDS, BEST_ROUNDS = 8, 15, 3
SESSION_MS = 1_800_000  # members of an earlier round stay, and stay silent
SETTINGS = {
    "group.initial.rebalance.quiet.ms": 1000,
    "max.connections": 12000,
    "max.connections.per.ip": 12000,
}


class Verdicts:
    def __init__(self):
        self.failed = []

    def evaluate(self, name, value, limit, holds):
        print(f"{'pass' if holds else 'FAIL'} {name}: {value:.3f} (limit {limit})", flush=True)
        if not holds:
            self.failed.append(name)


class Runs:
    """Numbers for the names of groups, so that no round uses the groups of another one."""

    def __init__(self):
        self.next = 0

    def take(self):
        self.next += 1
        return self.next


def best(values, **order):
    return statistics.mean(sorted(values, **order)[:BEST_ROUNDS])


def show(what, result):
    print(
        f"  {what}: rate={result['rate']:.0f}/s cpu={result['cpu_us']:.2f}us/op "
        f"cpu_s={result['cpu_s']:.1f} p50={result['p50_us']:.0f}us p99={result['p99_us']:.0f}us",
        flush=True,
    )


def bench_heartbeats(programs, cluster, runs, rounds, seconds, verdicts):
    print("heartbeats, 64 connections, 10,000 members in 1,000 groups")
    load = {
        "groups": 1000,
        "members": 10000,
        "connections": 64,
        "seconds": seconds,
        "session_ms": SESSION_MS,
    }
    floors, costs, sums = [], [], []
    for _ in range(rounds):
        with floor_echo(programs, PORT + 80) as floor:
            bare = measure(programs, "heartbeat", floor.bootstrap, floor.pids, raw=True, **load)
        leader = cluster.leader()
        run = runs.take()
        ours = measure(
            programs, "heartbeat", cluster.bootstrap(), [cluster.pid(leader)], run=run, **load
        )
        show("floor", bare)
        show("rosterd", ours)
        floors.append(bare["cpu_us"])
        costs.append(ours["cpu_us"])
        sums.append(ours["cpu_s"])
    if min(sums) < 2:
        print("  (less than 2 s of CPU time per round: ticks count)")
    ratio = best(costs) / best(floors)
    verdicts.evaluate("heartbeat CPU per operation, times the floor", ratio, 1.6, ratio <= 1.6)


def bench_commits(programs, cluster, runs, rounds, seconds, connections, verdicts):
    print(f"commits of one partition, {connections} connections, 3 nodes, fsync on a majority")
    load = {
        "groups": 1000,
        "members": 1000,
        "connections": connections,
        "seconds": seconds,
        "session_ms": SESSION_MS,
    }
    floors, rates = [], []
    for _ in range(rounds):
        directory = tempfile.mkdtemp(prefix="floor-", dir=cluster.directory)
        with floor_commit(programs, PORT + 90, directory) as floor:
            bare = measure(programs, "commit", floor.bootstrap, floor.pids, raw=True, **load)
        shutil.rmtree(directory)
        pids = [cluster.pid(i) for i in cluster.alive()]
        ours = measure(programs, "commit", cluster.bootstrap(), pids, run=runs.take(), **load)
        show("floor", bare)
        show("rosterd", ours)
        floors.append(bare["rate"])
        rates.append(ours["rate"])
    ratio = best(rates, reverse=True) / best(floors, reverse=True)
    verdicts.evaluate(
        f"commit rate at {connections} connections, part of the floor's", ratio, 0.5, ratio >= 0.5
    )


def bench_idle(programs, cluster, runs, members, seconds, verdicts):
    print(f"{members} registered members between their heartbeats")
    with Generator(
        programs,
        "idle",
        cluster.bootstrap(),
        groups=members // 10,
        members=members,
        forming=300,
        session_ms=SESSION_MS,
        run=runs.take(),
    ) as generator:
        begun = time.monotonic()
        generator.wait_for("ready")
        print(f"  registered in {time.monotonic() - begun:.1f} s")
        leader = cluster.pid(cluster.leader())
        time.sleep(2)
        before, then = cpu_s(leader), time.monotonic()
        time.sleep(seconds)
        share = (cpu_s(leader) - before) / (time.monotonic() - then)
        generator.end()
    verdicts.evaluate(
        f"CPU share of the leader with {members} silent members, %", share * 100, 1, share < 0.01
    )


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--build", default=default_build())
    parser.add_argument("--short", action="store_true")
    parser.add_argument("--rounds", type=int)
    arguments = parser.parse_args()
    programs = Programs(arguments.build)
    rounds = arguments.rounds or (1 if arguments.short else 5)
    seconds = 3 if arguments.short else 5
    verdicts, runs = Verdicts(), Runs()
    with Cluster(3, programs.rosterd, PORT, settings=SETTINGS) as cluster:
        cluster.create_topic(TOPIC, 10)
        bench_heartbeats(programs, cluster, runs, max(rounds, HEARTBEAT_ROUNDS), seconds, verdicts)
        for connections in (64, 256):
            bench_commits(
                programs,
                cluster,
                runs,
                max(rounds, COMMIT_ROUNDS),
                2 if arguments.short else 5,
                connections,
                verdicts,
            )
        members = 20_000 if arguments.short else 100_000
        bench_idle(programs, cluster, runs, members, 10 if arguments.short else 30, verdicts)
    return 1 if verdicts.failed else 0


if __name__ == "__main__":
    sys.exit(main())
