"""The logical contents of data directories and backups, as the lines of jepsen/logdump."""

import collections
import itertools
import json
import os
import subprocess

from tests.harness.programs import BUILD

LOGDUMP = os.environ.get("LOGDUMP", BUILD / "jepsen/logdump/logdump")

# logdump hides both keys. They are part of the state hash, which is compared.
HIDDEN_PAIRS = {("stored_key", "server_key")}


def parse(text):
    return [json.loads(line) for line in text.splitlines()]


def load(path):
    return parse(path.read_text())


def save(path, lines):
    path.write_text("".join(json.dumps(line) + "\n" for line in lines))


def of_directory(data):
    return parse(subprocess.check_output([LOGDUMP, data]))


def of_backup(path):
    return parse(subprocess.check_output([LOGDUMP, "--backup"], input=path.read_bytes()))


def select(lines, kind):
    return [line for line in lines if line["kind"] == kind]


def rows(lines):
    """The rows of the snapshot or the backup."""
    return select(lines, "fact")


def differences(frozen, actual, path=""):
    """Yields a message for each frozen value that [actual] lacks. It may have more keys, since
    later releases add fields."""
    if isinstance(frozen, dict) and isinstance(actual, dict):
        for key, value in frozen.items():
            yield from differences(value, actual.get(key, "missing"), f"{path}.{key}")
    elif isinstance(frozen, list) and isinstance(actual, list):
        pairs = itertools.zip_longest(frozen, actual, fillvalue="missing")
        for index, (frozen_item, actual_item) in enumerate(pairs):
            yield from differences(frozen_item, actual_item, f"{path}[{index}]")
    elif frozen != actual:
        yield f"{path} was {frozen!r}, and is now {actual!r}"


def stored_values(lines):
    """Yields (name of the struct, version, body) for each record and row."""
    for proposal in select(lines, "proposal"):
        for record in proposal["records"]:
            yield "record_" + record["record"], record["version"], record["body"]
    for row in rows(lines):
        yield "snapshot_" + row["row"], row["version"], row["body"]
        if row["row"] == "rebalance":
            yield "rebalance", None, row["decoded"]


def samples_by_struct(structs, lines):
    samples = collections.defaultdict(list)

    def add(name, body):
        samples[name].append(body)
        for field in structs[name].fields:
            if field.type in structs:
                for item in body.get(field.name, []):
                    add(field.type, item)

    for name, version, body in stored_values(lines):
        if name in structs and version == structs[name].version:
            add(name, body)
    return samples


def gaps(structs, lines):
    """Yields a message for each change of [structs] that the lines would not reveal."""
    samples = samples_by_struct(structs, lines)
    for name, struct in structs.items():
        bodies = samples[name]
        if not bodies:
            yield f"{name} is missing"
            continue

        values = {
            field.name: [body[field.name] for body in bodies if field.name in body]
            for field in struct.fields
        }
        for field in struct.fields:
            if all(field.is_default(value) for value in values[field.name]):
                yield f"{name}.{field.name} is never set"
        for one, other in itertools.combinations(struct.fields, 2):
            have_same_type = (one.type, one.is_list) == (other.type, other.is_list)
            are_hidden = (one.name, other.name) in HIDDEN_PAIRS
            if have_same_type and not are_hidden and values[one.name] == values[other.name]:
                yield f"{name}.{one.name} always equals {other.name}"
