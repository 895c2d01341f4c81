"""The real clients: how each is installed and started. They all do the same, which README.md
describes.

tests/compatibility/clients/clients.py installs them below .cache/clients, each with its own
registry's client.
"""

import dataclasses
import pathlib

from tests.compatibility.clients import clients as installer

HERE = pathlib.Path(__file__).resolve().parent


CACHE = installer.CACHE


@dataclasses.dataclass
class Kind:
    """A client library with its program."""

    name: str
    command: list
    installation: object  # an installer.Client
    is_shared: bool = False  # all its consumers run in one process


def _go(name):
    """Both Go programs are built together."""
    build = ["go", "build", "-o", f"{CACHE}/jepsen-go/", "./franz-go", "./sarama"]
    installation = installer.Client(
        "jepsen-go", [], [], ["go"], [(HERE / "go", build)], source=str(HERE / "go")
    )
    return Kind(name, [f"{CACHE}/jepsen-go/{name}"], installation)


def _java():
    output = CACHE / "jepsen-java"
    goals = [
        "mvn",
        "--batch-mode",
        "--quiet",
        f"-Doutput={output}",
        "package",
        "dependency:copy-dependencies",
        f"-DoutputDirectory={output / 'lib'}",
    ]
    installation = installer.Client(
        "jepsen-java", [], [], ["java", "mvn"], [(HERE / "java", goals)], source=str(HERE / "java")
    )
    command = [*installer.JVM, "-cp", f"{output}/jepsen-client-java-1.jar:{output}/lib/*", "Driver"]
    return Kind("java", command, installation, is_shared=True)


def _librdkafka():
    installation = next(c for c in installer.CURRENT if c.name == "confluent-kafka")
    return Kind(
        "librdkafka",
        [f"{CACHE}/confluent-kafka/bin/python", f"{HERE}/librdkafka/worker.py"],
        installation,
    )


KINDS = {kind.name: kind for kind in (_librdkafka(), _go("franz-go"), _go("sarama"), _java())}


def prepare(names):
    """Installs from the network what is missing. Raises installer.InstallError."""
    installations = {KINDS[name].installation.name: KINDS[name].installation for name in names}
    installer.install_tools(list(installations.values()))
    for client in installations.values():
        installer.install(client)
