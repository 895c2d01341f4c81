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
    crash, crash_all, freeze, freeze_all, poison, outage, bad_release           an incident
    crashed, frozen, load_failed, work_failed    what an incident has done to a command
    spared      the fault has ended early
    stuck       shards were left alone, or shared unevenly, for far longer than any fault lasts

The workers' log says with which offset a shard was released.
"""

import collections
import itertools
import re

from jepsen.checkers.verdict import MS, Violation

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
    """No later owner may begin before the lease of a member that withheld the shard has ended."""
    for withhold, take in itertools.product(withholds, takes):
        lease_end = withhold.number
        if take.epoch > withhold.epoch and take.time < lease_end:
            early_ms = (lease_end - take.time) // MS
            text = f"{take.worker} begins {early_ms} ms before the lease to {withhold.worker} ends"
            yield "mutual_exclusion", text


class Shard:
    """Each public method checks the line of its name, and yields (invariant, problem)."""

    def __init__(self):
        self.owner = Line(0, "", None, "", 0, 0)  # the last `begin` or `run`
        self.released = {}  # owner epoch -> the offset that was saved with it
        self.stored_offset = 0  # known to be stored, for example because a new owner began there
        self.read_offset = 0  # the last that a reader has got
        self.done_offset = 0  # the highest that a command has reached
        self.last_cron_time = 0
        self.is_gone = self.is_paused = False
        self.was_reset = False  # the offset was reset, so earlier releases no longer count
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

    def _change_owner(self, line):
        before = self.owner
        self.owner = line
        self.takes.append(line)
        yield from lease_violations(self.withholds, [line])
        # Only a worker that restarts its own command may keep the epoch.
        least_epoch = before.epoch if line.worker == before.worker else before.epoch + 1
        if line.epoch < least_epoch:
            yield (
                "owner_epochs",
                (
                    f"{line.worker} has the owner epoch {line.epoch} after {before.worker} "
                    f"had {before.epoch}"
                ),
            )
        else:
            yield from self._check_epoch_owner(line)

    def withheld(self, line):
        self.withholds.append(line)
        yield from lease_violations([line], self.takes)
        yield from self._check_epoch_owner(line)

    def _check_epoch_owner(self, line):
        worker = self.workers.setdefault(line.epoch, line.worker)
        if worker != line.worker:
            yield (
                "watch_consistency",
                f"the owner epoch {line.epoch} is of {worker} and of {line.worker}",
            )

    def _check_may_work(self, line):
        if self.is_gone:
            yield "shard_deletion", f"{line.worker} works on it after its deletion"
        if self.is_paused:
            yield "pause", f"{line.worker} works on it while it is paused"

    def begin(self, line):
        yield from self._check_may_work(line)
        if self.was_reset:
            self.released = {
                epoch: offset for epoch, offset in self.released.items() if epoch >= line.epoch
            }
            self.was_reset = False
        released = [offset for epoch, offset in self.released.items() if epoch < line.epoch]
        least = max(self.stored_offset, self.read_offset, *released)
        if line.number < least:
            yield (
                "saved_progress",
                f"{line.worker} begins at {line.number}, though {least} was saved",
            )
        if line.number > self.done_offset:
            yield (
                "saved_progress",
                f"{line.worker} begins at {line.number}, but only {self.done_offset} is done",
            )
        # A restarted command gets its offset from its worker, which proves nothing stored.
        if line.epoch != self.owner.epoch:
            self.stored_offset = line.number
        yield from self._change_owner(line)

    def run(self, line):
        if line.number <= self.last_cron_time:
            yield (
                "cron_at_most_once",
                f"{line.worker} runs the time {line.number} after {self.last_cron_time} was run",
            )
        self.last_cron_time = line.number
        yield from self._change_owner(line)

    def did(self, line):
        self.done_offset = max(self.done_offset, line.number)
        return self._check_may_work(line)

    def gone(self, _):
        self.is_gone = self.was_reset = True
        self.stored_offset = self.done_offset = 0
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
        self.was_reset = True
        # Until the seek is acknowledged, both the old offset and the new one are possible.
        self.stored_offset = min(self.stored_offset, line.number)
        self.done_offset = max(self.done_offset, line.number)
        return ()

    def sought(self, line):
        self.stored_offset = self.done_offset = line.number
        return ()

    def restored(self, line):
        """Progress goes back, and the watcher may go back once, to the backup's owner. The offset
        of a cron job is its last time in milliseconds."""
        self.may_go_back = True
        self.stored_offset = self.read_offset = line.number
        self.last_cron_time = line.number // 1000
        self.was_reset = True
        return ()

    def listed(self, line):
        epoch = self.versions.setdefault(line.number, line.epoch)
        if epoch != line.epoch:
            yield (
                "watch_consistency",
                f"version {line.number} has the owner epochs {epoch} and {line.epoch}",
            )
        yield from self._check_epoch_owner(line)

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
        self.seen_version = line.number
        is_other_owner = line.epoch not in (0, self.seen_epoch)
        if is_other_owner:
            self.seen_epoch = line.epoch
            self.may_go_back = False
        yield from self.listed(line)

    def saved(self, line):
        if line.number < self.read_offset:
            yield (
                "saved_progress",
                f"the stored offset falls from {self.read_offset} to {line.number}",
            )
        self.read_offset = line.number


def work_while_drained(lines):
    """Yields the first such line of each drain. A group has one drain at a time."""
    drained = None
    work = []
    for line in lines:
        if line.what == "drained":
            drained = line.worker
            work = []
        elif line.what == "undrain":
            drained = None
        elif line.what in ("begin", "did") and line.worker == drained:
            work.append(line)
        elif line.what == "lasted":
            yield from work[:1]


def check(groups):
    """Yields the violations of [groups], which read() returns."""
    for group, (lines, log) in groups.items():
        shards = collections.defaultdict(Shard)
        for shard, epoch, offset in RELEASED.findall(log):
            shards[shard].released[int(epoch)] = int(offset)
        for text in DAMAGE.findall(log):
            yield Violation("process_health", "owners", f"{group}: a worker says: {text[:300]}")
        for line in work_while_drained(lines):
            text = f"{group}/{line.shard}: the drained {line.worker} works on it"
            yield Violation.at(line.time, "drain", "owners", text)
        for line in lines:
            if line.what == "stuck":
                yield Violation.at(line.time, "liveness", "owners", f"{group} makes no progress")
            elif line.shard != "-":
                check_line = getattr(shards[line.shard], line.what)
                for invariant, problem in check_line(line):
                    text = f"{group}/{line.shard}: {problem}"
                    yield Violation.at(line.time, invariant, "owners", text)


def takeovers(groups):
    """Returns {fault: for each one, the nanoseconds until others worked on all of the worker's
    shards}. Faults that have ended before that are left out."""
    found = collections.defaultdict(list)
    for lines, _ in groups.values():
        owners = {}
        fault = None
        for line in lines:
            if line.what == "spared":
                fault = None
            elif line.what in FAULTS:
                has_shards = line.worker in owners.values()
                fault = line if has_shards else None
            elif line.what in ("begin", "run"):
                owners[line.shard] = line.worker
                if fault and fault.worker not in owners.values():
                    found[fault.what].append(line.time - fault.time)
                    fault = None
    return found


def count(groups):
    """Returns {name: how often it happened}, for vacuity.py."""
    lines_of = collections.Counter()
    shards, ownerships, versions = set(), set(), set()
    policy_failovers = 0
    for group, (lines, _) in groups.items():
        for line in lines:
            lines_of[line.what] += 1
            if line.what in ("begin", "run"):
                shards.add((group, line.shard))
                ownerships.add((group, line.shard, line.epoch))
            elif line.what == "seen":
                versions.add((group, line.number))
            elif line.what in ("resume", "lasted") and line.number > 0:
                policy_failovers += 1
    return {
        "worker_faults": sum(lines_of[fault] for fault in FAULTS),
        "handovers": len(ownerships) - len(shards),  # a shard's first owner is no handover
        "fenced_workers": sum(log.count(" fenced group=") for _, log in groups.values()),
        "offsets_read": lines_of["saved"],
        "deletions": lines_of["gone"],
        "duplicates": lines_of["duplicate"],
        "withheld": lines_of["withheld"],
        "crashed_commands": lines_of["crashed"],
        "frozen_commands": lines_of["frozen"],
        "failed_loads": lines_of["load_failed"],
        "failed_work": lines_of["work_failed"],
        "pauses": lines_of["paused"],
        "seeks": lines_of["sought"],
        "drains": lines_of["lasted"],
        "policy_failovers": policy_failovers,
        "versions_seen": len(versions),
        "cron_runs": lines_of["run"],
    }
