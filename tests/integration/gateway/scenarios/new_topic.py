"""A group reads topics that the gateway's user may not describe or read. The grants that a rejected
move, the doctor and the log print repair that, and the guide's prefix grant prevents it."""

import re

from tests.harness import logins
from tests.integration.gateway import terminal
from tests.integration.gateway.scenarios import check, permissions
from tests.integration.gateway.testbed import ROOT, expect

NEEDS_ROSTER = True
# Kafka 4 rejects the SCRAM nonce of the librdkafka in Debian's kcat.
MECHANISMS = {"sasl.enabled.mechanisms": f"PLAIN,{logins.SHA_512}"}
KAFKA = {
    **check.KAFKA,
    "settings": {
        **check.KAFKA["settings"],
        **MECHANISMS,
        "listener.name.sasl_plaintext.plain.sasl.jaas.config": (
            'org.apache.kafka.common.security.plain.PlainLoginModule required user_root="secret";'
        ),
    },
}
SETTINGS = {**check.SETTINGS, **MECHANISMS, "gateway.offsets.mirror.interval.ms": 1000}
MEMBER = {
    "security.protocol": permissions.SASL,
    "sasl.mechanism": "PLAIN",
    "sasl.username": "root",
    "sasl.password": "secret",
    "auto.offset.reset": "earliest",
}
MOVE = "rosterctl gateway move billing --start-from earliest --execute --to "


def play(testbed):
    topics = []

    def output_of(command):
        return terminal.run(testbed, command, status=None)

    def release(topic):
        """Starts a member that also reads a new topic, whose name is its only record."""
        terminal.run(testbed, f"echo {topic} | kcat -P -b {testbed.upstream} -t {topic}")
        topics.append(topic)
        return terminal.Kcat(testbed, topic, "billing", topics, MEMBER)

    def run_grant(read_text, option):
        pattern = rf'kafka-acls.sh \$KAFKA --add \S+ {option} [^"\n]*'
        found = testbed.until(lambda: re.search(pattern, read_text()), f"{option} is advised")
        testbed.log_progress(found[0])
        terminal.run(testbed, found[0])

    def move(to):
        testbed.until(lambda: "now coordinated" in output_of(MOVE + to), f"it moves to {to}")

    def logged_denials():
        roster = testbed.roster
        return "\n".join(line for i in roster.ids for line in roster.logged(i, "kafka_denied"))

    testbed.until(
        lambda: "topics visible" in output_of("rosterctl gateway check"), "Kafka is known"
    )
    member = release("orders")
    member.await_value("orders")
    run_grant(lambda: output_of(MOVE + "roster"), "--group=billing")
    run_grant(lambda: output_of(MOVE + "roster"), "--topic=orders")
    move("roster")
    member.stop()

    member = release("refunds")
    run_grant(lambda: output_of("rosterctl doctor billing"), "--topic=refunds")
    member.await_value("refunds")
    member.stop()

    describe = "--operation=Describe --topic=seen --allow-principal=User:roster"
    terminal.run(testbed, f"kafka-acls.sh $KAFKA --add {describe}")
    member = release("seen")
    member.await_value("seen")
    run_grant(logged_denials, "--topic=seen")
    member.stop()

    run_grant((ROOT / "docs/guides/gateway.md").read_text, "--topic=billing.")
    release("billing.fees").await_value("billing.fees")
    move("kafka")
    expect("billing.fees" not in logged_denials(), "The prefix grant has not sufficed.")
