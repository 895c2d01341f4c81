"""The starter for Spring Boot, in the executable jars of two applications.

One has no web server, and shows the watchdog. The other is the README's service, which
test_deploys.py also deploys under load.
"""

import contextlib
import http.client
import json
import os
import re
import shutil
import signal
import subprocess
import threading
import zipfile

import pytest
import roster
from roster.testing import Throwaway

from tests.harness import metrics
from tests.harness.machine import free_ports
from tests.harness.programs import ROOT, ROSTERD, need
from tests.harness.timing import wait_until
from tests.integration.libraries import services
from tests.integration.libraries.projects import Java
from tests.integration.libraries.test_deploys import NAMES, Deployment, Service
from tests.integration.libraries.test_libraries import TIMEOUT_S, child_of

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def library(tmp_path_factory):
    """A copy of the library, which is installed with its starter."""
    library = shutil.copytree(ROOT / "rpc/clients/java", tmp_path_factory.mktemp("boot") / "java")
    Java.maven("install -DskipTests", library)
    Java.maven("install -DskipTests", library / "spring-boot-starter")
    return library


@pytest.fixture(scope="module")
def jar(library):
    project = library / "src/it/spring-boot"
    Java.maven(f"-f {project} package")
    return project / "target/bots.jar"


@pytest.fixture
def node():
    with Throwaway(ROSTERD) as node:
        yield node


@contextlib.contextmanager
def application(jar, node, temp_dir, *settings):
    """Yields the process. Its output includes that of its watchdog."""
    jvm = [*Java.jvm.split(), f"-Djava.io.tmpdir={temp_dir}"]
    command = [*jvm, "-jar", jar, f"--roster.nodes={node.workers}", *settings]
    with subprocess.Popen(
        command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
    ) as process:
        timer = threading.Timer(TIMEOUT_S, process.kill)
        timer.start()
        try:
            yield process
        finally:
            timer.cancel()
            process.kill()


def read_until(process, *phrases):
    """Returns the output up to where it has had all the phrases, in any order."""
    output = ""
    while not all(phrase in output for phrase in phrases):
        line = process.stdout.readline()
        assert line, f"the output lacks one of {phrases}:\n{output}"
        output += line
    return output


def owners(node):
    return next(node.client.watch("crew"))


def test_lint(library):
    Java.maven("compile javadoc:jar pmd:check", library / "spring-boot-starter")


def test_unit(library, monkeypatch):
    monkeypatch.setenv("ROSTERD", ROSTERD)
    Java.maven("test", library / "spring-boot-starter")


def test_each_property_is_described_for_ides(library):
    [starter] = library.glob("spring-boot-starter/target/roster-spring-boot-starter-*[0-9].jar")
    with zipfile.ZipFile(starter) as archive:
        metadata = json.loads(archive.read("META-INF/spring-configuration-metadata.json"))
    descriptions = {entry["name"]: entry.get("description") for entry in metadata["properties"]}
    assert {"roster.nodes", "roster.worker.drain-timeout"} <= descriptions.keys()
    assert all(descriptions.values())


def test_the_library_is_a_nested_jar(jar):
    with zipfile.ZipFile(jar) as archive:
        assert any(name.startswith("BOOT-INF/lib/roster-client-") for name in archive.namelist())


def test_spring_starts_and_closes_the_worker(jar, node, tmp_path):
    for offset in (0, 1):
        with application(jar, node, tmp_path) as process:
            output = read_until(process, "alice starts at", "main returns")
            assert f"alice starts at {offset}" in output, "the last handover has saved the offset"
            process.terminate()
            # Spring's log, unlike the JDK's, begins the line with the level and the logger.
            output = read_until(
                process, "IllegalStateException: the last batch fails", "crew: left"
            )
            assert re.search("WARN .* roster +: group crew: the work on bots/alice failed", output)
            assert process.wait() == 128 + signal.SIGTERM
            assert not owners(node), "the worker has left"


def test_the_watchdog_frees_the_shards_after_a_crash(jar, node, tmp_path):
    with application(jar, node, tmp_path) as process:
        read_until(process, "alice starts at")
        assert owners(node)
        process.kill()
        output = process.stdout.read()  # ends when the watchdog exits
        assert not owners(node), output
    assert not list(tmp_path.iterdir()), "no copy of a jar is left behind"


def test_the_watchdog_kills_work_that_outlasts_the_lease(jar, tmp_path):
    settings = "--bots.hang=true", "--roster.worker.session-timeout=4s"
    with contextlib.ExitStack() as server:
        node = server.enter_context(Throwaway(ROSTERD))
        with application(jar, node, tmp_path, *settings) as process:
            read_until(process, "alice starts at")
            server.close()
            read_until(process, "killed the worker, whose lease expired during work on bots/alice")
            assert process.wait() == -signal.SIGKILL


def test_the_application_ends_without_its_watchdog(jar, node, tmp_path):
    with application(jar, node, tmp_path) as process:
        read_until(process, "alice starts at")
        os.kill(child_of(process.pid), signal.SIGKILL)
        assert process.wait() == 1


def test_no_work_starts_if_the_watchdog_cannot(jar, node, tmp_path):
    with application(jar, node, tmp_path / "missing") as process:
        output = process.stdout.read()
        assert process.wait() == 3, "the application's onFailure can end it"
    assert "as a file for the watchdog" in output
    assert "alice starts at" not in output


