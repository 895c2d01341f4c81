"""`rosterctl work` on real nodes: a shell script of ten lines as a fault-tolerant worker.

Three copies work on twelve shards [resume at the last offset]. Workers, leaders, and both at once
are killed with SIGKILL. At any time exactly one copy works on each shard: each run of the script
holds its shard's lock and writes down what it does, and tests/harness/journal.py checks this. No
progress is lost, and no shard is left alone for longer than an election and a second.
"""

import re
import signal
import time

from tests.harness import base, groups, journal, timing
from tests.harness.shell_workers import ALONE_S, LIMIT_S, Copies, now

SHARDS, COPIES = 12, 3
# While there is a leader, a position is committed this long after the script has reported it.
COMMITTED_S = 1.0 * timing.TIMEOUT_FACTOR

SINGLE = """#!/bin/sh
[ $NAME = w1 ] && text='ts=1700000000005 more' || text=$(printf %05000d 0)
trap 'echo $ROSTER_CONTROL offset $((ROSTER_OFFSET + 7)) $text; exit' TERM
echo $ROSTER_OWNER_EPOCH $NAME $ROSTER_SHARD $ROSTER_OFFSET $ROSTER_TIMESTAMP_MS $ROSTER_TEXT \\
    >>$J/journal
while :; do sleep 0.1; done
"""


