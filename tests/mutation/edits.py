#!/usr/bin/env python3.15
"""The mutations, as edits of the product's text. They stand in edits.txt:

    6 server/core/state/apply/apply_offsets.c: commits of an older generation are applied
      if (group == NULL) {
    -     return KAFKA_UNKNOWN_MEMBER_ID;
    +     return KAFKA_NONE;

The first line has the bug's number, the file and what the edit does. Lines as in a diff follow: a
line with ' ' stays, one with '-' is removed, and one with '+' is added. A blank line ends the edit.
The indentation of a line does not matter. The lines that stay or are removed must be found in
exactly one place of the file.

    edits.py --check    names each edit that fits nowhere, or in more than one place
"""

import collections
import pathlib
import re
import sys

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
FILE = HERE / "edits.txt"

# [lines]: pairs of a mark (' ', '-' or '+') and the text behind it.
Edit = collections.namedtuple("Edit", "bug file what lines")


class PatchError(Exception):
    """An edit that cannot be made."""


def parse(text):
    edits = []
    for block in re.split(r"\n\s*\n", text.strip("\n")):
        head, *lines = block.split("\n")
        found = re.fullmatch(r"(\d+) (\S+): (\S.*)", head)
        if found is None:
            raise PatchError(f'edits.txt: not "NUMBER FILE: WHAT IT DOES": {head!r}')
        edit = Edit(int(found[1]), found[2], found[3], [(line[0], line[1:]) for line in lines])
        if not all(mark in " -+" for mark, _ in edit.lines) or not old_lines(edit):
            raise PatchError(
                f"edits.txt: {head!r} needs lines that begin with ' ', '-' or '+', "
                "not all of them with '+'"
            )
        edits.append(edit)
    return edits


def load():
    return parse(FILE.read_text(encoding="utf-8"))


def old_lines(edit):
    """What the file must have."""
    return [text.strip() for mark, text in edit.lines if mark != "+"]


def find(edit, lines):
    """Finds the only place in [lines] where [edit] fits."""
    old, have = old_lines(edit), [line.strip() for line in lines]
    places = [i for i in range(len(have)) if have[i : i + len(old)] == old]
    if len(places) == 1:
        return places[0]
    missing = [line for line in old if line not in have]
    reason = (
        f"fits in lines {', '.join(str(i + 1) for i in places)}: add lines around it"
        if places
        else f"the file has no line {missing[0]!r}"
        if missing
        else f"its lines do not follow each other: {old[0]!r} ..."
    )
    raise PatchError(f"bug {edit.bug}, {edit.file}: {edit.what}: {reason}")


def change(edit, text):
    """Returns the file's text with [edit] made in it."""
    lines = text.split("\n")
    at = find(edit, lines)
    new = []
    for mark, added in edit.lines:
        if mark == "+":
            new.append(added)
            continue
        if mark == " ":
            new.append(lines[at])
        at += 1
    return "\n".join(lines[: at - len(old_lines(edit))] + new + lines[at:])


def apply(edits, root=ROOT):
    """Returns {file: its text with [edits] made}."""
    texts = {}
    for edit in edits:
        if edit.file not in texts:
            path = root / edit.file
            if not path.is_file():
                raise PatchError(f"bug {edit.bug}, {edit.file}: {edit.what}: there is no such file")
            texts[edit.file] = path.read_text(encoding="utf-8")
        texts[edit.file] = change(edit, texts[edit.file])
    return texts


def patch_errors(edits, root=ROOT):
    """Returns what is wrong with each edit. Each mutation is applied to the tree as it is."""
    found = []
    for bug in dict.fromkeys(edit.bug for edit in edits):
        fitting = []
        for edit in (edit for edit in edits if edit.bug == bug):
            try:
                apply([*fitting, edit], root)
                fitting.append(edit)
            except PatchError as error:
                found.append(str(error))
    return found


def main(*options):
    if options != ("--check",):
        print(__doc__)
        return 2
    try:
        found = patch_errors(load())
    except PatchError as error:
        found = [str(error)]
    for message in found:
        print(message)
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
