"""The clients: what each needs, how it is installed and started, and what it can do.

Everything that is installed or built lies below .cache/clients. A client is installed again only
if its files have changed. Each registry is used through its own ordinary client.
"""

import dataclasses
import fcntl
import hashlib
import pathlib
import re
import shutil
import subprocess
import sys

from tests.harness import pins, toolchains

HERE = pathlib.Path(__file__).resolve().parent
CACHE = HERE.parents[2] / ".cache" / "clients"
WITH_PACKAGES = ["env", f"PYTHONPATH={HERE.parents[2]}"]  # Python clients import program.py
DEBIAN_PYTHON = "/usr/bin/python3"  # only it finds the clients that Debian packages
NEED = HERE.parents[2] / "deploy/need"

# Maps a tool, or a file of it, to the packages that bring it to Debian 12. The other tools are
# toolchains.
PACKAGES = {
    "cc": ["gcc", "libc6-dev"],
    "g++": ["g++"],
    "make": ["make"],
    "pkg-config": ["pkgconf"],
    "kcat": ["kcat"],
    "/usr/include/librdkafka/rdkafka.h": ["librdkafka-dev"],
    "/usr/include/openssl/ssl.h": ["libssl-dev"],
    "/usr/include/zlib.h": ["zlib1g-dev"],
    "/usr/lib/python3/dist-packages/confluent_kafka": ["python3-confluent-kafka"],
    "/usr/lib/python3/dist-packages/kafka": ["python3-kafka"],
}
# A small Java VM, because many of them share the machine for a few minutes.
JVM = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx128m"]


class InstallError(Exception):
    pass


@dataclasses.dataclass
class Client:
    name: str
    command: list
    can: list
    tools: list = dataclasses.field(default_factory=list)
    steps: list = dataclasses.field(default_factory=list)  # (folder, command) pairs that install it
    environment: dict = dataclasses.field(default_factory=dict)
    source: str = ""  # its folder, if this does not have its package's name
    package: str = ""  # what is installed, if this does not have the client's name
    protocol: str = "classic"  # the group protocol that it speaks
    reassigns: bool = False  # as a static leader that has restarted, it may ask for a rebalance
    both: tuple = ()  # stands for two clients that share a group, with old and new members
    notes: list = dataclasses.field(default_factory=list)  # for the table in reference/clients.md

    def folder(self):
        return HERE / (self.source or self.package or self.name)

    def place(self):
        return CACHE / (self.package or self.name)


def _pip(name):
    venv = CACHE / name
    return [
        (HERE, ["rm", "-rf", str(venv)]),
        (HERE / name, [str(pins.MAKE_VENV), str(venv), "requirements.txt"]),
    ]


def _npm(name, *settings):
    """Runs at low priority, because some compile all of librdkafka on all CPUs."""
    return [
        (HERE / name, ["cp", "package.json", "package-lock.json", f"{CACHE}/{name}"]),
        (CACHE / name, ["env", *settings, "nice", "npm", "ci", "--loglevel=error"]),
    ]


def _go(name):
    return [(HERE / name, ["go", "build", "-o", f"{CACHE}/{name}/client", "."])]


def _maven(name, *goals):
    output = CACHE / name
    return (
        HERE / name,
        [
            "mvn",
            "--batch-mode",
            "--quiet",
            f"-Doutput={output}",
            *goals,
            "dependency:copy-dependencies",
            f"-DoutputDirectory={output / 'lib'}",
        ],
    )


def _python(name, source):
    return [*WITH_PACKAGES, f"{CACHE}/{name}/bin/python", f"{HERE}/{source}/client.py"]


def _java(name):
    return Client(
        name,
        [*JVM, "-cp", f"{CACHE}/{name}/client-{name}-1.jar:{CACHE}/{name}/lib/*", "Client"],
        ALL,
        ["javac", "mvn"],
        [_maven(name, "package")],
    )


def _node_rdkafka(name, package, *settings):
    return Client(
        name,
        ["node", f"{HERE}/node-rdkafka/client.js"],
        ALL,
        [
            "node",
            "npm",
            "make",
            "g++",
            "/usr/include/openssl/ssl.h",
            "/usr/include/zlib.h",
        ],
        _npm(name, *settings),
        {"NODE_PATH": f"{CACHE}/{name}/node_modules", "LIBRARY": package},
    )


