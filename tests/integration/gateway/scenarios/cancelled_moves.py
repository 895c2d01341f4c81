"""A cooperative group with auto.offset.reset=latest skips no record when its move outlasts the
timeout. If an operator cancels the move, the printed steps recover the skipped records, and repeat
only what was read after them."""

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
STATUS = {"cancelled": 1, "timeout": 4}  # of the move's own command
SKIPPED = [str(n) for n in range(20)]


class Stopped:
    """A group whose move waits for a frozen member, while records arrive for the other one."""

    def __init__(self, testbed, pool, side, name):
        self.group = f"{side}-{name}"
        self.topic = testbed.create_topic(self.group, 1)
        slow_topic = testbed.create_topic(f"{self.group}-slow", 1)
        self.slow = terminal.Kcat(testbed, f"{self.group}-slow", self.group, [slow_topic], MEMBER)
        self.slow.await_logged("at offset 0")
        self.member = terminal.Kcat(testbed, self.group, self.group, [self.topic], MEMBER)
        self.member.await_logged("at offset 0")

        self.move = f"rosterctl gateway move {self.group} --execute --to "
        self.slow.process.send_signal(signal.SIGSTOP)
        command = f"{self.move}{OPPOSITE[side]} --timeout 40s"
        self.moving = pool.submit(terminal.run, testbed, command, status=STATUS[name])
        self.member.await_logged("incremental revoke of 1")
        testbed.produce(self.topic, [("key", value) for value in SKIPPED])


def time_out(testbed, pool, side):
    stopped = Stopped(testbed, pool, side, "timeout")
    output = stopped.moving.result()
    testbed.log_progress(output)
    expect("The move waits" in output, f"the wait is not reported: {output}")
    stopped.slow.process.send_signal(signal.SIGCONT)

    stopped.member.await_value(SKIPPED[-1])
    values = stopped.member.values()
    expect(values == SKIPPED, f"{stopped.group} has read {values}")


def cancel(testbed, pool, side):
    stopped = Stopped(testbed, pool, side, "cancelled")
    group, topic, member = stopped.group, stopped.topic, stopped.member
    output = terminal.run(testbed, stopped.move + side)
    testbed.log_progress(output)
    stopped.moving.result()
    stopped.slow.process.send_signal(signal.SIGCONT)

    member.await_logged(f"at offset {len(SKIPPED)}")
    testbed.produce(topic, [("key", "later")])
    member.await_value("later")
    expect(member.values() == ["later"], f"{group} has skipped nothing: {member.values()}")

    member.stop()
    stopped.slow.stop()
    terminal.run(testbed, output.split("Run: ")[1].splitlines()[0])
    member = terminal.Kcat(testbed, f"{group}-again", group, [topic], MEMBER)
    member.await_value("later")
    expect(member.values() == [*SKIPPED, "later"], f"{group} has read {member.values()}")


def play(testbed):
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        played = [
            pool.submit(ending, testbed, pool, side)
            for side in OPPOSITE
            for ending in (cancel, time_out)
        ]
        for future in played:  # they submit to the pool too, so it must stay open
            future.result()
