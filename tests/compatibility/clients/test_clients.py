"""The tools that clients need are either installed, or the error names them."""

import unittest
from unittest import mock

from tests.compatibility.clients import clients
from tests.harness import toolchains


def client(*tools):
    return clients.Client("some", [], [], list(tools))


class Tools(unittest.TestCase):
    def install(self, wanted, missing, status=0):
        """Collects the packages that deploy/need was asked for."""
        with (
            mock.patch.object(clients, "_is_there", lambda tool: tool not in missing),
            mock.patch.object(clients, "_old_go", list),
            mock.patch("subprocess.run") as run,
        ):
            run.return_value.returncode = status
            clients.install_tools(wanted)
        return [call.args[0][1:] for call in run.call_args_list]

    def test_every_tool_comes_from_somewhere(self):
        for one in (*clients.EVERY, *clients.DEBIAN):
            self.assertEqual(
                set(one.tools) - set(clients.PACKAGES) - set(toolchains.RELEASES), set()
            )

    def test_packages_are_installed_together_and_once(self):
        wanted = [client("cc", "make"), client("cc", "go")]
        self.assertEqual(self.install(wanted, {"cc", "make"}), [["gcc", "libc6-dev", "make"]])
        self.assertEqual(self.install(wanted, set()), [])

    def test_a_toolchain_is_named(self):
        with self.assertRaisesRegex(clients.InstallError, r"^some needs cargo: install Rust 1\."):
            self.install([client("cargo", "cc")], {"cargo", "cc"})

    def test_packages_that_cannot_be_installed(self):
        with self.assertRaises(clients.InstallError):
            self.install([client("cc")], {"cc"}, status=1)
