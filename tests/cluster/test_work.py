"""`rosterctl work` on real nodes: a shell script of ten lines as a fault-tolerant worker.

Three copies work on twelve shards (behaviour 17). Workers, leaders, and both at once are killed
with SIGKILL. At any time exactly one copy works on each shard: each run of the script holds its
shard's lock and writes down what it does, and tests/work/journal.py judges this. No progress is
lost, and no shard is left alone for longer than

    group.consumer.session.timeout.ms               3000   since the killed copy's last heartbeat
    + one election, twice raft.election.timeout.ms   600
    + two of group.consumer.heartbeat.interval.ms   1000   until the next owner is told

These are the figures when times are judged. Otherwise the first two are longer (lib/timing.py).
"""

import os
import pathlib
import re
import signal
import subprocess
import sys
import time
import unittest

import base
import groups
import timing

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "work"))

import journal  # noqa: E402

ROSTERCTL = os.environ.get("ROSTERCTL", str(base.ROOT / ".build/dev/server/rosterctl"))
SHARDS, COPIES = 12, 3
SESSION_MS, BEAT_MS, ELECTION_MS = timing.SESSION_MS, 500, timing.ELECTION_MS
LIMIT_S = (SESSION_MS + 2 * ELECTION_MS + 2 * BEAT_MS) / 1000
# While there is a leader, a position is committed this long after the script has reported it.
COMMITTED_S = 1.0 * timing.PATIENCE
ALONE_S = LIMIT_S * timing.PATIENCE

SCRIPT = """#!/bin/sh
note() {
    read now _ </proc/uptime
    echo "$1 $ROSTER_PARTITION $next $ROSTER_OWNER_EPOCH $NAME $$ $now" >>"$J/journal"
}
next=$ROSTER_OFFSET
exec 9>"$J/lock.$ROSTER_PARTITION"
flock -n 9 || { note conflict; exit 1; }
trap 'stop=1' TERM
while [ -z "$stop" ]; do
    note begin; sleep 0.1; note end
    next=$((next + 1)); echo "offset $next"
done
"""

SETTINGS = {
    "group.consumer.min.session.timeout.ms": SESSION_MS,
    "group.consumer.session.timeout.ms": SESSION_MS,
    "group.consumer.min.heartbeat.interval.ms": BEAT_MS,
    "group.consumer.heartbeat.interval.ms": BEAT_MS,
}


def now():
    """The time as /proc/uptime tells it."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)


class Copies:
    """Runs copies of the script under `rosterctl work`. The other base class starts the nodes."""

    def setUp(self):
        super().setUp()
        self.copies, self.number = {}, 0

    def tearDown(self):
        for process in self.copies.values():
            process.kill()
            process.wait()
        super().tearDown()

    def prepare(self, shards):
        self.cluster.create_topic("jobs", shards)
        self.place = self.cluster.directory / "work"
        self.place.mkdir()
        script = self.place / "shard"
        script.write_text(SCRIPT)
        script.chmod(0o755)

    def start_copy(self, *options):
        self.number += 1
        name = f"w{self.number}"
        with open(self.place / f"{name}.err", "wb") as err:
            self.copies[name] = subprocess.Popen(
                [ROSTERCTL, "work", "--bootstrap", self.cluster.bootstrap(), "--group", "g",
                 "--topic", "jobs", "--commit-interval", "0", *options,
                 "--", str(self.place / "shard")],
                stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=err,
                env={**os.environ, "NAME": name, "J": str(self.place)})
        return name

    def text(self):
        path = self.place / "journal"
        text = path.read_text() if path.exists() else ""
        return text[:text.rfind("\n") + 1]

    def owned(self):
        """Returns {copy: the shards on which it works}, by the last run of each shard."""
        runs, _ = journal.read(self.text())
        owned = {name: set() for name in self.copies}
        for shard, history in runs.items():
            if now() - history[-1].last_sign < 1.0 and history[-1].worker in owned:
                owned[history[-1].worker].add(shard)
        return owned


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

    def complaints(self):
        return journal.judge(self.text(), range(SHARDS), self.kills, now(), ALONE_S, COMMITTED_S)

    def shares(self):
        """Returns {copy: the number of shards on which it works}."""
        return {name: len(shards) for name, shards in self.owned().items()}

    def wait_shared(self, timeout_s=20):
        """Waits until all shards are worked on, in equal shares."""
        self.wait(lambda: sorted(self.shares().values()) == [SHARDS // len(self.copies)]
                  * len(self.copies), timeout_s, f"not shared: {self.shares()}")

    def logs(self):
        return "\n".join(f"--- {path.name}\n{path.read_text(errors='replace')[-3000:]}"
                         for path in sorted(self.place.glob("*.err")))

    def judge(self):
        found = self.complaints()
        self.assertEqual(found, [], self.logs())

    def begin(self):
        self.cluster = self.start(3, SETTINGS)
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
        self.judge()
        self.start_copy()
        self.wait_shared()

        leader = self.kill_leader()
        time.sleep(LIMIT_S)
        self.wait_shared()
        self.judge()
        self.cluster.restart(leader)

        self.kill_copy()
        leader = self.kill_leader()
        self.wait_shared()
        self.judge()
        self.cluster.restart(leader)
        self.start_copy()
        self.wait_shared()
        self.judge()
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
        found = journal.judge(self.text(), range(SHARDS), self.kills, ended, ALONE_S, COMMITTED_S)
        self.assertEqual(found, [], self.logs())
        runs, _ = journal.read(self.text())
        done = {("jobs", shard): max(run.done for run in history if run.done is not None)
                for shard, history in runs.items()}
        with groups.Coordinator(self.cluster) as coordinator:
            error, offsets = coordinator.ask(lambda client: client.fetch("g"))
        self.assertEqual((error, offsets), (0, done))

    def test_joins_and_leaves_lose_nothing(self):
        """Copies start and end in good order. No item is worked on twice, and none is left out."""
        self.begin()
        for _ in range(3):
            name = min(self.copies, key=lambda name: int(name[1:]))
            self.copies[name].send_signal(signal.SIGTERM)
            self.assertEqual(self.copies.pop(name).wait(20), 0)
            self.start_copy()
            self.wait_shared()
        self.judge()
        self.end()

    def test_an_operator_removes_a_copy(self):
        """An operator removes a copy whose commands run and which does not hear of it: first by its
        instance id, then by its member id with a failover. No command finds its shard locked."""
        self.cluster = self.start(3, SETTINGS)
        self.prepare(SHARDS)
        removed, other = self.start_copy("--instance-id", "i"), self.start_copy()
        for has_failover in (False, True):
            self.wait_shared()
            with groups.Coordinator(self.cluster) as coordinator:
                log = (self.place / f"{removed}.err").read_text()
                who = (re.search(r" member=(\S+)", log)[1], None) if has_failover else ("", "i")
                self.copies[removed].send_signal(signal.SIGSTOP)
                self.assertEqual(coordinator.ask(lambda client: client.leave("g", [who])), (0, [0]))
            leader = self.kill_leader() if has_failover else None
            self.wait(lambda: self.shares()[other] == SHARDS, 20, "the shards have not moved")
            self.assertEqual(journal.read(self.text())[1], [], self.logs())
            self.copies[removed].send_signal(signal.SIGCONT)
        self.cluster.restart(leader)


if __name__ == "__main__":
    unittest.main()
