"""Fixtures for tests of requirements and standbys, in the group "g" and the named topic "t"."""

import subprocess
from typing import Any

from tests.harness import http_api, worker_api
from tests.harness.programs import rosterctl


class Standby(worker_api.Member):
    """A worker that prepares whatever it is asked to. Its standby's loads fail unless [loads]."""

    def __init__(self, cluster: Any, loads: bool = True, **about: Any) -> None:
        super().__init__(cluster, prepare_timeout_ms=60_000, **about)
        self.loads = loads
        self.copies: list[str] = []
        self.reports: dict[str, Any] = {}

    def body(self, **more: Any) -> Any:
        reports = dict(self.reports)
        if "standby_version" in reports:
            reports["standby_ready"] = dict.fromkeys(self.copies, self.loads)
        return super().body(**reports, **more)

    def take(self, response: Any) -> Any:
        if "standby" in response:
            self.reports["standby_version"] = response["standby"]["version"]
            self.copies = response["standby"].get("shards", self.copies)
        self.reports["ready"] = list(response.get("prepare", ()))
        return super().take(response)


class Case(worker_api.Case):
    def ctl(self, *args: object, status: int = 0) -> subprocess.CompletedProcess[str]:
        done = rosterctl("-b", f"127.0.0.1:{self.cluster.admin_ports[1]}", *args)
        self.assertEqual(done.returncode, status, done)
        return done

    def send(self, method: str, path: str, body: object = None) -> http_api.Response:
        response = http_api.send(self.cluster.admin_ports[1], method, path, body)
        self.assertLess(response.status, 300, response)
        return response

    def get(self, path: str) -> Any:
        return self.send("GET", path).json

    def worker(self, name: str, **about: Any) -> worker_api.Member:
        worker = worker_api.Member(self.cluster, name=name, topics=["t"], **about)
        worker.send_heartbeat()
        return worker

    def standby(self, name: str, **about: Any) -> Standby:
        worker = Standby(self.cluster, name=name, topics=["t"], **about)
        worker.send_heartbeat()
        return worker
