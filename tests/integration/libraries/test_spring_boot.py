"""The Java worker as a bean, in the executable jar of a Spring Boot application."""

import contextlib
import os
import shutil
import signal
import subprocess
import threading
import zipfile

import pytest
from roster.testing import Throwaway

from tests.harness.programs import ROOT, ROSTERD
from tests.integration.libraries.projects import Java
from tests.integration.libraries.test_libraries import TIMEOUT_S, child_of

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def jar(tmp_path_factory):
    library = shutil.copytree(ROOT / "rpc/clients/java", tmp_path_factory.mktemp("boot") / "java")
    Java.install_library(library)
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


def test_the_library_is_a_nested_jar(jar):
    with zipfile.ZipFile(jar) as archive:
        assert "BOOT-INF/lib/roster-client-0.1.0.jar" in archive.namelist()


def test_spring_starts_and_closes_the_worker(jar, node, tmp_path):
    for offset in (0, 1):
        with application(jar, node, tmp_path) as process:
            output = read_until(process, "alice starts at", "main returns")
            assert f"alice starts at {offset}" in output, "the last handover has saved the offset"
            process.terminate()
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
    settings = "--bots.hang=true", "--roster.session=4s"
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
    assert "as a file for the watchdog" in output
    assert "alice starts at" not in output
