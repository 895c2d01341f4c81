"""Changes the nodes of a cluster repeatedly under load, and kills nodes meanwhile.

    changes [--build DIR] [--changes 200] [--members 2000] [--offsets 1000000] [--kills 0.3] …

The cluster grows and shrinks between one, three and five nodes. Dead nodes are replaced under new
ids, running ones move, disks are lost, and leadership is handed over. Members send heartbeats and
commit all the time. The counts of README.md must be zero, and no node may log an error.

The pause of a change is the longest time between two acknowledged commits of one more client, which
commits every 5 ms. It is printed, and checked with ROSTER_TIMES=judge.
"""

import argparse
import collections
import itertools
import os
import random
import signal
import statistics
import sys
import threading
import time

from tests.benchmarks.generator import TOPIC, Generator, Programs, default_build, pairs
from tests.harness import groups
from tests.harness.membership import DynamicCluster

BASE_PORT = 26700
PLACES = range(1, 8)
BOOTSTRAP = ",".join(f"127.0.0.1:{BASE_PORT + place}" for place in PLACES)
PROBE_S = 0.005
MEDIAN_MS = 500
KINDS = {
    1: ("grow", "grow", "move"),
    3: ("grow", "shrink", "replace", "move", "disk", "transfer"),
    5: ("shrink", "shrink", "replace", "move", "disk", "transfer"),
}


class Probe(threading.Thread):
    """Commits without end, and notes when each commit was acknowledged."""

    def __init__(self):
        super().__init__(daemon=True)
        self.times = []
        self.start()

    def run(self):
        for place in itertools.cycle(PLACES):
            try:
                with groups.Client("127.0.0.1", BASE_PORT + place, 2.0, "probe") as client:
                    while client.commit("probe", {(TOPIC, 0): len(self.times)})[TOPIC, 0] == 0:
                        self.times.append(time.monotonic())
                        time.sleep(PROBE_S)
            except OSError:
                pass
            time.sleep(PROBE_S / len(PLACES))

    def mark(self):
        """Waits for a commit that begins after this call. Returns its number."""
        count, deadline = len(self.times), time.monotonic() + 120
        while len(self.times) < count + 2:
            if time.monotonic() > deadline:
                raise RuntimeError("no commit is acknowledged")
            time.sleep(PROBE_S)
        return count + 1

    def pause_ms(self, since):
        times = self.times[since : self.mark() + 1]
        return 1000 * max(b - a for a, b in zip(times, times[1:]))


class Operator:
    def __init__(self, cluster, seed):
        self.cluster, self.random = cluster, random.Random(seed)
        self.members = list(cluster.ids)
        self.new_ids = itertools.count(10)

    def launch(self):
        i = next(self.new_ids)
        taken = {self.cluster.ports[j] - BASE_PORT for j in self.members}
        self.members.append(i)
        self.cluster.prepare(i, self.members, self.random.choice(sorted({*PLACES} - taken)), False)
        self.cluster.spawn(i)
        return i

    def lose(self, i):
        self.cluster.kill(i)
        self.cluster.wipe(i)

    def prepare(self, kind):
        """Does what comes before the command. Returns its words, and the nodes that leave."""
        some = self.random.sample(self.members, min(2, len(self.members)))
        if kind == "grow":
            return ["add", self.launch(), self.launch()], []
        if kind == "shrink":
            return ["remove", *some], some
        if kind == "transfer":
            return ["transfer", some[0]], []
        if kind != "move":
            self.lose(some[0])
        if kind == "disk":
            self.cluster.spawn(some[0])
            return ["replace", some[0], some[0]], []
        return ["replace", some[0], self.launch()], some[:1]

    def inject(self, command, sizes):
        """Kills one node or all within the milliseconds in which an epoch ends, and starts them."""

        def is_closing(i):
            with open(self.cluster.log(i), "rb") as log:
                log.seek(sizes[i])
                return b"raftlog_config_epoch_closing" in log.read()

        while command.poll() is None and not any(map(is_closing, sizes)):
            time.sleep(0.001)
        time.sleep(self.random.random() ** 2 * 0.05)
        leaders = list(filter(is_closing, sizes))
        victims = self.random.choice([leaders, [*sizes], []]) or [self.random.choice([*sizes])]
        for i in victims:
            self.cluster.processes[i].kill()
        for i in victims:
            self.cluster.processes[i].wait()
            self.cluster.spawn(i)

    def change(self, words, leaving, kills):
        if kills:
            sizes = {i: self.cluster.log(i).stat().st_size for i in self.cluster.alive()}
            command = self.cluster.begin(*words)
            self.inject(command, sizes)
            command.communicate()
            self.cluster.wait_reachable(sizes)  # it may be rejected while nodes are down
        self.cluster.ctl(*words)
        for i in leaving:
            self.lose(i)
            self.members.remove(i)
            self.cluster.ids.remove(i)
        self.cluster.wait_voters(self.members)


