"""An operator's shell, in which the commands that Roster prints run as they are."""

import shlex
import subprocess
import tempfile

from tests.harness import brokers
from tests.harness.programs import ROSTERCTL
from tests.integration.gateway.testbed import WAIT_S, expect


def run(testbed, command, status=0):
    """Returns both outputs. A status of None accepts any."""
    admin = ",".join(f"127.0.0.1:{port}" for port in testbed.roster.admin_ports.values())
    programs = {f"kafka-{name}.sh": brokers.java(main) for name, main in brokers.TOOLS.items()}
    programs["rosterctl"] = [ROSTERCTL, "--bootstrap", admin]
    lines = [
        f'{name}() {{ {shlex.join(map(str, words))} "$@"; }}' for name, words in programs.items()
    ]
    lines += [f"KAFKA='--bootstrap-server {testbed.upstream}'", command]
    with tempfile.TemporaryDirectory() as directory:
        done = subprocess.run(
            ["bash", "-c", "\n".join(lines)],
            cwd=directory,
            text=True,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            timeout=WAIT_S,
            check=False,
        )
    expect(
        status in (None, done.returncode),
        f"{command} has ended with {done.returncode}: {done.stdout}",
    )
    return done.stdout


class Kcat:
    """A classic member of a group."""

    def __init__(self, testbed, name, group, topics, settings):
        self.testbed, self.name = testbed, name
        options = [f"-X{key}={value}" for key, value in settings.items()]
        command = ["kcat", "-u", "-b", testbed.bootstrap, *options, "-G", group, *topics]
        with open(testbed.directory / f"{name}.out", "w") as records:
            self.process = testbed.spawn(name, command, stdout=records)

    def values(self):
        return (self.testbed.directory / f"{self.name}.out").read_text().split()

    def await_value(self, value):
        self.testbed.until(lambda: value in self.values(), f"{self.name} reads {value}")

    def await_logged(self, text):
        log = self.testbed.directory / f"{self.name}.log"
        self.testbed.until(lambda: text in log.read_text(), f"{self.name} logs {text}")

    def stop(self):
        self.process.terminate()
        self.process.wait(WAIT_S)
