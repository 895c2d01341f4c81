"""Hooks and fixtures for all Python tests. .pytest.ini has the markers."""

import os
import shutil
import subprocess
import sys

import pytest

from tests.harness import programs

IN_NAMESPACE = "ROSTER_TEST_NAMESPACE"
FAILED = pytest.StashKey[bool]()


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config, items):
    """Replaces the selected tests of a module that have the marker `namespace` with one test, which
    runs them in a child process. This process could not leave the namespaces again."""
    if IN_NAMESPACE in os.environ or config.option.collectonly:
        return
    modules = {}
    for item in list(items):
        if item.get_closest_marker("namespace") and item.name != "namespace":
            modules.setdefault(item.getparent(pytest.Module), []).append(item)
            items.remove(item)
    items += [child_session(module, tests) for module, tests in modules.items()]


def child_session(module, tests):
    def run():
        enter = tests[0].get_closest_marker("namespace").args
        options = ["-v", "-m", "", f"--capture={module.config.option.capture}"]
        status = subprocess.call(
            [*enter, sys.executable, "-m", "pytest", *options, *(test.nodeid for test in tests)],
            cwd=programs.ROOT,
            env={**os.environ, IN_NAMESPACE: "1"},
        )
        if status != 0:
            pytest.fail(f"the child pytest exited with status {status}", pytrace=False)

    return pytest.Function.from_parent(module, name="namespace", callobj=run)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    """Records a failure for the fixtures. Ends the session if a program is not built."""
    report = (yield).get_result()
    if not report.failed:
        return
    item.stash[FAILED] = True
    error = call.excinfo and call.excinfo.value
    if isinstance(error, FileNotFoundError) and programs.is_target(error.filename):
        report.longrepr = item.session.shouldstop = (
            f"{error.filename} is not built. Run `cmake --preset dev && cmake --build --preset "
            "dev`, or set ROSTER_BUILD to another build directory."
        )


@pytest.fixture(autouse=True)
def cluster_cleanup(request):
    """Stops the clusters of a test case, even if its setUp() or tearDown() failed. After a failure,
    prints the nodes' logs and keeps their directories."""
    case = request.instance
    yield
    for cluster in getattr(case, "clusters", ()):
        cluster.stop()
        if request.node.stash.get(FAILED, False):
            print(f"{cluster.directory}\n{cluster.tails()}")
        elif os.environ.get("ROSTER_KEEP") != "1":
            shutil.rmtree(cluster.directory, ignore_errors=True)