def change_all(cluster, arguments):
    """Returns {kind: pauses}."""
    operator, probe = Operator(cluster, arguments.seed), Probe()
    pauses = collections.defaultdict(list)
    for n in range(1, arguments.changes + 1):
        kind = operator.random.choice(KINDS[len(operator.members)])
        kills = operator.random.random() < arguments.kills
        since = probe.mark()
        words, leaving = operator.prepare(kind)
        operator.change(words, leaving, kills)
        row = pauses["with kills" if kills else kind]
        row.append(probe.pause_ms(since))
        print(
            f"  {n} {kind}{' with kills' * kills}: {' '.join(map(str, words))}, "
            f"nodes {operator.members}, pause {row[-1]:.0f} ms",
            flush=True,
        )
        time.sleep(arguments.rest)
    return pauses


def fill(programs, offsets, **more):
    """Writes or checks the offsets. Returns how many are wrong."""
    if offsets == 0:
        return 0
    with Generator(programs, "offsets", BOOTSTRAP, groups=offsets // 10, run=1, **more) as filler:
        return pairs(filler.wait_for("done"))["wrong"]


def evaluate(pauses, counts):
    pauses["all"] = sum(pauses.values(), [])
    print(f"{'pause in ms':12}{'times':>6}{'median':>8}{'max':>8}")
    for kind, values in sorted(pauses.items()):
        print(f"{kind:12}{len(values):6}{statistics.median(values):8.0f}{max(values):8.0f}")
    problems = [f"{name}={int(value)}" for name, value in counts.items() if value]
    if os.environ.get("ROSTER_TIMES") == "judge" and statistics.median(pauses["all"]) > MEDIAN_MS:
        problems.append(f"median pause above {MEDIAN_MS} ms")
    print("FAIL " + ", ".join(problems) if problems else "pass")
    return 1 if problems else 0


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--build", default=default_build())
    parser.add_argument("--changes", type=int, default=200)
    parser.add_argument("--members", type=int, default=2000)
    parser.add_argument("--offsets", type=int, default=0, help="stored before the first change")
    parser.add_argument("--kills", type=float, default=0.3, help="share of changes with kills")
    parser.add_argument("--rest", type=float, default=0.5, help="seconds between two changes")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--keep", action="store_true", help="keep the nodes' files")
    arguments = parser.parse_args()
    programs = Programs(arguments.build)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with DynamicCluster(
        3,
        programs.rosterd,
        BASE_PORT,
        programs.rosterd.with_name("rosterctl"),
        keep=arguments.keep,
        settings={"coordinator.max.percent.per.ip": 100},
    ) as cluster:
        print(f"nodes' files: {cluster.directory}")
        cluster.create_topic(TOPIC, 10)
        counts = {"not_stored": fill(programs, arguments.offsets)}
        count = arguments.members // 5
        with Generator(
            programs,
            "failover",
            BOOTSTRAP,
            groups=count,
            members=arguments.members,
            churning=count // 20,
            forming=count,
        ) as generator:
            generator.wait_for("ready")
            pauses = change_all(cluster, arguments)
            generator.tell("finish")
            for line in generator.lines():
                print(f"  {line}")
                counts.update(pairs(line) if line.startswith("must_be_zero") else {})
            counts["roster_load"] = generator.end()
        counts["stored_and_wrong"] = fill(programs, arguments.offsets, check=True)
        counts["errors_logged"] = sum(
            log.read_bytes().count(b" ERROR ") for log in cluster.directory.glob("*/log")
        )
    return evaluate(pauses, counts)


if __name__ == "__main__":
    sys.exit(main())
