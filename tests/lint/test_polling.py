"""Tests wait with timing.wait_until(), and have no polling loops of their own.

A loop that only runs for a given time is allowed. One that fails at a deadline is not.
"""

import ast
import pathlib

import pytest

TESTS = pathlib.Path(__file__).resolve().parents[1]


def compares_clock(condition):
    """Whether a part of the condition is like `time.monotonic() < deadline`."""
    comparisons = [node for node in ast.walk(condition) if isinstance(node, ast.Compare)]
    return any(ast.unparse(comparison.left) == "time.monotonic()" for comparison in comparisons)


def fails_at_deadline(statement):
    if isinstance(statement, ast.Assert):
        return compares_clock(statement.test)
    if isinstance(statement, ast.If) and compares_clock(statement.test):
        action = ast.unparse(statement.body[-1])
        return action.startswith(("raise", "self.fail(", "pytest.fail("))
    return False


def find_polling_loops(source):
    """Returns their line numbers."""
    loops = [node for node in ast.walk(ast.parse(source)) if isinstance(node, ast.While)]
    return [loop.lineno for loop in loops if any(map(fails_at_deadline, ast.walk(loop)))]


def test_no_test_has_its_own_polling_loop():
    offences = []
    for path in TESTS.rglob("*.py"):
        offences += [f"{path}:{line}" for line in find_polling_loops(path.read_text())]
    assert not offences, "use wait_until() of tests/harness/timing.py"


@pytest.mark.parametrize(
    "statement, is_polling",
    [
        ("assert time.monotonic() < deadline", True),
        ("if has_died() or time.monotonic() > deadline: raise TimeoutError", True),
        ("if time.monotonic() > deadline: self.fail()", True),
        ("if time.monotonic() > end: break", False),
        ("assert commit() == 0", False),
    ],
)
def test_which_loops_are_found(statement, is_polling):
    assert bool(find_polling_loops(f"while not is_done():\n    {statement}")) == is_polling
