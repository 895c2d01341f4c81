"""Checks what the commands under `rosterctl work` did (../fleet). All processes of a group append
to one journal, so its order is that in which things happened:

    NANOSECONDS WHAT WORKER SHARD OWNER_EPOCH NUMBER

    begin       a command has its shard's lock, and begins at the offset NUMBER
    run         the same with --cron, for the time NUMBER
    conflict    a command has found the lock taken
    did         a command is about to report the offset NUMBER
    saved       the cluster has returned to a reader the offset NUMBER
    seen        a watcher knows this owner (or "-") in the version NUMBER
    listed      the same from a lookup, which may be old
    gone        the cluster has reported that the shard is deleted
    make        a shard of this name is about to be made
    restored    the cluster is about to start from a backup with the offset NUMBER
    withheld     a member that never released the shard had a lease until the time NUMBER
    paused      the cluster has reported that the shard is paused and released
    seek        its offset is about to be set to NUMBER; sought: that is acknowledged
    resume      it is about to be resumed, after NUMBER elections
    drained     the cluster has reported that the worker is drained; undrain: that is about to end
    lasted      its member has existed throughout that drain, and NUMBER elections
    kill, term, stop, cut, remove, duplicate, delete, withhold, pause, drain    a fault
    spared      the fault has ended early
    stuck       shards were left alone, or shared unevenly, for far longer than any fault lasts

The workers' log says with which offset a shard was released.
"""

import collections
import itertools
import re

from jepsen.checkers.verdict import Violation

Line = collections.namedtuple("Line", "time what worker shard epoch number")
FAULTS = ("kill", "term", "stop", "cut", "remove", "duplicate")
RELEASED = re.compile(r" released shard=\S+/(\S+) owner_epoch=(\d+) saved=(\d+)$", re.M)
DAMAGE = re.compile(r"^.*(?:Sanitizer|runtime error:|broken_invariant|ERROR rejected).*$", re.M)


def parse(text):
    return [
        Line(int(time), what, worker, shard, int(epoch), int(number))
        for time, what, worker, shard, epoch, number in map(str.split, text.splitlines())
    ]


def read(directory):
    """Returns {group: (the lines of its journal, its log)}."""
    return {
        path.stem: (parse(path.read_text()), path.with_suffix(".log").read_text())
        for path in sorted(directory.glob("fleet/*.journal"))
    }


def lease_violations(withholds, takes):
    for withhold, take in itertools.product(withholds, takes):
        if take.epoch > withhold.epoch and take.time < withhold.number:
            yield (
                "mutual_exclusion",
                (
                    f"{take.worker} begins {(withhold.number - take.time) // 10**6} ms before "
                    f"the lease to {withhold.worker} ends"
                ),
            )


class Shard:
    """Each method checks the line of its name, and yields (invariant, problem)."""

    def __init__(self):
        self.owner = Line(0, "", None, "", 0, 0)
        self.released = {}  # owner epoch -> the offset that was saved with it
        self.stored = self.read = self.done = self.time = 0
        self.is_gone = self.is_new = self.is_paused = False
        self.workers = {}  # owner epoch -> whose it is
        self.takes, self.withholds = [], []  # lines
        self.versions = {}  # version -> the owner epoch in it
        self.seen_version = self.seen_epoch = 0
        self.may_go_back = False  # the watcher has seen no other owner since a restore

    def conflict(self, line):
        yield (
            "mutual_exclusion",
            f"{line.worker} starts a command while that of {self.owner.worker} runs",
        )

    def take(self, line):
        before, self.owner = self.owner, line
        self.takes.append(line)
        yield from lease_violations(self.withholds, [line])
        if line.epoch < before.epoch + (line.worker != before.worker):
            yield (
                "owner_epochs",
                (
                    f"{line.worker} has the owner epoch {line.epoch} after {before.worker} "
                    f"had {before.epoch}"
                ),
            )
        else:
            yield from self.name(line)

    def withheld(self, line):
        self.withholds.append(line)
        yield from lease_violations([line], self.takes)
        yield from self.name(line)

    def name(self, line):
        worker = self.workers.setdefault(line.epoch, line.worker)
        if worker != line.worker:
            yield (
                "watch_consistency",
                f"the owner epoch {line.epoch} is of {worker} and of {line.worker}",
            )

    def work(self, line):
        if self.is_gone:
            yield "shard_deletion", f"{line.worker} works on it after its deletion"
        if self.is_paused:
            yield "pause", f"{line.worker} works on it while it is paused"

    def begin(self, line):
        yield from self.work(line)
        if self.is_new:
            self.released = {e: offset for e, offset in self.released.items() if e >= line.epoch}
            self.is_new = False
        least = max(
            self.stored,
            self.read,
            *(offset for epoch, offset in self.released.items() if epoch < line.epoch),
        )
        if line.number < least:
            yield (
                "saved_progress",
                f"{line.worker} begins at {line.number}, though {least} was saved",
            )
        if line.number > self.done:
            yield (
                "saved_progress",
                f"{line.worker} begins at {line.number}, but only {self.done} is done",
            )
        if line.epoch != self.owner.epoch:
            self.stored = line.number
        yield from self.take(line)

    def run(self, line):
        if line.number <= self.time:
            yield (
                "cron_at_most_once",
                f"{line.worker} runs the time {line.number} after {self.time} was run",
            )
        self.time = line.number
        yield from self.take(line)

    def did(self, line):
        self.done = max(self.done, line.number)
        return self.work(line)

    def gone(self, _):
        self.is_gone = self.is_new = True
        self.stored = self.done = 0
        return ()

    def make(self, _):
        self.is_gone = False
        return ()

    def paused(self, _):
        self.is_paused = True
        return ()

    def resume(self, _):
        self.is_paused = False
        return ()

    def seek(self, line):
        self.is_new = True
        self.stored, self.done = min(self.stored, line.number), max(self.done, line.number)
        return ()

    def sought(self, line):
        self.stored = self.done = line.number
        return ()

    def restored(self, line):
        """Progress goes back, and the watcher may go back once, to the backup's owner. The offset
        of a cron job is its last time in milliseconds."""
        self.may_go_back = True
        self.stored = self.read = line.number
        self.time = line.number // 1000
        self.is_new = True
        return ()

    def listed(self, line):
        epoch = self.versions.setdefault(line.number, line.epoch)
        if epoch != line.epoch:
            yield (
                "watch_consistency",
                f"version {line.number} has the owner epochs {epoch} and {line.epoch}",
            )
        yield from self.name(line)

    def seen(self, line):
        if line.number < self.seen_version:
            yield (
                "watch_consistency",
                f"a watcher goes back from version {self.seen_version} to {line.number}",
            )
        elif 0 < line.epoch < self.seen_epoch and not self.may_go_back:
            yield (
                "watch_consistency",
                f"a watcher goes back from owner epoch {self.seen_epoch} to {line.epoch}",
            )
        self.may_go_back &= line.epoch in (0, self.seen_epoch)
        self.seen_version, self.seen_epoch = line.number, line.epoch or self.seen_epoch
        yield from self.listed(line)

    def saved(self, line):
        if line.number < self.read:
            yield "saved_progress", f"the stored offset falls from {self.read} to {line.number}"
        self.read = line.number


