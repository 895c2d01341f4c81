"""One KIP-848 group has 10,000 members and 50,000 partitions, and a connection for each
member. All members join at once, then one more joins, then one leaves. Measures how long it
takes until all have their assignments, the leader's CPU time, and its longest loop iteration.

    subscribers [--build DIR] [--short] [--members N] [--partitions N] [--rounds N]

A loop iteration may take at most 50 ms of the loop's thread, including apply and responses. This
clock also runs while the hypervisor has taken the CPU away: if others use the machine, even a
loop iteration that does nothing may take 10 ms. Since the program does the same work in each round,
each step counts with the shortest of its longest loop iterations in all rounds. The exit status is
1 if one takes longer, except with --short, which checks no times. core.consumer.budgets
(tests/unit/server/core) counts the work of a loop iteration.
"""

import argparse
import os
import resource
import sys

from tests.benchmarks import status
from tests.benchmarks.generator import TOPIC, Generator, Programs, cpu_s, default_build, pairs
from tests.harness import timing
from tests.harness.cluster import Cluster

PORT = int(os.environ.get("ROSTER_LOAD_PORT", "24600"))
ITERATION_MS_MAX = 50
SPARE_DESCRIPTORS = 500
SETTINGS = {
    "group.consumer.heartbeat.interval.ms": 1000,
    "group.consumer.min.heartbeat.interval.ms": 1000,
}


def check_descriptors(members):
    """Each member has a connection, which needs a descriptor in the generator and in the node."""
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    needed = members + SPARE_DESCRIPTORS
    if hard != resource.RLIM_INFINITY and hard < needed:
        sys.exit(
            f"{members} members need {needed} open files, the limit is {hard}: "
            "raise it (ulimit -Hn) or take fewer --members"
        )


def stolen_s():
    """The CPU time of all CPUs since the machine started."""
    with open("/proc/stat", encoding="ascii") as stat:
        return int(stat.readline().split()[8]) / os.sysconf("SC_CLK_TCK")


class Run:
    def __init__(self, cluster, generator):
        self.cluster, self.generator = cluster, generator
        self.leader = cluster.wait_leader()
        self.longest_us = {}

    def longest_iteration(self):
        """The leader's longest loop iteration since the last time, in microseconds."""
        return status.ask(self.cluster, self.leader)["longest_iteration_cpu_us"]

    def step(self, what, command):
        self.longest_iteration()  # earlier loop iterations do not count
        before = cpu_s(self.cluster.pid(self.leader))
        self.generator.tell(command)
        settled = pairs(self.generator.wait_for("settled"))
        spent = cpu_s(self.cluster.pid(self.leader)) - before
        iteration_us = self.longest_iteration()
        self.longest_us[what] = iteration_us
        print(
            f"  {what}: {settled['members']:.0f} members settled in {settled['ms']:.0f} ms, "
            f"{spent * 1000:.0f} ms of the leader's CPU time, "
            f"longest loop iteration {iteration_us / 1000:.2f} ms",
            flush=True,
        )


def measure(programs, settings, members, partitions):
    """One round in a cluster of its own. Returns the longest loop iteration of each step, in
    microseconds."""
    with Cluster(3, programs.rosterd, PORT, settings=settings) as cluster:
        cluster.create_topic(TOPIC, partitions)
        with Generator(
            programs, "subscribers", cluster.bootstrap(), members=members + 1, partitions=partitions
        ) as generator:
            generator.wait_for("ready")
            run = Run(cluster, generator)
            run.step("all join", f"join {members}")
            run.step("one more", "join 1")
            run.step("one less", "leave 1")
            if generator.end() != 0:
                sys.exit("roster_load failed")
            return run.longest_us


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--build", default=default_build())
    parser.add_argument("--short", action="store_true", help="2,000 members, 10,000 partitions")
    parser.add_argument("--members", type=int)
    parser.add_argument("--partitions", type=int)
    parser.add_argument("--rounds", type=int)
    arguments = parser.parse_args()
    members = arguments.members or (2_000 if arguments.short else 10_000)
    partitions = arguments.partitions or 5 * members
    check_descriptors(members)
    programs = Programs(arguments.build)
    settings = {
        **SETTINGS,
        "max.connections": members + 100,
        "max.connections.per.ip": members + 100,
        "group.consumer.max.size": members + 100,
    }
    if arguments.short:  # the members do not follow a new leader
        settings["raft.election.timeout.ms"] = timing.ELECTION_MS
    print(f"{members} members, {partitions} partitions, 3 nodes")
    rounds = []
    for number in range(arguments.rounds or (1 if arguments.short else 5)):
        before = stolen_s()
        rounds.append(measure(programs, settings, members, partitions))
        print(f"  round {number + 1}: the hypervisor took {stolen_s() - before:.2f} s", flush=True)
    longest_ms = max(min(r[step] for r in rounds) for step in rounds[0]) / 1000
    holds = longest_ms <= ITERATION_MS_MAX or arguments.short
    print(
        f"{'pass' if holds else 'FAIL'} longest loop iteration: {longest_ms:.2f} ms "
        f"(limit {ITERATION_MS_MAX}{', not checked' if arguments.short else ''})"
    )
    return 0 if holds else 1


if __name__ == "__main__":
    sys.exit(main())
