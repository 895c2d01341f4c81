"""The grants that `rosterctl gateway check` prints satisfy it, and suffice to move a group both
ways. The check itself writes to none of Kafka's logs."""

import json
import shlex
import subprocess

from tests.harness import brokers, logins
from tests.harness.apis import call
from tests.harness.programs import ROSTERCTL
from tests.integration.gateway.scenarios import permissions
from tests.integration.gateway.testbed import expect

NEEDS_ROSTER = True
KAFKA = {**permissions.KAFKA, "n": 1, "scram_users": {"roster": "secret"}}
SETTINGS = {**permissions.SETTINGS, "gateway.sasl.username": "roster", "gateway.groups": ""}


def play(testbed):
    def check(*args):
        node = f"127.0.0.1:{testbed.roster.admin_ports[1]}"
        command = [ROSTERCTL, "-b", node, "gateway", "check", *args]
        return subprocess.run(command, text=True, capture_output=True, check=False)

    def tool(name, *args):
        command = brokers.java(brokers.TOOLS[name], "--bootstrap-server", testbed.upstream, *args)
        return subprocess.check_output(command, text=True)

    def grant(count, *names):
        done = check(*names)
        testbed.log_progress(done.stdout)
        grants = [line for line in done.stdout.splitlines() if "kafka-acls.sh" in line]
        expect((done.returncode, len(grants)) == (1, count), f"Expected {count} grants: {done}")
        for line in grants:
            tool("acls", *shlex.split(line)[2:])
        testbed.until(lambda: check(*names).returncode == 0, "the check passes")

    def logs():
        found = testbed.directory.rglob("0*0.log")
        return {p: p.stat().st_size for p in found if "__cluster_metadata" not in str(p)}

    def topics():
        return json.loads(testbed.rosterctl("gateway", "status", "-o", "json"))["topic_count"]

    testbed.until(lambda: "topics visible" in check().stdout, "the leader knows Kafka")
    names = "--group", "billing", "--topic", "orders", "--transactional-id", "billing-1"
    grant(8, *names)
    expect(not logs(), f"The check has created {logs()}.")

    tool("topics", "--create", "--topic", "orders")
    group = "consumer-groups", "--group", "billing"
    tool(*group, "--reset-offsets", "--topic", "orders", "--to-earliest", "--execute")
    testbed.until(topics, "the leader knows the topic")
    before = logs()
    expect(check(*names).returncode == 0, "The check fails for an existing group.")
    expect(before and logs() == before, f"The logs were {before}, and are {logs()}.")

    testbed.rosterctl("gateway", "move", "billing", "--to", "roster", "--execute")
    with testbed.roster.connect(testbed.roster.wait_leader()) as client:
        logins.login(client, "roster", "secret", logins.SHA_512)

        def serves_offsets():
            response = call(client, "OffsetFetch", 7, group_id="billing", topics=None)
            return response["error_code"] == 0 and response["topics"]

        testbed.until(serves_offsets, "Roster serves the imported offset")
    testbed.rosterctl(
        "group", "seek", "billing", "--to", "7", "orders/0", "--allow-out-of-range", "--execute"
    )
    testbed.rosterctl("gateway", "move", "billing", "--to", "kafka", "--execute")
    described = " ".join(tool(*group, "--describe").split())
    expect("billing orders 0 7 " in described, f"Kafka lacks the offset: {described}")
    grant(5)
