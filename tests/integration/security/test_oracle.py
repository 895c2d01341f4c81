"""Asks Kafka's own StandardAuthorizer and Roster's the same random questions, while ACLs come and
go. All responses must be equal.

Both sides read lines of: verb, type of resource, pattern, operation, permission, name, principal,
host. The verb + creates an ACL, - deletes it, ? asks, and ! asks with
allow.everyone.if.no.acl.found. f counts what a filter matches; _ is its null.
"""

import os
import pathlib
import random
import subprocess

import pytest

from tests.harness import brokers
from tests.harness.programs import BUILD
from tests.harness.timing import IS_FULL

pytestmark = pytest.mark.slow

HERE = pathlib.Path(__file__).resolve().parent
PROGRAM = BUILD / "tests/unit/server/core/authorizer_oracle"


# Java compares single addresses as text, so these are written as it writes them.
CLIENTS = [
    "10.0.0.1",
    "10.0.0.130",
    "10.1.0.1",
    "192.168.0.1",
    "0:0:0:0:0:0:0:1",
    "2001:db8:0:0:0:0:0:7",
]
RANGES = [
    "10.0.0.0/8",
    "10.0.0.0/25",
    "10.0.0.128/25",
    "10.0.0.1/32",
    "10.0.0.77/24",
    "0.0.0.0/0",
    "2001:db8::/32",
    "2001:db8::4/126",
    "::/0",
]
USERS = ["User:ann", "User:an", "User:Ann", "User:root"]


def lines(rng, count):
    """Yields [count] new ACLs, and a question and a filter after each change."""

    def name():
        return "*" if rng.random() < 0.1 else "".join(rng.choices("aab*", k=rng.randint(1, 4)))

    def operation(first):
        return rng.choice([rng.randint(first, 15), rng.randint(first, 3), 8])

    acls, size = [], 0
    for made in range(count):
        size = rng.choice([2, 10, 40, 200]) if made % 500 == 0 else size
        while len(acls) > size:
            yield "-", *acls.pop(rng.randrange(len(acls)))
        acl = (
            rng.choice([2, 3, 5]),
            rng.choice([3, 4]),
            operation(2),
            rng.choice([2, 3, 3, 3]),
            name(),
            rng.choice([*USERS, "User:*", "User:*", "Team:ann"]),
            rng.choice(["*", rng.choice(CLIENTS), rng.choice(RANGES)]),
        )
        if acl not in acls:
            acls.append(acl)
            yield "+", *acl
        near = rng.choice(acls)
        requested = rng.choice([near[4], near[4] + "a", name()])
        requested = requested.lstrip("*") or "*"  # Kafka skips the wildcard for "*a": acls.md
        question = near[0], 3, operation(3), 3, requested, rng.choice(USERS), rng.choice(CLIENTS)
        yield rng.choice("?!"), *question
        wide = (1, rng.choice([1, 2]), 1, 1, rng.choice(["_", name()]), "_", "_")
        yield "f", *(rng.choice(pair) for pair in zip(near, wide))


def responses(command, text):
    return subprocess.run(
        command, input=text, text=True, stdout=subprocess.PIPE, check=True
    ).stdout.split()


def test_the_authorizers_agree():
    rng = random.Random(int(os.environ.get("ROSTER_SEED", "1")))
    brokers.install()
    every = [" ".join(map(str, line)) for line in lines(rng, 100_000 if IS_FULL else 1000)]
    text = "\n".join(every) + "\n"
    requested = [(at, line) for at, line in enumerate(every, 1) if line[0] not in "+-"]
    theirs = responses(
        [
            "java",
            "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
            "-cp",
            f"{brokers.JARS}/*",
            HERE / "Oracle.java",
        ],
        text,
    )
    rows = list(zip(requested, theirs, responses([PROGRAM], text), strict=True))
    different = [
        f"line {at}: {line}: Kafka says {kafka}, Roster {roster}"
        for (at, line), kafka, roster in rows
        if kafka != roster
    ]
    assert not different, "\n".join(different[:20])
