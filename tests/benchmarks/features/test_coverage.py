"""Each command of rosterctl and each HTTP route is a case, or is listed here with a reason."""

import re

from tests.benchmarks.features.cases import STATES
from tests.harness import openapi
from tests.harness.programs import ROOT

NAMES = [case.step.name for state in STATES for case in state.cases]
PORTS = {"admin": "(?:admin|web)", "workers": "workers"}
EXCUSES = {
    "It contacts no node": [
        "rosterctl cluster init",
        "rosterctl completion",
        "rosterctl entrypoint",
        "rosterctl help",
        "rosterctl version",
    ],
    "Its response has a fixed size": [
        "admin GET /",
        "admin GET /web/{file}",
        "admin GET /logout",
        "admin GET /livez",
        "admin GET /startedz",
        "admin GET /readyz",
        "admin GET /openapi.json",
        "admin GET /node/log",
        "admin GET /v1/groups/{group}/settings",
        "workers GET /leaderz",
        "workers GET /readyz",
        "workers GET /openapi.json",
    ],
    "It grows only with the nodes or brokers. A learner has copied the state before it votes": [
        "rosterctl cluster add",
        "rosterctl cluster remove",
        "rosterctl cluster replace",
        "rosterctl upgrade status",
        "rosterctl upgrade finish",
        "rosterctl gateway check",
        "admin POST /v1/cluster/nodes",
        "admin PUT /v1/cluster/feature-level",
        "admin GET /node/gateway/check",
    ],
    "It reads or writes one value, user or quota": [
        "rosterctl cluster owner-epoch",
        "rosterctl user add",
        "rosterctl user passwd",
        "rosterctl quota set",
        "rosterctl quota unset",
        "admin GET /v1/cluster/owner-epoch",
        "admin PUT /v1/cluster/owner-epoch",
        "admin POST /v1/users",
        "admin GET /v1/users/{user}",
        "admin PUT /v1/users/{user}/password",
        "admin PATCH /v1/quotas",
    ],
    "It concerns one seek, which has at most 500 offsets": [
        "admin GET /v1/groups/{group}/seek",
        "admin DELETE /v1/groups/{group}/seek",
    ],
    "It is a request of `backup create`, `backup restore` or `gateway move`, which are cases": [
        "admin GET /v1/backup",
        "admin PUT /node/backup",
        "admin POST /v1/gateway/groups/{group}/move",
    ],
    "It does the work of a case: a backup and a restore, a leave, or the deletion of topics": [
        "rosterctl cluster recover",
        "admin GET /node/backup",
        "workers POST /v1/expire/{member}",
        "rosterctl gateway forget",
        "admin DELETE /v1/gateway/clusters/{cluster}",
    ],
    "It needs several nodes. tests.benchmarks.workers times a new leader with many members": [
        "rosterctl cluster transfer",
        "admin POST /v1/cluster/leader",
    ],
}


def features():
    """Yields each one's name, and a pattern for the names of its cases."""
    table = (ROOT / "server/ctl/commands.def").read_text()
    for words in re.findall(r'^COMMAND\("([^"]+)"', table, re.MULTILINE):
        yield f"rosterctl {words}", f"rosterctl {words}($|[ ,])"
    for port, interfaces in PORTS.items():
        for method, path in openapi.routes(f"server/{port}/routes.def"):
            pattern = re.sub(r"\{\w+\}", "[^/?]+", path)
            yield f"{port} {method} {path}", f"{interfaces} {method} {pattern}($|[?,])"


def test_each_feature_has_either_a_case_or_a_reason():
    without_case = [
        feature
        for feature, pattern in features()
        if not any(re.match(pattern, name) for name in NAMES)
    ]
    assert sorted(without_case) == sorted(name for names in EXCUSES.values() for name in names)
