"""Tests what the lab believes of a cluster, and that no process outlives the lab."""

import os
import pathlib
import signal
import subprocess
import sys
import time
import unittest

from jepsen.lab import cgroup, health, sandbox
from jepsen.testing import IN_SANDBOX
from tests.harness import timing

PROGRAM = """
import pathlib, subprocess, time
from jepsen.lab import sandbox
from jepsen.lab.cgroup import Cgroup
from tests.harness import timing
sandbox.enter()
sleeper = subprocess.Popen([*Cgroup(sandbox.name(), "n1").command_prefix(), "sleep", "987654"])
command = pathlib.Path(f"/proc/{sleeper.pid}/cmdline")
timing.wait_until(lambda: command.read_bytes().startswith(b"sleep"), 10, "sleep does not start")
print(sandbox.name(), flush=True)
time.sleep(60)
"""


class Health(unittest.TestCase):
    def core(self, n, unhealthy=(), cuts=()):
        cuts = {frozenset(cut) for cut in cuts}
        return health.core(
            range(1, n + 1),
            lambda i: i not in unhealthy,
            lambda a, b: frozenset((a, b)) not in cuts,
        )

    def test_cores(self):
        self.assertEqual(self.core(3), [1, 2, 3])
        self.assertEqual(self.core(3, unhealthy=[2]), [1, 3])
        self.assertEqual(self.core(3, unhealthy=[2, 3]), [])
        self.assertEqual(self.core(3, cuts=[(1, 2), (1, 3)]), [2, 3])
        self.assertEqual(self.core(3, unhealthy=[2], cuts=[(1, 3)]), [])
        self.assertEqual(self.core(5, unhealthy=[1, 2]), [3, 4, 5])

    def test_a_ring_has_none(self):
        ring = [(1, 3), (1, 4), (2, 4), (2, 5), (3, 5)]
        self.assertEqual(self.core(5, cuts=ring), [])

    def test_a_bridge_has_one_where_a_side_and_it_are_a_majority(self):
        self.assertEqual(self.core(3, cuts=[(1, 3)]), [1, 2])
        self.assertEqual(self.core(5, cuts=[(1, 4), (1, 5), (2, 4), (2, 5)]), [1, 2, 3])


class Cgroups(unittest.TestCase):
    """A process that would use a whole CPU."""

    pytestmark = IN_SANDBOX

    def setUp(self):
        self.group = cgroup.Cgroup(sandbox.name(), self._testMethodName)
        self.process = subprocess.Popen(
            [*self.group.command_prefix(), "sh", "-c", "echo; while :; do :; done"],
            stdout=subprocess.PIPE,
        )
        self.enterContext(self.process)
        self.addCleanup(self.process.kill)
        self.process.stdout.readline()

    def cpu_share(self):
        """The share of a CPU that it gets in the next second."""

        def used_s():
            fields = pathlib.Path(f"/proc/{self.process.pid}/stat").read_text().split()
            user_ticks, system_ticks = map(int, fields[13:15])
            return (user_ticks + system_ticks) / os.sysconf("SC_CLK_TCK")

        began_s = time.monotonic()
        before_s = used_s()
        time.sleep(1)
        return (used_s() - before_s) / (time.monotonic() - began_s)

    def assert_runs_after_heal(self, least_share):
        self.group.heal()
        timing.wait_until(lambda: self.cpu_share() > least_share, 30, "it does not run", factor=1)

    def test_a_throttled_process_gets_its_share_at_most(self):
        if not cgroup.can_throttle(sandbox.name()):
            self.skipTest("it needs the cpu controller")
        self.group.limit(0.01)
        self.assertLess(self.cpu_share(), 0.05)
        self.assert_runs_after_heal(0.05)

    def test_a_frozen_process_stands_still(self):
        if not cgroup.can_freeze(sandbox.name()):
            self.skipTest("it needs cgroup v2")
        self.group.freeze(True)
        self.assertEqual(self.cpu_share(), 0)
        self.assert_runs_after_heal(0)


class Sandboxes(unittest.TestCase):
    """Sandboxes inside this sandbox are like any other sandboxes."""

    pytestmark = IN_SANDBOX

    def start(self):
        variables = {key: value for key, value in os.environ.items() if key != sandbox.ENTERED}
        process = subprocess.Popen(
            [sys.executable, "-c", PROGRAM], stdout=subprocess.PIPE, text=True, env=variables
        )
        name = process.stdout.readline().strip()
        self.addCleanup(process.stdout.close)
        self.assertTrue(self.child_runs())
        return process, name

    @staticmethod
    def child_runs():
        """Whether the program's child runs anywhere."""
        for path in pathlib.Path("/proc").glob("[0-9]*/cmdline"):
            try:
                if path.read_bytes() == b"sleep\x00987654\x00":
                    return True
            except OSError:
                pass
        return False

    def assert_gone(self, name, has_leftovers=False):
        timing.wait_until(lambda: not self.child_runs(), 5, "the child outlives its sandbox")
        for path in (sandbox.SCRATCH / name, *cgroup.paths_of(name)):
            self.assertEqual(path.exists(), has_leftovers, path)

    def test_the_orderly_end(self):
        process, name = self.start()
        process.send_signal(signal.SIGTERM)
        process.wait(10 * timing.TIMEOUT_FACTOR)
        self.assert_gone(name)

    def test_a_controller_that_is_killed(self):
        process, name = self.start()
        process.kill()
        process.wait(10 * timing.TIMEOUT_FACTOR)
        self.assert_gone(name, has_leftovers=True)
        self.assertIn(name, sandbox.clean())
        self.assert_gone(name)

    def test_cleaning_leaves_sandboxes_in_use_alone(self):
        process, name = self.start()
        self.assertNotIn(name, sandbox.clean())
        self.assertTrue(self.child_runs())
        self.assertTrue((sandbox.SCRATCH / name).exists())
        process.send_signal(signal.SIGTERM)
        process.wait(10 * timing.TIMEOUT_FACTOR)
        self.assert_gone(name)
