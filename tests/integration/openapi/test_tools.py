"""Tools that users point at the OpenAPI documents work with them, and with running nodes.

openapi-python-client generates a client for each port. Schemathesis generates valid and invalid
requests, and compares the responses with the document.
"""

import functools
import os
import pathlib
import subprocess
import tempfile

import pytest

from tests.harness import groups, pins, worker_api
from tests.harness.programs import ROOT

pytestmark = pytest.mark.slow

VENV = ROOT / ".cache/openapi-tools"
DOCUMENTS = {"admin": ROOT / "docs/openapi.json", "workers": ROOT / "docs/workers.openapi.json"}
EXAMPLES = 200 if os.environ.get("ROSTER_FULL") else 15
# Schemathesis' checks of which requests are accepted do not fit. A request can match its schema and
# still be invalid, and Roster takes null for an absent field and no body for an empty object.
CHECKS = [
    "status_code_conformance",  # no document has a 500
    "content_type_conformance",
    "response_headers_conformance",
    "response_schema_conformance",
]


@functools.cache
def install():
    pins.install_python("openapi", VENV)


class Case(worker_api.Case):
    def setUp(self):
        super().setUp()
        install()
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def run_tool(self, program, *arguments):
        # The generator formats its output with the ruff that it finds on the PATH.
        environment = {
            **os.environ,
            "PATH": f"{VENV}/bin:{os.environ['PATH']}",
            "PYTHONPATH": str(self.folder),
        }
        command = [VENV / "bin" / program, *map(str, arguments)]
        done = subprocess.run(command, cwd=self.folder, env=environment, check=False)
        self.assertEqual(done.returncode, 0, f"{program} has failed; see its output")

    def url(self, port_name, node):
        ports = {"admin": self.cluster.admin_ports, "workers": self.cluster.workers_ports}
        return f"http://127.0.0.1:{ports[port_name][node]}"


class GeneratedClient(Case):
    def test_it_is_complete_and_works(self):
        for name, document in DOCUMENTS.items():
            options = ["--meta=none", "--fail-on-warning", f"--output-path={name}"]
            self.run_tool("openapi-python-client", "generate", f"--path={document}", *options)
        self.begin()
        script = pathlib.Path(__file__).with_name("use_clients.py")
        self.run_tool("python", script, self.url("admin", 1), self.url("workers", 1))


class Schemathesis(Case):
    def fuzz(self, port_name, parameters, *options):
        """Sends the requests to a follower, which forwards most of them."""
        leader = self.cluster.wait_leader()
        follower = next(node for node in self.cluster.ids if node != leader)
        # Without this, a long poll would take half a minute.
        lines = [f'"{name}" = "{value}"' for name, value in {"wait_ms": 0, **parameters}.items()]
        (self.folder / "schemathesis.toml").write_text("\n".join(["[parameters]", *lines]))
        self.run_tool(
            "schemathesis",
            "run",
            DOCUMENTS[port_name],
            f"--url={self.url(port_name, follower)}",
            f"--checks={','.join(CHECKS)}",
            "--phases=coverage,fuzzing",
            f"--max-examples={EXAMPLES}",
            "--seed=1",
            "--no-shrink",
            "--continue-on-failure",
            "--suppress-health-check=all",
            "--request-timeout=120",
            "--no-color",
            *options,
        )

    def begin_with_groups(self, settings=None):
        self.begin(3, settings)
        self.settle([worker_api.Member(self.cluster, "workers")], [4])
        with groups.connect(self.cluster, self.cluster.wait_leader()) as client:
            client.join("classic", instance="i", session_ms=600_000, protocols=[("other", b"")])

    def test_the_admin_port(self):
        self.begin_with_groups()
        # A random name rarely gets past the check that its group exists.
        for group in "workers", "classic":
            names = {"path.group": group, "path.topic": "jobs"}
            self.fuzz("admin", names, "--include-path-regex=^/v1/groups/")
        # Removing the follower would leave nobody to respond.
        self.fuzz("admin", {}, "--exclude-path=/v1/cluster/nodes")

    def test_a_cluster_at_its_limits(self):
        limits = {"groups": 2, "topics": 1, "partitions": 4, "percent.per.ip": 100}
        self.begin_with_groups({f"coordinator.max.{name}": n for name, n in limits.items()})
        for port_name in DOCUMENTS:
            options = "--include-path-regex=^/v1/(groups|topics)", "--exclude-method=DELETE"
            self.fuzz(port_name, {"path.group": "new", "path.topic": "jobs"}, *options)

    def test_the_workers_port(self):
        self.begin_with_groups()
        self.fuzz("workers", {"path.group": "classic", "path.topic": "jobs"})
        self.fuzz("workers", {})
