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

from deploy.demo import KAFKA, WAIT_S, addresses, free_base_port, run, until
from tests.harness import brokers
from tests.harness.fake_kafka import GatewayCluster

AT = "--bootstrap-server $ROSTER"
WRITE = f"| kafka-console-producer.sh {AT} --topic greetings"
READ = f"kafka-console-consumer.sh {AT} --topic greetings --group readers"
GROUP = f"kafka-consumer-groups.sh {AT} --group readers"


class Tutorial:
    def __init__(self, stack, binary):
        base = free_base_port()
        print("\nKafka comes from Maven Central, and takes a moment to start.")
        brokers.install()
        kafka = stack.enter_context(brokers.Kafka(1, base + KAFKA))
        GatewayCluster.is_detached = True
        settings = {"gateway.groups": "readers", "gateway.log.ends.interval.ms": 500}
        self.cluster = stack.enter_context(GatewayCluster(kafka, 3, binary, base, settings))
        self.profile = self.write_profile(pathlib.Path(binary).parent)
        print(
            f"Three nodes run with gateway.bootstrap.servers={kafka.bootstrap()}"
            " and gateway.groups=readers."
            f"\nClients know only them:\n\n$ ROSTER={self.cluster.bootstrap()}"
        )

    def write_profile(self, programs):
        """Returns a file that gives a shell Kafka's tools, rosterctl, and the nodes' addresses."""
        folder = self.cluster.directory / "bin"
        folder.mkdir()
        for name, main in brokers.TOOLS.items():
            script = folder / f"kafka-{name}.sh"
            command = shlex.join(brokers.java(main, level="error"))
            script.write_text(f'#!/bin/sh\nexec {command} "$@"\n')
            script.chmod(0o755)
        profile = self.cluster.directory / "profile"
        profile.write_text(
            f"export PATH={shlex.quote(f'{folder}:{programs}')}:$PATH"
            f" ROSTER={self.cluster.bootstrap()}"
            f" ROSTER_BOOTSTRAP={addresses(self.cluster.admin_ports)}\n"
        )
        return profile

    def output(self, command):
        return subprocess.run(
            ["sh", "-c", f". {self.profile}; {command}"],
            text=True,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            timeout=WAIT_S,
            check=False,
        ).stdout

    def do(self, command, wanted="", is_repeated=False):
        """Runs a command, whose output must match. One that only looks may be repeated."""

        def attempt():
            output = self.output(command)
            if re.search(wanted, output):
                return [output]
            if not is_repeated:
                raise SystemExit(f"{output}\nUnexpected output.")
            return None

        print(f"\n$ {command}")
        (output,) = until(self.cluster, attempt, "Unexpected output.")
        for line in output.splitlines():
            if line.strip() and "KIP-848" not in line:  # the consumer advertises the new protocol
                print(f"  {line.rstrip()}")

    def play(self):
        self.do("rosterctl gateway status", r"127\.0\.0\.1", is_repeated=True)
        self.do(f"kafka-topics.sh {AT} --create --topic greetings", "Created topic")
        self.do(rf"printf 'one\ntwo\nthree\n' {WRITE}")
        self.do(f"{READ} --from-beginning --max-messages 3", "one\ntwo\nthree\n")
        self.do(rf"printf 'four\nfive\n' {WRITE}")
        self.do("rosterctl group describe readers", r"greetings +0 +3 +2\s", is_repeated=True)
        leader = self.cluster.wait_leader()
        self.cluster.kill(leader)
        print(f"\nkill -9 node {leader}, which has coordinated the group. Its offsets are safe:")
        self.do(f"{GROUP} --describe", r"greetings +0 +3 +5 +2\s")
        self.do(
            f"{GROUP} --reset-offsets --topic greetings --to-earliest --execute",
            r"greetings +0 +0\s",
        )
        self.do(f"{READ} --max-messages 5", "one\ntwo\nthree\nfour\nfive\n")
        self.cluster.restart(leader)

    def stay(self):
        print(
            f"\nWatch http://127.0.0.1:{self.cluster.admin_ports[1]}, and continue in another shell"
            f" after\n\n  . {self.profile}\n\nCtrl-C stops Kafka and the nodes."
        )
        with contextlib.suppress(KeyboardInterrupt):
            signal.pause()


def tell(stack, binary, options):
    tutorial = Tutorial(stack, binary)
    tutorial.play()
    if "--stay" in options:
        tutorial.stay()


if __name__ == "__main__":
    run(tell)