def work_while_drained(lines):
    """Yields the first such line of each drain. A group has one drain at a time."""
    drained, work = None, []
    for line in lines:
        if line.what == "drained":
            drained, work = line.worker, []
        elif line.what == "undrain":
            drained = None
        elif line.what in ("begin", "did") and line.worker == drained:
            work.append(line)
        elif line.what == "lasted":
            yield from work[:1]


def check(groups):
    for group, (lines, log) in groups.items():
        shards = collections.defaultdict(Shard)
        for shard, epoch, offset in RELEASED.findall(log):
            shards[shard].released[int(epoch)] = int(offset)
        for text in DAMAGE.findall(log):
            yield Violation("process_health", "owners", f"{group}: a worker says: {text[:300]}")
        for line in work_while_drained(lines):
            yield Violation(
                "drain",
                "owners",
                f"{group}/{line.shard}: the drained {line.worker} works on it",
                [],
                line.time,
                line.time,
            )
        for line in lines:
            if line.what == "stuck":
                yield Violation(
                    "liveness", "owners", f"{group} makes no progress", [], line.time, line.time
                )
            elif line.shard != "-":
                for invariant, text in getattr(shards[line.shard], line.what)(line):
                    yield Violation(
                        invariant,
                        "owners",
                        f"{group}/{line.shard}: {text}",
                        [],
                        line.time,
                        line.time,
                    )


def takeovers(groups):
    """Returns {fault: for each one, the nanoseconds until others worked on all of the worker's
    shards}. Faults that have ended before that are left out."""
    found = collections.defaultdict(list)
    for lines, _ in groups.values():
        owners, fault = {}, None
        for line in lines:
            if line.what in (*FAULTS, "spared"):
                fault = line if line.what in FAULTS and line.worker in owners.values() else None
            elif line.what in ("begin", "run"):
                owners[line.shard] = line.worker
                if fault and fault.worker not in owners.values():
                    found[fault.what].append(line.time - fault.time)
                    fault = None
    return found


def count(groups):
    lines = [(group, line) for group, (some, _) in groups.items() for line in some]
    epochs = {
        (group, line.shard, line.epoch) for group, line in lines if line.what in ("begin", "run")
    }
    return {
        "worker_faults": sum(line.what in FAULTS for _, line in lines),
        "handovers": len(epochs) - len({key[:2] for key in epochs}),
        "fenced_workers": sum(log.count(" fenced group=") for _, log in groups.values()),
        "offsets_read": sum(line.what == "saved" for _, line in lines),
        "deletions": sum(line.what == "gone" for _, line in lines),
        "duplicates": sum(line.what == "duplicate" for _, line in lines),
        "withheld": sum(line.what == "withheld" for _, line in lines),
        "pauses": sum(line.what == "paused" for _, line in lines),
        "seeks": sum(line.what == "sought" for _, line in lines),
        "drains": sum(line.what == "lasted" for _, line in lines),
        "policy_failovers": sum(
            line.what in ("resume", "lasted") and line.number > 0 for _, line in lines
        ),
        "versions_seen": len(
            {(group, line.number) for group, line in lines if line.what == "seen"}
        ),
        "cron_runs": sum(line.what == "run" for _, line in lines),
    }
