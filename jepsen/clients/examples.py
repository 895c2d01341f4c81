"""Runs the workers of docs/getting-started/kafka.md in a lab, each in a group of its own.

As a program, this installs their libraries, for which a sandbox has no network, and then runs its
arguments in a sandbox.
"""

import dataclasses
import os
import re
import subprocess
import sys

from jepsen.lab.lab import CLIENT_PORT
from tests.compatibility.clients.readme import examples
from tests.harness import consumers
from tests.harness.programs import ROOT

TOPIC = "jobs"  # as in kafka.md
LANGUAGES = {language.name: language for language in examples.LANGUAGES if language.fence}
TIMEOUT_LINES = re.compile(r"^.*(?://|#) leaves a silent node.*\n", re.M)


@dataclasses.dataclass
class Kind:
    """A client library, and how its example is changed to get this kind of worker."""

    language: str
    changes: dict = dataclasses.field(default_factory=dict)  # of the example's text
    is_classic: bool = False


AS_CLASSIC = {'"consumer"': '"classic"'}
KINDS = {
    "librdkafka": Kind("python"),
    "librdkafka-classic": Kind("python", AS_CLASSIC, is_classic=True),
    "librdkafka-debian": Kind("c", is_classic=True),
    "java": Kind("java"),
    "java-classic": Kind("java", AS_CLASSIC, is_classic=True),
    "franz-go": Kind("go"),
    "platformatic": Kind("node"),
}


class Worker:
    """Starts the example, with the nodes [bootstrap] as its first addresses. Without
    [has_timeouts], the library's defaults apply."""

    def __init__(self, lab, name, place, bootstrap, has_timeouts):
        self.name = name
        self.kind = KINDS[name]
        self.place = place
        language = dataclasses.replace(LANGUAGES[self.kind.language], name=f"lab-{name}")
        self.group = language.group
        self.log = language.place / "worker.log"
        examples.build(language, self._source(lab, bootstrap, has_timeouts))
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(
                lab.client_command(place, language.command),
                cwd=language.place,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                stderr=log,
            )

    def _source(self, lab, bootstrap, has_timeouts):
        """The example's source code, with the addresses of this lab."""
        page = (ROOT / "docs/getting-started/kafka.md").read_text()
        text = examples.fenced(page, LANGUAGES[self.kind.language].fence, examples.GROUP)
        if not has_timeouts:
            text = TIMEOUT_LINES.sub("", text)
        addresses = [f"{lab.names[i]}:{CLIENT_PORT}" for i in bootstrap]

        def address(match):
            """The example has either one address, or one for each of three numbered nodes."""
            node_number = match[1]
            if node_number is None:
                return ",".join(addresses)
            return addresses[(int(node_number) - 1) % len(addresses)]

        changes = {r"(?:roster-(\d)|localhost):9092": address, **self.kind.changes}
        return examples.replaced(text, changes)

    def progress(self, client):
        """The sum of its group's offsets, or None if the node does not coordinate."""
        error, offsets = client.fetch(self.group)
        return None if error else sum(offsets.values())

    def membership(self, client):
        """Something that changes when its group rebalances, or a member is removed or joins."""
        if self.kind.is_classic:
            _, state, _, members = client.describe_group(self.group)
            return state, [member["member_id"] for member in members]
        (group,) = client.describe(self.group)
        epochs = [(member["member_id"], member["epoch"]) for member in group["members"]]
        return group["state"], epochs

    def stop(self):
        self.process.kill()
        self.process.wait()


def connect(lab, node):
    """A connection for Worker's methods, to which no rule of the network applies."""
    return consumers.Client(lab.names[node], CLIENT_PORT, 10.0)


if __name__ == "__main__":
    examples.install(list(LANGUAGES.values()))
    os.execv(sys.executable, [sys.executable, "-m", "jepsen.lab.sandbox", *sys.argv[1:]])
