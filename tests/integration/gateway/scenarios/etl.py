"""franz-go's own TestGroupETL, while Roster's leader is killed repeatedly.

Chains of groups copy records from topic to topic, with both protocols and with static members,
while members come and go. The test fails if a record is read twice, out of order, or never.

It also fails at any error that the library passes on. franz-go passes on a refused connection if it
wants to fetch offsets, or is refused twice while it looks for the coordinator. So the dead node
refuses nobody here, which needs root: its listener is silent, and its endpoints hang up. The
scenario `clients` and --refusing do without this help.

With --direct the way to a broker breaks instead, so that the clients meet the same fault.
"""

import contextlib
import re
import subprocess
import time

from tests.compatibility.clients import clients
from tests.integration.gateway import firewall
from tests.integration.gateway.testbed import CACHE, WAIT_S, expect

IS_SHORT = True
PROGRAM = CACHE / "kgo.test"
PAUSE_S = 22  # between two kills; the test lets a request be tried for 20 s
# The test asks for sessions of 20 s, but under the new protocol the server decides. Each new leader
# starts them again, so with longer ones a static member that has gone would stay forever.
SETTINGS = {
    "group.consumer.min.session.timeout.ms": 20_000,
    "group.consumer.session.timeout.ms": 20_000,
}
CUT_S = 2  # about as long as a killed node is away


def install(_):
    clients.install_tools([clients.FRANZ_GO])
    subprocess.run(
        ["go", "test", "-c", "-vet=off", "-o", PROGRAM, "github.com/twmb/franz-go/pkg/kgo"],
        cwd=clients.FRANZ_GO.folder(),
        check=True,
    )


def unless_refusing(testbed, rule):
    return contextlib.nullcontext() if testbed.options.refusing else rule


def cut_off_broker(testbed, turn):
    addresses = testbed.upstream.split(",")
    host, port = addresses[turn % len(addresses)].split(":")
    packets = f"ip daddr {host} tcp dport {port}"
    if not testbed.options.refusing:
        packets += " tcp flags & syn == 0"
    with (
        unless_refusing(testbed, firewall.hanging_up(testbed.mark, [port])),
        firewall.Rule(testbed.mark, f"{packets} reject with tcp reset"),
    ):
        time.sleep(CUT_S)


def kill_leader(testbed):
    roster = testbed.roster
    leader = roster.wait_leader()
    first = roster.first_ports[leader]
    silence = firewall.Rule(testbed.mark, f"tcp dport {roster.ports[leader]} tcp flags syn drop")
    with unless_refusing(
        testbed, firewall.hanging_up(testbed.mark, range(first, first + roster.SLOTS))
    ):
        with unless_refusing(testbed, silence):
            roster.kill(leader)
            roster.wait_leader()
            roster.spawn(leader)
            testbed.until(lambda: roster.connect(leader), "the node listens").socket.close()
        testbed.until(lambda: testbed.shows_kafka(leader), "the node is back")


def play(testbed, name="TestGroupETL"):
    records = testbed.options.records or (5_000 if testbed.is_short else 200_000)
    test = testbed.spawn(
        "test",
        [PROGRAM, f"-test.run=^{name}$", "-test.v"],
        {
            "KGO_SEEDS": testbed.bootstrap,
            "KGO_TEST_RF": "1",
            "KGO_TEST_RECORDS": str(records),
            **({"KGO_TEST_MAX_TOPIC_PARTS": "7"} if testbed.is_short else {}),
        },
    )
    log = testbed.directory / "test.log"
    testbed.until(lambda: "synced" in log.read_text() or test.poll() is not None, "a group works")
    kills = 0
    while test.poll() is None:
        if testbed.roster:
            kill_leader(testbed)
        else:
            cut_off_broker(testbed, kills)
        kills += 1
        if testbed.is_short:
            break
        with contextlib.suppress(subprocess.TimeoutExpired):
            test.wait(PAUSE_S)
    testbed.until(lambda: test.poll() is not None, "the test has ended", 3 * WAIT_S)
    lines = [line.strip() for line in log.read_text().splitlines()]
    passed = [line for line in lines if line.startswith(f"--- PASS: {name}/")]
    problems = [
        line
        for line in lines
        if re.search(r"^--- FAIL|_test.go:", line)
        and not re.search("deleting|completed in", line, re.IGNORECASE)
    ]
    expect(test.returncode == 0 and len(passed) == 6, "\n".join(problems[:20] or lines[-20:]))
    expect(kills, "The test has ended before the first kill.")
    faults = "leaders killed" if testbed.roster else "brokers cut off"
    testbed.log_progress(f"6 variants with {records:,} records each; {faults}: {kills}")