class Work(Copies, base.ClusterTest):
    def setUp(self):
        super().setUp()
        self.kills = {}

    def kill_copy(self):
        """Returns the copy that has run longest, which has partitions."""
        name = min(self.copies, key=lambda name: int(name[1:]))
        self.copies[name].kill()
        self.kills[name] = now()
        self.copies.pop(name).wait()

    def kill_leader(self):
        leader = self.cluster.wait_leader()
        self.cluster.kill(leader)
        return leader

    def problems(self):
        return journal.evaluate(self.text(), range(SHARDS), self.kills, now(), ALONE_S, COMMITTED_S)

    def assignments(self):
        """Returns {copy: the number of shards on which it works}."""
        return {name: len(shards) for name, shards in self.owned().items()}

    def wait_shared(self, timeout_s=20):
        """Waits until all shards are worked on, in equal shares."""
        self.wait(
            lambda: (
                sorted(self.assignments().values())
                == [SHARDS // len(self.copies)] * len(self.copies)
            ),
            timeout_s,
            f"not shared: {self.assignments()}",
        )

    def logs(self):
        return "\n".join(
            f"--- {path.name}\n{path.read_text(errors='replace')[-3000:]}"
            for path in sorted(self.place.glob("*.err"))
        )

    def evaluate(self):
        found = self.problems()
        self.assertEqual(found, [], self.logs())

    def begin(self):
        self.cluster = self.start(3)
        self.prepare(SHARDS)
        for _ in range(COPIES):
            self.start_copy()
        self.wait_shared()

    def test_copies_and_leaders_are_killed(self):
        """Copies and leaders are killed, first one after the other, then both at once. No shard is
        left alone, and none has two owners."""
        self.begin()
        self.kill_copy()
        self.wait_shared()
        self.evaluate()
        self.start_copy()
        self.wait_shared()

        leader = self.kill_leader()
        self.cluster.wait_leader()
        self.wait_shared()
        self.evaluate()
        self.cluster.restart(leader)

        self.kill_copy()
        leader = self.kill_leader()
        self.wait_shared()
        self.evaluate()
        self.cluster.restart(leader)
        self.start_copy()
        self.wait_shared()
        self.evaluate()
        longest = journal.longest_alone(self.text(), self.kills)
        print(f"\nlongest alone {longest:.2f} s, limit {LIMIT_S} s")
        self.end()

    def end(self):
        """Every copy hands its shards back and ends with status 0. All that was done is committed,
        to the last item."""
        for process in self.copies.values():
            process.send_signal(signal.SIGTERM)
        for name, process in self.copies.items():
            self.assertEqual(process.wait(20), 0, (self.place / f"{name}.err").read_text())
        ended = now()
        found = journal.evaluate(
            self.text(), range(SHARDS), self.kills, ended, ALONE_S, COMMITTED_S
        )
        self.assertEqual(found, [], self.logs())
        runs, _ = journal.read(self.text())
        done = {
            ("jobs", shard): max(run.done for run in history if run.done is not None)
            for shard, history in runs.items()
        }
        with groups.Coordinator(self.cluster) as coordinator:
            error, offsets = coordinator.request(lambda client: client.fetch("g"))
        self.assertEqual((error, offsets), (0, done))

    def test_joins_and_leaves_lose_nothing(self):
        """Copies start and end gracefully. No item is worked on twice, and none is left out."""
        self.begin()
        for _ in range(3):
            name = min(self.copies, key=lambda name: int(name[1:]))
            self.copies[name].send_signal(signal.SIGTERM)
            self.assertEqual(self.copies.pop(name).wait(20), 0)
            self.start_copy()
            self.wait_shared()
        self.evaluate()
        self.end()

    def test_an_operator_removes_a_copy(self):
        """An operator removes a copy whose commands take long to end: first by its name, then by
        its member id with a failover. It keeps its shards until they have ended, and their last
        progress counts."""
        self.cluster = self.start(3)
        self.prepare(SHARDS)
        removed = self.start_copy("--name", "i", "--stop-timeout", "200s")
        other, linger = self.start_copy(), self.place / f"linger.{removed}"
        for count in (1, 2):
            self.wait(lambda: self.output(removed).count(" joined ") == count, 10, "no join")
            self.wait_shared()
            self.wait(
                lambda: self.running(removed) == self.running(other) == SHARDS // 2,
                10,
                "shards still move",
            )
            linger.touch()
            member = re.findall(r" joined .* member=(\S+)", self.output(removed))[-1]
            who = ("", "i") if count == 1 else (member, None)
            with groups.Coordinator(self.cluster) as coordinator:
                coordinator.request(lambda client: client.leave("g", [who]))
            self.wait(lambda: self.output(removed).count(" fenced ") == count, 10, "not removed")
            if count == 2:
                self.kill_leader()
                self.cluster.wait_leader()
            time.sleep(1)  # a node that ignores the lease needs some milliseconds
            taken = self.running(other)
            linger.unlink()
            self.assertEqual(taken, SHARDS // 2, self.logs())
        self.wait(lambda: self.output(removed).count(" joined ") == 3, 10, "no join")
        self.wait_shared()
        self.end()

    def running(self, name):
        return self.output(name).count(" started ") - self.output(name).count(" stopped ")

    def start_single(self, script, *options):
        self.cluster = self.start(1)
        self.prepare(0)
        (self.place / "shard").write_text(f"#!/bin/sh\n{script}\n")
        name = self.start_copy(*options, work=("--single", "one"))
        self.wait(lambda: " started " in self.output(name), 10, "no start")
        return name

    def test_failing_work_moves(self):
        self.start_single("[ $NAME = w2 ] && exec sleep 600; /none", "--restart-backoff-max=100ms")
        healthy = self.start_copy(work=("--single", "one"))
        self.wait(lambda: self.running(healthy), 30, "the failing worker keeps the job")

    def test_a_worker_whose_name_is_taken_exits(self):
        first = self.start_single("exec sleep 600", "--name=i", "--restart-timeout=45s")
        second = self.start_copy("--name=i", "--restart-timeout=45s", work=("--single", "one"))
        self.wait(lambda: self.copies[first].poll() == 1, 10, "the first worker goes on")
        self.assertIn("ERROR name_taken", self.output(first))
        self.wait(lambda: self.running(second), 10, "no takeover")

    def test_a_singleton_need_not_save_an_offset(self):
        name = self.start_single("exec sleep 600")
        daemon = self.copies.pop(name)
        daemon.terminate()
        self.assertEqual(daemon.wait(), 0, self.logs())
        self.assertNotIn("no_offset", self.output(name))

    def test_single(self):
        """A second copy waits. When the first has ended it goes on in a later term, with the saved
        offset and text. A text that is too long leaves both as they were."""
        self.cluster = self.start(1)
        self.prepare(0)
        (self.place / "shard").write_text(SINGLE)
        for count in (1, 2, 3):
            name = self.start_copy(work=("--single", "one"))
            self.wait(lambda: " joined " in self.output(name), 10, "no join")
            if owner := self.copies.pop(f"w{count - 1}", None):
                self.assertEqual(self.running(name), 0)
                owner.terminate()
                self.assertEqual(owner.wait(), 0, self.logs())
            self.wait(lambda: name in self.text(), 10, "no takeover")
        terms, runs = zip(*(line.split(" ", 1) for line in self.text().splitlines()))
        resumed = "leader 7 1700000000005 more"
        self.assertEqual(runs, ("w1 leader 0", f"w2 {resumed}", f"w3 {resumed}"))
        self.assertEqual(list(terms), sorted(set(terms), key=int))
