"""Joins the nodes' logs, as logdump prints them, into the one committed order.

A dump begins with a snapshot. Dumps of earlier parts of the logs lead to this snapshot, and
others lead to the beginning of those. If a dump passes through a committed state, all its
entries up to there are committed.

An entry is committed if the dumps of a majority have it under the same raft index and term, or
if a snapshot covers it. Each committed batch appears once, with the verdicts of a node that has
applied it. `first` is the index from which on the order is complete. The state before it comes
from a snapshot.
"""

import collections
import json

from jepsen.checkers.verdict import Violation

VIOLATIONS_MAX = 20


def is_applied_batch(entry):
    return entry["type"] == "command" and entry.get("replayed")


class Dump:
    """One node's dump: its entries by raft index, and the lines about the snapshot and the end."""

    def __init__(self, name, lines):
        self.name = name
        self.entries = {}
        self.proposals = collections.defaultdict(list)
        self.hashes = {}  # our index -> state hash
        self.snapshot = None
        self.rows = []
        self.end = None
        self.node = None
        for line in lines:
            self._add_line(line)

    def _add_line(self, line):
        kind = line.get("kind")
        if kind == "node":
            self.node = line
        elif kind == "snapshot":
            self.snapshot = line
            self.hashes[line["index"]] = line["hash"]
        elif kind == "fact":
            if self.snapshot is not None and line["at"] == self.snapshot["index"]:
                self.rows.append(line)
        elif kind == "entry":
            self.entries[line["raft_index"]] = line
            if line.get("hash"):
                self.hashes[line["index"]] = line["hash"]
        elif kind == "proposal":
            self.proposals[line["raft_index"]].append(line)
        elif kind == "end":
            self.end = line

    def replayed(self, last):
        """Returns {index: proposals} of the entries that it has applied, up to the index [last]."""
        return {
            entry["index"]: self.proposals.get(raft_index, [])
            for raft_index, entry in self.entries.items()
            if is_applied_batch(entry) and entry["index"] <= last
        }

    @property
    def first_replayed(self):
        """The index of the first batch after its snapshot."""
        return self.snapshot["index"] + 1 if self.snapshot else 1

    @property
    def last(self):
        """The raft index at which its log ends."""
        covered = self.snapshot["raft_index"] if self.snapshot else 0
        return max(max(self.entries, default=0), covered)


def read_dump(path):
    with open(path, encoding="utf-8") as file:
        return Dump(path.stem, (json.loads(line) for line in file if line.endswith("\n")))


class Log:
    """batches: [(index, proposals)] in order, complete from `first` on. rows: the rows at first -
    1. violations: `replica_consistency`, if two dumps disagree about what is committed. [earlier]:
    dumps of earlier parts, the latest part first."""

    def __init__(self, dumps, nodes_count=None, earlier=()):
        self.dumps = [dump for dump in dumps if dump.end is not None]
        self.incomplete = [dump.name for dump in dumps if dump.end is None]
        self.violations = []
        majority = (nodes_count or len(dumps)) // 2 + 1
        lasts = sorted((dump.last for dump in self.dumps), reverse=True)
        # The highest raft index that a majority has.
        self.commit = lasts[majority - 1] if len(lasts) >= majority else 0
        self.batches = []
        self.rows = []
        self.first = 1
        self._join(earlier)

    def _join(self, earlier):
        self._compare()
        base = self._base()
        if base is None:
            return
        batches = self._committed_batches(base.first_replayed)
        for dump in earlier:
            snapshot = base.snapshot
            if snapshot is None or dump.end is None:
                break
            if dump.hashes.get(snapshot["index"]) != snapshot["hash"]:
                break  # another node's dump begins earlier than the one to which it leads
            batches.update(dump.replayed(snapshot["index"]))
            base = dump
        self.first = base.first_replayed
        self.rows = base.rows
        self.batches = sorted(batches.items())

    def _committed_batches(self, first):
        """Returns {index: proposals} from the index [first] on, out of all nodes' dumps."""
        batches = {}
        for dump in self.dumps:
            for raft_index, entry in dump.entries.items():
                is_in_range = entry.get("index", 0) >= first and raft_index <= self.commit
                if is_in_range and is_applied_batch(entry):
                    batches.setdefault(entry["index"], dump.proposals.get(raft_index, []))
        return batches

    def _base(self):
        """The dump whose replay begins earliest."""
        whole = [dump for dump in self.dumps if dump.last >= self.commit] or self.dumps
        return min(whole, key=lambda dump: dump.first_replayed, default=None)

    def _compare(self):
        """All dumps must have the same entry at each committed index."""
        seen = {}
        for dump in self.dumps:
            for raft_index, entry in dump.entries.items():
                if raft_index > self.commit:
                    continue
                identity = (
                    entry["raft_term"],
                    entry["type"],
                    entry.get("origin"),
                    entry.get("session"),
                )
                other, other_name = seen.setdefault(raft_index, (identity, dump.name))
                if other != identity and len(self.violations) < VIOLATIONS_MAX:
                    self.violations.append(
                        Violation(
                            "replica_consistency",
                            "log",
                            f"committed entry {raft_index} is {identity} on {dump.name} and "
                            f"{other} on {other_name}",
                        )
                    )

    def records(self):
        """Returns (index, number of the proposal, record) for all that is covered, with the
        verdicts."""
        for index, proposals in self.batches:
            for number, proposal in enumerate(proposals):
                for record in proposal["records"]:
                    yield index, number, record