# What a client can do: "commit" on command; subscribe by "pattern", and notice topics that match
# later ("pattern-late"); be a "static" member, and stay one when it is closed ("static-closed");
# follow the coordinator in a "failover" without leaving its group; "return" by itself after it was
# removed. Two clients also follow a split among ten shards ("shards").
ALL = ["commit", "pattern", "pattern-late", "static", "static-closed", "failover", "return"]

CONFLUENT = Client(
    "confluent-kafka",
    _python("confluent-kafka", "confluent-kafka"),
    ALL,
    steps=_pip("confluent-kafka"),
)
KAFKAJS = Client(
    "kafkajs",
    ["node", f"{HERE}/kafkajs/client.js"],
    ["commit", "pattern", "return"],
    ["node", "npm"],
    _npm("kafkajs"),
    {"NODE_PATH": f"{CACHE}/kafkajs/node_modules"},
    notes=[
        "looks for topics that match a pattern only once, when it subscribes",
        "has no static members",
    ],
)
JAVA = _java("java")
FRANZ_GO = Client(
    "franz-go",
    [f"{CACHE}/franz-go/client"],
    ALL,
    ["go"],
    _go("franz-go"),
    reassigns=True,
)

CURRENT = [
    CONFLUENT,
    Client(
        "kafka-python",
        _python("kafka-python", "kafka-python"),
        ALL,
        steps=_pip("kafka-python"),
    ),
    KAFKAJS,
    JAVA,
    FRANZ_GO,
]


def _librdkafka():
    """librdkafka has no registry of its own; Confluent's wheel brings the current release.
    librdkafka.so.1 is the name by which kcat looks for it."""
    return [
        *_pip("librdkafka"),
        (HERE, ["sh", "-c", f"ln -sf {LIBRDKAFKA}/librdkafka-*.so.1 {LIBRDKAFKA}/librdkafka.so.1"]),
        (
            HERE / "librdkafka",
            [
                "cmake",
                "-S",
                ".",
                "-B",
                f"{CACHE}/librdkafka/build",
                f"-DLIBRDKAFKA={LIBRDKAFKA}/librdkafka.so.1",
            ],
        ),
        (HERE, ["cmake", "--build", f"{CACHE}/librdkafka/build"]),
    ]


LIBRDKAFKA = (
    CACHE / f"librdkafka/lib/python{pins.PYTHON_VERSION}/site-packages/confluent_kafka.libs"
)
LIBRDKAFKA_TOOLS = ["cc", "cmake", "make", "/usr/include/librdkafka/rdkafka.h"]

