"""Real Kafka clients on real nodes; see README.md.

--clients and --scenarios narrow a test. The latter also leaves out the idle window.
"""

import concurrent.futures
import multiprocessing
import os

import pytest

from tests.compatibility.clients import clients, runner
from tests.mutation.build import PLACE, build

pytestmark = pytest.mark.slow


BLESS = os.environ.get("BLESS") == "1"
CLIENT = "franz-go"

# Number of the bug in tests/mutation/edits.txt -> (what is wrong, options of run, rules of which
# one must complain).
BUGS = {
    6: (
        "OffsetCommit does not check the generation",
        {"scenarios": ["churn"], "no_failover": True},
        {"zombie"},
    ),
    8: (
        "a new leader does not re-arm the sessions",
        {"scenarios": ["churn", "static"]},
        {"calm", "settled"},
    ),
    13: (
        "SyncGroup responds with another assignment than the member's of this generation",
        {"scenarios": ["churn"], "no_failover": True},
        {"settled", "exclusive"},
    ),
}


@pytest.fixture
def check(pytestconfig):
    def run(client=None, **fields):
        given = pytestconfig.option
        options = runner.Options(client or given.clients, scenarios=given.scenarios, **fields)
        if given.scenarios:
            options.idle = 0
        if violations := runner.run(options):
            pytest.fail("\n".join("%s: %s: %s" % row for row in violations), pytrace=False)

    return run


def test_smoke(check):
    check(["kafka-python-2.0"], debian=True, idle=0)


def test_common(check):
    check(is_usual=True)


def test_debian(check):
    check(debian=True, base_port=30600, directory=clients.CACHE / "debian-run")


def test_all(check):
    check(all=True, write=BLESS)


def test_secure(check):
    check(all=True, secure=True, idle=0, write=BLESS)


@pytest.mark.parametrize("bug", BUGS)
def test_mutation_is_detected(bug, monkeypatch):
    what, fields, rules = BUGS[bug]
    binary = build(bug, {"rosterd"}, PLACE / "clients") / "server/rosterd"
    directory = clients.CACHE / f"bug-{bug}"
    options = runner.Options([CLIENT], idle=0, binary=str(binary), directory=directory, **fields)
    # Timeouts are expected, so they are not extended. Only a new process reads this variable.
    monkeypatch.setenv("ROSTER_TIMES", "judge")
    with concurrent.futures.ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as child:
        violations = child.submit(runner.run, options).result()
    assert rules & {rule for _, rule, _ in violations}, f"not detected: {what}"
