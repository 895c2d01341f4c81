"""The journal of workers on shards, and its checker.

A command under `rosterctl work` appends one line per event to a file that all workers share:

    begin PARTITION ITEM OWNER_EPOCH WORKER PROCESS SECONDS
    end   PARTITION ITEM OWNER_EPOCH WORKER PROCESS SECONDS
    conflict PARTITION ...                 # somebody else had the shard's lock

A run is what one process did on one partition. evaluate() finds these faults in all runs together:

- Two processes worked on one partition at the same time.
- An item was left out, or was worked on again long after it was reported and committed.
- The owner epoch did not rise with a new owner.
- A partition was left alone for longer than `limit_s`.
"""

import collections
import dataclasses

# end is None if the item was never finished
Item = collections.namedtuple("Item", "number begin end")


@dataclasses.dataclass
class Run:
    """What one process did on one partition, under the owner epoch [epoch]."""

    partition: int
    epoch: int
    worker: str
    items: list

    @property
    def first(self):
        return self.items[0]

    @property
    def last_active(self):
        """The time of the run's last line in the journal."""
        return self.items[-1].end or self.items[-1].begin

    @property
    def done(self):
        """The run has done all items below this number; None: it has done none."""
        numbers = [item.number for item in self.items if item.end is not None]
        return numbers[-1] + 1 if numbers else None


def read(text):
    """Returns ({partition: runs in the order of their beginning}, conflicts)."""
    runs, conflicts = {}, []
    for line in text.splitlines():
        word, partition, number, epoch, worker, process, at = line.split()
        if word == "conflict":
            conflicts.append(line)
            continue
        run = runs.setdefault(
            (int(partition), process), Run(int(partition), int(epoch), worker, [])
        )
        if word == "begin":
            run.items.append(Item(int(number), float(at), None))
        else:
            run.items[-1] = run.items[-1]._replace(end=float(at))
    found = collections.defaultdict(list)
    for run in runs.values():
        found[run.partition].append(run)
    for history in found.values():
        history.sort(key=lambda run: run.first.begin)
    return dict(found), conflicts


def check_pair(before, after, kills, limit_s, redone_s):
    """Returns what is wrong between a run and the next one on the same partition. [kills]: {worker:
    when it was killed}."""
    where = f"partition {after.partition} at {after.first.begin:.2f}"
    if after.first.begin < before.last_active:
        yield f"{where}: {after.worker} begins while {before.worker} is at work"

    is_epoch_shared = after.epoch == before.epoch and after.worker != before.worker
    if after.epoch < before.epoch or is_epoch_shared:
        yield f"{where}: owner epoch {after.epoch} after {before.epoch}"

    expected = before.first.number if before.done is None else before.done
    if after.first.number > expected:
        yield f"{where}: begins with {after.first.number}, {expected} is left out"

    # Only a kill may lose progress, and only that of the last [redone_s] seconds.
    killed = kills.get(before.worker)
    redone = [item for item in before.items if item.end and item.number >= after.first.number]
    if redone and killed is None:
        yield f"{where}: {redone[0].number} is done again though nobody was killed"
    elif redone and redone[0].end < killed - redone_s:
        yield (
            f"{where}: {redone[0].number} is done again, {killed - redone[0].end:.2f} s old "
            f"when {before.worker} was killed"
        )

    alone_since = before.last_active if killed is None else max(before.last_active, killed)
    if after.first.begin - alone_since > limit_s:
        yield f"{where}: alone for {after.first.begin - alone_since:.2f} s, limit {limit_s}"


def evaluate(text, partitions, kills, now, limit_s, redone_s):
    """Returns a line for each problem in the journal [text], which was read at the time [now].
    check_pair() explains [kills] and [redone_s]."""
    runs, problems = read(text)
    for partition in partitions:
        history = runs.get(partition, [])
        if not history:
            problems.append(f"partition {partition} was never worked on")
            continue
        for before, after in zip(history, history[1:]):
            problems += check_pair(before, after, kills, limit_s, redone_s)
        if now - history[-1].last_active > limit_s:
            problems.append(f"partition {partition}: alone at the end")
    return problems


def longest_alone(text, kills):
    """The longest time that a partition was left alone after its worker was killed."""
    runs, _ = read(text)
    gaps = []
    for history in runs.values():
        for before, after in zip(history, history[1:]):
            if before.worker in kills:
                alone_since = max(before.last_active, kills[before.worker])
                gaps.append(after.first.begin - alone_since)
    return max(gaps, default=0.0)