MORE = [
    Client(
        "librdkafka",
        [f"{CACHE}/librdkafka/build/client"],
        ALL,
        LIBRDKAFKA_TOOLS,
        _librdkafka(),
        notes=["taken from confluent-kafka's wheel, since no registry has it alone"],
    ),
    Client(
        "kcat",
        [*WITH_PACKAGES, sys.executable, f"{HERE}/kcat/client.py"],
        ["pattern", "pattern-late", "static", "static-closed", "failover", "return"],
        [*LIBRDKAFKA_TOOLS, "kcat"],
        _librdkafka(),
        {"LD_LIBRARY_PATH": str(LIBRDKAFKA)},
        source="kcat",
        package="librdkafka",
        notes=[
            "commits only what it has read, so the test cannot tell it to commit",
            "kcat's last release, as in Debian, with the current librdkafka",
        ],
    ),
    _node_rdkafka(
        "confluent-kafka-javascript", "@confluentinc/kafka-javascript", "CKJS_LINKING=dynamic"
    ),
    _node_rdkafka("node-rdkafka", "node-rdkafka"),
    Client(
        "platformatic",
        ["node", f"{HERE}/platformatic/client.mjs"],
        ["commit", "static", "failover", "return"],
        ["node", "npm"],
        _npm("platformatic"),
        {"NODE_PATH": f"{CACHE}/platformatic/node_modules"},
        notes=["has no patterns", "a static member leaves when it is closed"],
    ),
    _java("java-3.9"),
    Client(
        "sarama",
        [f"{CACHE}/sarama/client"],
        ["commit", "static", "static-closed", "failover", "return"],
        ["go"],
        _go("sarama"),
        notes=["has no patterns"],
    ),
    Client(
        "kafka-go",
        [f"{CACHE}/kafka-go/client"],
        ["commit", "return"],
        ["go"],
        _go("kafka-go"),
        notes=["has no patterns and no static members"],
    ),
    Client(
        "kafka-python-2.0.2",
        [*WITH_PACKAGES, DEBIAN_PYTHON, f"{HERE}/kafka-python/client.py"],
        ["commit", "pattern", "pattern-late", "failover", "return"],
        ["/usr/lib/python3/dist-packages/kafka"],  # PyPI's does not run on a current Python
        source="kafka-python",
        notes=["has no static members"],
    ),
    Client("aiokafka", _python("aiokafka", "aiokafka"), ALL, steps=_pip("aiokafka")),
    Client(
        "rust-rdkafka",
        [f"{CACHE}/rust-rdkafka/release/client"],
        ALL,
        ["cargo", "cmake", "cc", "g++", "make", "pkg-config", "/usr/include/openssl/ssl.h"],
        [
            (
                HERE / "rust-rdkafka",
                ["cp", "-r", "Cargo.toml", "build.rs", "src", f"{CACHE}/rust-rdkafka"],
            ),
            (
                CACHE / "rust-rdkafka",
                [
                    "nice",
                    "cargo",
                    "build",
                    "--quiet",
                    "--release",
                    "--target-dir",
                    f"{CACHE}/rust-rdkafka",
                ],
            ),
        ],
    ),
]

# Server-assigned groups, with the clients that know their protocol.


def _classic(name):
    return next(client for client in [*CURRENT, *MORE] if client.name == name)


def _new(name, **more):
    """A client of the lists above that speaks the new group protocol."""
    classic = _classic(name)
    return dataclasses.replace(
        classic, name=f"{name}-new", package=classic.place().name, protocol="consumer", **more
    )


NEW = [
    _new("confluent-kafka", can=[*ALL, "shards"]),
    _new("java", can=[*ALL, "shards"]),
    *map(
        _new,
        ("librdkafka", "kcat", "confluent-kafka-javascript", "node-rdkafka", "rust-rdkafka"),
    ),
    _new("java-3.9", notes=["has the new protocol as a preview, and matches patterns itself"]),
    _new(
        "franz-go",
        can=[what for what in ALL if what != "static-closed"],
    ),
    _new(
        "platformatic",
        can=["commit", "static", "failover"],
        notes=[
            "has no patterns",
            "a static member leaves when it is closed",
        ],
    ),
]

JAVA_NEW = next(client for client in NEW if client.name == "java-new")

# Old and new Java members share one group, which changes to the new protocol and back.
MIGRATION = Client(
    "java-migration",
    [],
    ["commit", "failover", "return"],
    JAVA.tools,
    protocol="consumer",
    both=(next(client for client in MORE if client.name == "java-3.9"), JAVA_NEW),
)

# Kafka's own tools, which tools.py uses. They are no members of groups.
KAFKA_TOOLS = Client(
    "kafka-tools",
    [*JVM, "-cp", f"{CACHE}/kafka-tools/lib/*"],
    [],
    ["javac", "mvn"],
    [_maven("kafka-tools")],
)

# An application for the gateway's tests. It obeys no commands.
CLICKHOUSE = Client(
    "clickhouse",
    [*WITH_PACKAGES, f"{CACHE}/clickhouse/bin/python", f"{HERE}/clickhouse/ingest.py"],
    [],
    steps=_pip("clickhouse"),
)

# The clients that test_common runs, and those of test_all. clients.md has
# them all.
USUAL = [
    *CURRENT,
    *(client for client in NEW if client.name in ("confluent-kafka-new", "franz-go-new")),
    KAFKA_TOOLS,
]
EVERY = [*CURRENT, KAFKA_TOOLS, *MORE, *NEW, MIGRATION]

