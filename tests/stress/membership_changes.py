"""Random membership changes, for test_faults.py. Dead nodes are replaced under new ids, running
ones move, disks are lost, and leadership is transferred."""

import itertools
import math
import threading
import time

from tests.benchmarks.generator import TOPIC
from tests.harness import groups
from tests.harness.membership import DynamicCluster
from tests.harness.timing import wait_until

BASE_PORT = 26700
PLACES = range(1, 8)
PROBE_S = 0.005
KILL_FRACTION = 0.3
KINDS = {
    1: ("grow", "grow", "move"),
    3: ("grow", "shrink", "replace", "move", "disk", "transfer"),
    5: ("shrink", "shrink", "replace", "move", "disk", "transfer"),
}


class Nodes(DynamicCluster):
    def bootstrap(self):
        """Includes the addresses of future nodes."""
        return ",".join(f"127.0.0.1:{BASE_PORT + place}" for place in PLACES)


class Probe(threading.Thread):
    """Commits until it is stopped, and records when each commit was acknowledged."""

    def __init__(self):
        super().__init__(daemon=True)
        self.times, self.stopped = [], threading.Event()
        self.start()

    def run(self):
        for place in itertools.cycle(PLACES):
            try:
                with groups.Client("127.0.0.1", BASE_PORT + place, 2.0, "probe") as client:
                    while client.commit("probe", {(TOPIC, 0): len(self.times)})[TOPIC, 0] == 0:
                        self.times.append(time.monotonic())
                        if self.stopped.wait(PROBE_S):
                            return
            except OSError:
                pass
            if self.stopped.wait(PROBE_S / len(PLACES)):
                return

    def mark(self):
        """Waits for a commit that begins after this call. Returns its number."""
        count = len(self.times)
        wait_until(
            lambda: len(self.times) >= count + 2,
            120,
            "no commit is acknowledged",
            interval_s=PROBE_S,
            factor=1,
            error=RuntimeError,
        )
        return count + 1

    def pause_ms(self, since):
        times = self.times[since : self.mark() + 1]
        return 1000 * max(b - a for a, b in zip(times, times[1:]))


class Operator:
    def __init__(self, cluster, rng):
        self.cluster, self.random = cluster, rng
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
        """Does what comes before the command. Returns its arguments, and the nodes that leave."""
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

        wait_until(
            lambda: command.poll() is not None or any(map(is_closing, sizes)),
            math.inf,  # the command has its own timeout
            "the epoch does not end",
            interval_s=0.001,
        )
        time.sleep(self.random.random() ** 2 * 0.05)
        leaders = list(filter(is_closing, sizes))
        victims = self.random.choice([leaders, [*sizes], []]) or [self.random.choice([*sizes])]
        for i in victims:
            self.cluster.processes[i].kill()
        for i in victims:
            self.cluster.processes[i].wait()
            self.cluster.spawn(i)

    def change(self, arguments, leaving, kills):
        if kills:
            sizes = {i: self.cluster.log(i).stat().st_size for i in self.cluster.alive()}
            command = self.cluster.begin(*arguments)
            self.inject(command, sizes)
            command.communicate()
            self.cluster.wait_reachable(sizes)  # it may be rejected while nodes are down
        self.cluster.ctl(*arguments)
        for i in leaving:
            self.lose(i)
            self.members.remove(i)
            self.cluster.ids.remove(i)
        self.cluster.wait_voters(self.members)


def run(cluster, rng, count):
    """Returns the pause of each change: the longest time between two of the probe's commits."""
    operator, probe, pauses_ms = Operator(cluster, rng), Probe(), []
    try:
        for _ in range(count):
            kind = rng.choice(KINDS[len(operator.members)])
            kills = rng.random() < KILL_FRACTION
            since = probe.mark()
            operator.change(*operator.prepare(kind), kills)
            pauses_ms.append(probe.pause_ms(since))
            print(
                f"{kind} {kills=}: nodes {operator.members}, pause {pauses_ms[-1]:.0f} ms",
                flush=True,
            )
            time.sleep(0.5)
    finally:
        probe.stopped.set()
        probe.join()
    return pauses_ms