# ---- The README's service ----


@pytest.fixture(scope="module")
def service(tmp_path_factory):
    need("redis-server")
    directory = tmp_path_factory.mktemp("service")
    return Service("spring_boot", directory, services.spring_boot(directory))


def with_settings(service, *settings):
    return service._replace(command=[*service.command, *settings])


def actuator(port, path):
    """Returns the status and the body of a response."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, TIMEOUT_S)) as connection:
        connection.request("GET", f"/actuator/{path}")
        response = connection.getresponse()
        return response.status, response.read().decode()


def probes(port):
    """Returns the statuses of the readiness, the liveness and the health indicator."""
    return [actuator(port, f"health/{name}")[0] for name in ("readiness", "liveness", "roster")]


def worker_metrics(text):
    lines = [line + "\n" for line in text.splitlines() if "roster_work_" in line]
    series = metrics.parse("".join(lines))
    return {name: values[(("group", "crew"),)] for name, values in series.items()}


def test_an_outage_shows_in_the_metrics_and_fails_no_probe(service):
    settings = (
        "--management.endpoint.health.show-details=always",
        "--roster.affects-readiness=true",
        "--roster.worker.session-timeout=8s",
    )
    with Deployment(with_settings(service, *settings)) as deployment:
        [port] = free_ports(1)

        def scrape():
            return worker_metrics(actuator(port, "prometheus")[1])

        deployment.start(port)
        deployment.await_work()
        wait_until(lambda: probes(port) == [200, 200, 200], 20, "a probe fails")
        wait_until(lambda: scrape()["roster_work_shards"] == len(NAMES), 20, "it lacks shards")
        assert len(scrape()) == 10
        assert scrape()["roster_work_starts_total"] >= len(NAMES)

        deployment.node.close()
        wait_until(lambda: scrape()["roster_work_lease_valid"] == 0, 20, "the lease stays valid")
        assert probes(port) == [200, 200, 200]
        [worker] = json.loads(actuator(port, "health/roster")[1])["details"]["workers"]
        assert worker["group"] == "crew"


def test_a_worker_that_ends_with_an_error_fails_all_probes(service):
    settings = (
        "--management.endpoint.health.show-components=always",
        "--roster.affects-readiness=true",
        "--roster.worker.name=twin",
    )
    with Deployment(with_settings(service, *settings)) as deployment:
        [port] = free_ports(1)
        deployment.start(port)
        deployment.await_work()
        wait_until(lambda: probes(port) == [200, 200, 200], 20, "a probe fails")

        with roster.Worker(
            deployment.node.client, "crew", ["users"], lambda shard: None, name="twin"
        ):
            wait_until(lambda: probes(port) == [503, 503, 503], 20, "a probe succeeds")


def test_neither_a_phase_timeout_nor_a_second_signal_ends_the_drain(service):
    settings = (
        "--spring.lifecycle.timeout-per-shutdown-phase=1ms",
        "--roster.worker.drain-timeout=1h",
    )
    with Deployment(with_settings(service, *settings)) as deployment:
        [port] = free_ports(1)
        process = deployment.start(port)
        deployment.await_work()
        wait_until(lambda: actuator(port, "health/readiness")[0] == 200, 20, "it is not ready")

        process.terminate()
        wait_until(
            lambda: actuator(port, "health/readiness")[0] == 503, 20, "it does not shut down"
        )
        process.terminate()
        deployment.await_work()
        assert actuator(port, "health/liveness")[0] == 200
        assert deployment.failures_of_work() == 0


METERS_PROGRAM = """
import io.micrometer.core.instrument.*;
import io.micrometer.prometheusmetrics.*;
import roster.*;

class Meters {
  public static void main(String[] args) throws InterruptedException {
    var client = Client.create(args[0]);
    var worker = Worker.builder(client, "crew").topics("bots").work(s -> {}).build();
    var registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
    SNIPPET
    System.gc(); // Micrometer refers to the metrics only weakly.
    worker.start();
    while (!worker.status().ready()) {
      Thread.sleep(10);
    }
    worker.close();
    System.out.print(registry.scrape() + "----" + new HealthHandler(worker).metricsText());
  }
}
"""


def test_the_readmes_snippet_gives_micrometer_what_the_handler_serves(service, node, tmp_path):
    page = (ROOT / "rpc/clients/java/README.md").read_text()
    [snippet] = re.findall(r"```java\n(for \(var metric.*?)```", page, re.S)
    (tmp_path / "Meters.java").write_text(METERS_PROGRAM.replace("SNIPPET", snippet))
    with zipfile.ZipFile(service.directory / "target/hits-1.jar") as archive:
        archive.extractall(tmp_path)
    node.client.create_shards("bots", ["alice"])

    command = [*Java.jvm.split(), "-cp", "BOOT-INF/lib/*", "Meters.java", node.workers]
    output = subprocess.check_output(command, cwd=tmp_path, text=True, timeout=TIMEOUT_S)

    from_micrometer, from_handler = output.split("----")
    assert worker_metrics(from_micrometer) == worker_metrics(from_handler)
    assert worker_metrics(from_micrometer)["roster_work_heartbeats_total"] > 0