DEBIAN = [
    Client(
        "confluent-kafka-1.7",
        [*WITH_PACKAGES, DEBIAN_PYTHON, f"{HERE}/confluent-kafka/client.py"],
        ALL,
        ["/usr/lib/python3/dist-packages/confluent_kafka"],
        source="confluent-kafka",
    ),
    Client(
        "kafka-python-2.0",
        [*WITH_PACKAGES, DEBIAN_PYTHON, f"{HERE}/kafka-python/client.py"],
        ["commit", "pattern", "pattern-late", "failover", "return"],
        ["/usr/lib/python3/dist-packages/kafka"],
        source="kafka-python",
    ),
    Client(
        "kcat",
        [*WITH_PACKAGES, sys.executable, f"{HERE}/kcat/client.py"],
        ["pattern", "pattern-late", "static", "static-closed", "failover", "return"],
        ["kcat"],
    ),
]


def install_tools(clients):
    """Installs the Debian packages that are missing. Raises InstallError if this fails, or if a
    toolchain is missing, too."""
    lacking = {
        tool: client.name for client in clients for tool in client.tools if not _is_there(tool)
    }
    lines = [
        f"{name} needs {tool}: {toolchains.advice(tool)}"
        for tool, name in lacking.items()
        if tool in toolchains.RELEASES
    ]
    if any("go" in client.tools for client in clients) and "go" not in lacking:
        lines += _old_go()
    if lines:
        raise InstallError("\n".join(lines))
    packages = [package for tool in lacking for package in PACKAGES[tool]]
    if packages and subprocess.run([NEED, *packages], check=False).returncode != 0:
        raise InstallError("Debian packages that clients need could not be installed, see above.")


def _is_there(tool):
    return shutil.which(tool) is not None or pathlib.Path(tool).exists()


def _old_go():
    wanted = re.search(r"^go (\d+)\.(\d+)", (HERE / "franz-go/go.mod").read_text(), re.M)
    output = subprocess.run(["go", "version"], capture_output=True, text=True, check=True).stdout
    found = re.search(r"go(\d+)\.(\d+)", output)
    # Since release 1.21 Go itself fetches the release that a go.mod asks for.
    need = min(tuple(map(int, wanted.groups())), (1, 21))
    if tuple(map(int, found.groups())) >= need:
        return []
    return [f"franz-go cannot be built with {found[0]}: {toolchains.advice('go')}"]


def install(client):
    """Installs one client, unless it is installed already. Raises InstallError with what failed."""
    place = client.place()
    place.parent.mkdir(parents=True, exist_ok=True)
    with open(place.with_name(f"{place.name}.lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # .ci/full runs several suites at once.
        _install_if_changed(client)


def _install_if_changed(client):
    place = client.place()
    stamp = place.with_name(f"{place.name}.installed")
    mark = _mark(client)
    if stamp.exists() and stamp.read_text() == mark:
        return
    stamp.unlink(missing_ok=True)
    place.mkdir(parents=True, exist_ok=True)
    for folder, command in client.steps:
        done = subprocess.run(
            command,
            cwd=folder,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
        if done.returncode != 0:
            raise InstallError(f"{client.name}: {' '.join(command)} failed:\n{done.stdout[-3000:]}")
    stamp.write_text(mark)


def _mark(client):
    """A digest of the client's files and of the commands that install it."""
    digest = hashlib.sha256(repr(client.steps).encode())
    if any(str(pins.MAKE_VENV) in command for _, command in client.steps):
        digest.update(pins.PYTHON_VERSION.encode())
    for folder in (HERE / client.place().name, *(HERE / shared for shared in _shared(client))):
        for path in sorted(folder.rglob("*")):
            if path.is_file() and "__pycache__" not in path.parts:
                digest.update(path.read_bytes())
    return digest.hexdigest()


def _shared(client):
    """Folders with other names whose files are built into this client."""
    return [
        *(["golang"] if "go" in client.tools else []),
        *(["java"] if client.place().name == "java-3.9" else []),
    ]
