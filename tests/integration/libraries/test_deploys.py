"""Deploys the web service of each library's README under load, with a real Redis.

The service counts each call in the key `hits:NAME`, and each second of its work in `ticks:NAME`.
A call reads its key and then writes it, which is only right while the shard has one owner.
"""

import collections
import contextlib
import http.client
import os
import signal
import socket
import subprocess
import threading
import urllib.request

import pytest
import roster
from roster.testing import Throwaway

from tests.harness import metrics, timing
from tests.harness.machine import free_ports
from tests.harness.programs import ROSTERD, need, rosterctl
from tests.harness.timing import wait_until
from tests.integration.libraries.overlaps import Overlaps, RedisProxy
from tests.integration.libraries.services import SERVICES

pytestmark = pytest.mark.slow

GROUP, TOPIC, NAMES = "crew", "users", ["alice", "bob", "carol", "dave"]
CALL_INTERVAL_S = 0.005
START_S = 20 * timing.TIMEOUT_FACTOR  # a JVM on a busy machine
ORDERLY_STATUSES = (
    0,
    -signal.SIGTERM,
    128 + signal.SIGTERM,
)  # Uvicorn and the JVM pass the signal on

Service = collections.namedtuple("Service", "name directory command")


class Caller(threading.Thread):
    """Calls one shard over a kept connection, and retries only as reference/libraries.md says."""

    def __init__(self, router, name):
        super().__init__()
        self.router, self.shard_name = router, name
        self.connection, self.address = None, None
        self.successes, self.errors = 0, []
        self.is_stopped = threading.Event()

    def run(self):
        while not self.is_stopped.wait(CALL_INTERVAL_S):
            try:
                self.router.call(f"{TOPIC}/{self.shard_name}", self.send, timeout=timing.RESPONSE_S)
                self.successes += 1
            except (OSError, http.client.HTTPException, roster.NotOwnerError) as error:
                self.errors.append(f"{self.address}: {error!r}")
                self.disconnect()
        self.disconnect()

    def disconnect(self):
        if self.connection:
            self.connection.close()

    def send(self, owner):
        if owner.address != self.address:
            self.disconnect()
            self.address = owner.address
            self.connection = http.client.HTTPConnection(owner.address, timeout=timing.RESPONSE_S)
        try:
            path = f"/hits/{self.shard_name}?owner_epoch={owner.owner_epoch}"
            self.connection.request("POST", path)
        except ConnectionRefusedError:
            self.disconnect()
            raise roster.NotOwnerError from None
        response = self.connection.getresponse()
        body = response.read()
        if response.status == 421:
            raise roster.NotOwnerError
        if response.status != 200:
            raise http.client.HTTPException(f"status {response.status}: {body}")


class Deployment(contextlib.ExitStack):
    """A node, a Redis, and the instances of a service."""

    def __init__(self, service):
        super().__init__()
        self.service = service
        self.node = self.enter_context(Throwaway(ROSTERD))
        self.node.client.create_shards(TOPIC, NAMES)
        [port] = free_ports(1)
        self.redis_port, self.overlaps = port, Overlaps()
        self.redis_url = f"redis://127.0.0.1:{port}"
        self.spawn(["redis-server", "--bind", "127.0.0.1", "--port", str(port), "--save", ""])
        wait_until(
            lambda: self.redis("PING") == "PONG", 20, "Redis does not respond", interval_s=0.05
        )

    def spawn(self, command, **variables):
        environment = {**os.environ, **variables}
        process = subprocess.Popen(command, cwd=self.service.directory, env=environment)
        self.enter_context(process)
        self.callback(process.kill)
        return process

    def start(self, port=None):
        port = port or free_ports(1)[0]
        proxy = self.enter_context(RedisProxy(self.redis_port, self.overlaps))
        variables = {"ROSTER": self.node.workers, "PORT": str(port), "REDIS_URL": proxy.url}
        return self.spawn(self.service.command, **variables)

    def redis(self, *words):
        command = ["redis-cli", "-u", self.redis_url, *words]
        return subprocess.run(command, capture_output=True, text=True, check=False).stdout.strip()

    def count(self, kind, name):
        return int(self.redis("GET", f"{kind}:{name}") or 0)

    def await_work(self):
        """Waits until each shard has made two more steps, and so has worked for a second."""
        goals = {name: self.count("ticks", name) + 2 for name in NAMES}
        for name, goal in goals.items():
            wait_until(
                lambda: self.count("ticks", name) >= goal,
                20,
                f"{name} is not worked on",
                interval_s=0.05,
            )

    def await_members(self, count):
        def members():
            table = rosterctl("-b", self.node.admin, "group", "members", GROUP).stdout
            return len(table.splitlines()[1:])

        wait_until(
            lambda: members() == count,
            20,
            f"the group does not have {count} members",
            interval_s=0.05,
        )

    def failures_of_work(self):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"http://{self.node.admin}/metrics") as response:
            return metrics.parse(response.read().decode())["roster_shard_failures_total"][()]

    @contextlib.contextmanager
    def load(self):
        with self.node.client.router(GROUP) as router:
            callers = [Caller(router, name) for name in NAMES]
            for caller in callers:
                caller.start()
            try:
                yield callers
            finally:
                for caller in callers:
                    caller.is_stopped.set()
                for caller in callers:
                    caller.join()


@pytest.fixture(scope="module", params=SERVICES)
def service(request, tmp_path_factory):
    need("redis-server")
    directory = tmp_path_factory.mktemp(request.param)
    return Service(request.param, directory, SERVICES[request.param](directory))


def test_a_rolling_deploy_has_no_failure_and_no_overlap(service):
    with Deployment(service) as deployment:
        first = deployment.start()
        deployment.await_work()
        with deployment.load() as callers:
            # The successor is there before the old instance is told to stop.
            second = deployment.start()
            deployment.await_members(2)
            first.terminate()
            assert first.wait(START_S) in ORDERLY_STATUSES

            # Without a successor, the draining instance still needs its port and its Redis.
            second.terminate()
            deployment.await_work()
            deployment.start()
            assert second.wait(START_S) in ORDERLY_STATUSES
            deployment.await_work()

        calls = sum(caller.successes for caller in callers)
        print(f"{service.name}: {calls} calls, {len(deployment.overlaps.found)} overlaps")
        assert deployment.overlaps.found == []
        assert deployment.overlaps.ended_calls == calls, "the proxies have seen every call"
        for caller in callers:
            assert caller.errors == []
            assert caller.successes == deployment.count("hits", caller.shard_name) > 0
        assert deployment.failures_of_work() == 0


def test_a_service_without_its_port_never_joins(service):
    if service.name == "fastapi":
        pytest.skip("Uvicorn runs the lifespan before it opens the port")
    with Deployment(service) as deployment, socket.create_server(("127.0.0.1", 0)) as taken:
        process = deployment.start(taken.getsockname()[1])
        assert process.wait(START_S) != 0
        assert GROUP not in rosterctl("-b", deployment.node.admin, "group", "list").stdout
