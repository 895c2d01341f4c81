"""Applies the rules and the excuses to the record of one group.

deploy/python -m tests.compatibility.clients.controls.judge RECORD...
"""

import json
import sys

from tests.compatibility.clients.controls import liveness, safety
from tests.compatibility.clients.controls.excuses import EXCUSES
from tests.compatibility.clients.controls.history import History


def _excuse(history, violation):
    return next((excuse.__name__ for excuse in EXCUSES if excuse(history, violation)), None)


def is_settled(record):
    """Whether nothing inexcusable is amiss at the record's last "settled" event."""
    history = History(record)
    violations = liveness.violations(history, history.events["settled"][-1])
    return all(_excuse(history, violation) for violation in violations)


def judge(record):
    """Returns [(rule, text, the name of its excuse or None)], in order of time."""
    history = History(record)
    violations = [violation for rule in safety.RULES for violation in rule(history)]
    for event in history.events["settled"]:
        violations += liveness.violations(history, event)
    return [
        (one.rule, f"at {history.clock(one.time)}, {one.text}", _excuse(history, one))
        for one in sorted(violations, key=lambda one: one.time)
    ]


def main(paths):
    for path in paths:
        with open(path, encoding="utf-8") as lines:
            for rule, text, excuse in judge([json.loads(line) for line in lines]):
                print(f"{path}: {rule}: {text}" + (f" (excused: {excuse})" if excuse else ""))


if __name__ == "__main__":
    main(sys.argv[1:])
