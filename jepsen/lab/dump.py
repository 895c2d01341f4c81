"""Decodes the directories of a lab's stopped nodes with logdump, for the checkers. The dumps go to
logdump/ in the lab's [out].
"""

import json
import os
import shutil
import subprocess

from jepsen.lab import archive

PIECES_TRIED_MAX = 4


def dump_nodes(lab):
    """Decodes the directories of the stopped nodes and, if needed and possible, earlier parts
    of their logs. Returns the names of nodes whose directory could not be decoded."""
    target = lab.out / "logdump"
    (target / "earlier").mkdir(parents=True, exist_ok=True)
    failed = []
    for i, name in lab.names.items():
        is_decoded = _decode(lab, lab.data(i), target / f"{name}.jsonl")
        if not is_decoded:
            failed.append(name)
    if not failed:
        _dump_earlier(lab, target)
    return failed


def _decode(lab, data, path):
    """Dumps the directory [data] into the file [path]. Returns whether that has succeeded."""
    with open(path, "wb") as lines, open(path.with_suffix(".err"), "wb") as errors:
        done = subprocess.run(
            [str(lab.programs.logdump), str(data), "--state"],
            stdout=lines,
            stderr=errors,
            check=False,
            env={**os.environ, "TMPDIR": str(lab.scratch)},
        )
    return done.returncode == 0


def _dump_earlier(lab, target):
    """earlier/1.jsonl leads to the snapshot with which the longest of the nodes' dumps begins,
    2.jsonl to that of 1.jsonl, and so on. Ends when no piece leads on."""
    snapshots = [snapshot_of(target / f"{name}.jsonl") for name in lab.names.values()]
    if None in snapshots:
        return  # one of the dumps begins with the first entry
    goal = min(snapshots, key=lambda snapshot: snapshot["raft_index"])
    pieces = [piece for i in lab.ids for piece in archive.pieces(lab.data(i), lab.disks[i].kept)]
    number = 0
    while goal is not None:
        number += 1
        path = target / "earlier" / f"{number}.jsonl"
        is_dumped = _dump_piece(lab, pieces, path, goal)
        if not is_dumped:
            path.unlink(missing_ok=True)
            return
        goal = snapshot_of(path)


def _dump_piece(lab, pieces, path, goal):
    """Dumps one of [pieces] that leads to the snapshot [goal] into [path]. Returns whether
    there is one."""
    copy = lab.scratch / "piece"
    for piece in archive.before(pieces, goal["raft_index"])[:PIECES_TRIED_MAX]:
        shutil.rmtree(copy, ignore_errors=True)
        piece.assemble(copy)
        is_decoded = _decode(lab, copy, path)
        if is_decoded and leads_to(path, goal):
            return True
    return False


def snapshot_of(path):
    """The line of a dump that describes its snapshot, or None."""
    with open(path, "rb") as file:
        file.readline()  # describes the node
        second = file.readline()
    line = json.loads(second) if second else {}
    return line if line.get("kind") == "snapshot" else None


def leads_to(path, goal):
    """Whether a dump passes through the state of a snapshot."""
    key = b'"index":%d,' % goal["index"]
    with open(path, "rb") as file:
        for text in file:
            # Dumps are large, so only lines that can match are parsed.
            if text.startswith(b'{"kind":"entry"') and key in text:
                line = json.loads(text)
                if line.get("index") == goal["index"] and line.get("hash") == goal["hash"]:
                    return True
    return False
