"""The script of deploy/demo --kafka: Kafka's first tutorial, with Roster in front.

    demo_kafka.py PATH-OF-ROSTERD [--stay]

It runs each command as it prints it. The exit status is 0 if all responses are as expected.
"""

import contextlib
import pathlib
import re
import shlex
import signal
import subprocess

from deploy.demo import KAFKA_PORT_OFFSET, WAIT_S, addresses, free_base_port, run_demo, wait_or_exit
from tests.harness import brokers
from tests.harness.fake_kafka import GatewayCluster

# The beginnings of the commands. $ROSTER has the nodes' addresses.
TOPICS = "kafka-topics.sh --bootstrap-server $ROSTER"
PRODUCER = "kafka-console-producer.sh --bootstrap-server $ROSTER --topic greetings"
CONSUMER = "kafka-console-consumer.sh --bootstrap-server $ROSTER --topic greetings --group readers"
GROUPS = "kafka-consumer-groups.sh --bootstrap-server $ROSTER --group readers"


def table_row(*columns):
    """A regular expression for these adjacent columns of a printed table."""
    return " +".join(map(str, columns)) + r"\s"


def print_output(output):
    for line in output.splitlines():
        is_advertisement = "KIP-848" in line  # the consumer recommends the new protocol
        if line.strip() and not is_advertisement:
            print(f"  {line.rstrip()}")


class Tutorial:
    """One Kafka broker, and three nodes as its gateway. The ExitStack [stack] stops them."""

    def __init__(self, stack, rosterd):
        base = free_base_port()
        print("\nKafka comes from Maven Central, and takes a moment to start.")
        brokers.install()
        kafka = stack.enter_context(brokers.Kafka(1, base + KAFKA_PORT_OFFSET))

        settings = {
            "gateway.groups": "readers",
            "gateway.log.ends.interval.ms": 500,  # so that the lag shows without a long wait
        }
        self.cluster = GatewayCluster(kafka, 3, rosterd, base, settings)
        self.cluster.is_detached = True  # Ctrl-C reaches only this script, which stops the nodes
        stack.enter_context(self.cluster)
        self.profile = self.write_profile(pathlib.Path(rosterd).parent)
        print(
            f"Three nodes run with gateway.bootstrap.servers={kafka.bootstrap()}"
            " and gateway.groups=readers."
            f"\nClients know only them:\n\n$ ROSTER={self.cluster.bootstrap()}"
        )

    def write_profile(self, programs):
        """Returns a file that gives a shell Kafka's tools, rosterctl, and the nodes' addresses."""
        # Kafka's jars come without the scripts that start its tools.
        tools = self.cluster.directory / "bin"
        tools.mkdir()
        for name, main_class in brokers.TOOLS.items():
            script = tools / f"kafka-{name}.sh"
            command = shlex.join(brokers.java(main_class, level="error"))
            script.write_text(f'#!/bin/sh\nexec {command} "$@"\n')
            script.chmod(0o755)

        search_path = shlex.quote(f"{tools}:{programs}")
        profile = self.cluster.directory / "profile"
        profile.write_text(
            f"export PATH={search_path}:$PATH\n"
            f"export ROSTER={self.cluster.bootstrap()}\n"
            f"export ROSTER_BOOTSTRAP={addresses(self.cluster.admin_ports)}\n"
        )
        return profile

    def output_of(self, command):
        """Runs a shell command with the profile. Returns its standard output and error."""
        return subprocess.run(
            ["sh", "-c", f". {self.profile}; {command}"],
            text=True,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            timeout=WAIT_S,
            check=False,
        ).stdout

    def run(self, command, expected=""):
        """Shows a command and its output, which must contain the regular expression [expected]."""
        print(f"\n$ {command}")
        output = self.output_of(command)
        if not re.search(expected, output):
            raise SystemExit(f"{output}\nUnexpected output.")
        print_output(output)

    def query(self, command, expected):
        """Like run(), for a command that changes nothing. It is repeated until its output matches,
        since the nodes learn of changes in Kafka with a delay."""
        print(f"\n$ {command}")
        output = wait_or_exit(
            self.cluster,
            lambda: self.output_of(command),
            "Unexpected output.",
            accept=lambda output: re.search(expected, output),
        )
        print_output(output)

    def produce_and_consume(self):
        """Writes five records, of which the group reads three."""
        self.query("rosterctl gateway status", expected=r"127\.0\.0\.1")
        self.run(f"{TOPICS} --create --topic greetings", expected="Created topic")
        self.run(rf"printf 'one\ntwo\nthree\n' | {PRODUCER}")
        self.run(f"{CONSUMER} --from-beginning --max-messages 3", expected="one\ntwo\nthree\n")
        self.run(rf"printf 'four\nfive\n' | {PRODUCER}")
        # Partition 0 has the offset 3, and a lag of 2.
        self.query("rosterctl group describe readers", expected=table_row("greetings", 0, 3, 2))

    def kill_leader(self):
        """Returns the id of the node that was killed."""
        leader = self.cluster.wait_leader()
        self.cluster.kill(leader)
        print(f"\nkill -9 node {leader}, which has coordinated the group. Its offsets are safe:")
        # Kafka's tool also shows the end of the log, between the offset and the lag.
        self.run(f"{GROUPS} --describe", expected=table_row("greetings", 0, 3, 5, 2))
        return leader

    def consume_again(self):
        self.run(
            f"{GROUPS} --reset-offsets --topic greetings --to-earliest --execute",
            expected=table_row("greetings", 0, 0),
        )
        self.run(f"{CONSUMER} --max-messages 5", expected="one\ntwo\nthree\nfour\nfive\n")

    def stay(self):
        """Leaves Kafka and the nodes to the user until Ctrl-C."""
        print(
            f"\nWatch http://127.0.0.1:{self.cluster.admin_ports[1]}, and continue in another shell"
            f" after\n\n  . {self.profile}\n\nCtrl-C stops Kafka and the nodes."
        )
        with contextlib.suppress(KeyboardInterrupt):
            signal.pause()


def main(stack, rosterd, options):
    tutorial = Tutorial(stack, rosterd)
    tutorial.produce_and_consume()
    killed_node = tutorial.kill_leader()
    tutorial.consume_again()
    tutorial.cluster.restart(killed_node)
    if "--stay" in options:
        tutorial.stay()


if __name__ == "__main__":
    run_demo(main)
