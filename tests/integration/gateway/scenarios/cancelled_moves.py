"""A cooperative group with auto.offset.reset=latest skips records when its move is cancelled or
times out. The printed steps recover them, and repeat only what was read after them."""

import concurrent.futures
import signal

from tests.integration.gateway import terminal
from tests.integration.gateway.testbed import expect

NEEDS_ROSTER = True
KAFKA = {"n": 1}
SETTINGS = {"gateway.groups": "roster-*", "gateway.move.timeout.ms": 30_000}
OPPOSITE = {"roster": "kafka", "kafka": "roster"}
MEMBER = {
    "partition.assignment.strategy": "cooperative-sticky",
    "auto.offset.reset": "latest",
    "session.timeout.ms": 120_000,
    "heartbeat.interval.ms": 500,
}
SKIPPED = [str(n) for n in range(20)]


def play_group(testbed, side, ending):
    group = f"{side}-{ending}"
    topic = testbed.create_topic(group, 1)
    slow_topic = testbed.create_topic(f"{group}-slow", 1)
    slow = terminal.Kcat(testbed, f"{group}-slow", group, [slow_topic], MEMBER)
    slow.await_logged("at offset 0")
    member = terminal.Kcat(testbed, group, group, [topic], MEMBER)
    member.await_logged("at offset 0")

    move = f"rosterctl gateway move {group} --execute --to "
    slow.process.send_signal(signal.SIGSTOP)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        moving = pool.submit(terminal.run, testbed, move + OPPOSITE[side], status=1)
        member.await_logged("incremental revoke of 1")
        testbed.produce(topic, [("key", value) for value in SKIPPED])
        if ending == "cancelled":
            output = terminal.run(testbed, move + side)
        else:
            output = moving.result()
    testbed.log_progress(output)
    slow.process.send_signal(signal.SIGCONT)

    member.await_logged(f"at offset {len(SKIPPED)}")
    testbed.produce(topic, [("key", "later")])
    member.await_value("later")
    expect(member.values() == ["later"], f"{group} has skipped nothing: {member.values()}")

    member.stop()
    slow.stop()
    terminal.run(testbed, output.split("Run: ")[1].splitlines()[0])
    member = terminal.Kcat(testbed, f"{group}-again", group, [topic], MEMBER)
    member.await_value("later")
    expect(member.values() == [*SKIPPED, "later"], f"{group} has read {member.values()}")


def play(testbed):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        played = [
            pool.submit(play_group, testbed, side, ending)
            for side in OPPOSITE
            for ending in ("cancelled", "timeout")
        ]
    for future in played:
        future.result()
