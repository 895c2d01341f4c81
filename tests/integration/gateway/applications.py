"""Applications that work without a break, so that a scenario can measure how long a fault stops
them: consumers that commit what they read, and transactional producers."""

import itertools
import json
import subprocess
import threading
import time

from tests.integration.gateway import readers

STEP_S = 1  # between two writes, commits or transactions
SESSION_S = 45  # the default of Kafka, Java and librdkafka
# The last word of a member's command, and that of the same library's transactional producer. The
# programs in Go are both.
PRODUCER_PROGRAMS = {"Client": "Transact", "client.py": "transact.py", "client.js": "transact.js"}


def repeat(stack, step):
    """Calls step() in a thread, again and again, until the ExitStack closes."""
    is_over = threading.Event()

    def run():
        while not is_over.wait(STEP_S):
            step()

    threading.Thread(target=run, daemon=True).start()
    stack.callback(is_over.set)


class Application:
    def __init__(self, client, role):
        self.client, self.role = client, role
        self.progress = []  # the times at which it has completed work on every partition

    def __str__(self):
        return f"{self.client.name}, {self.role}"

    def has_worked(self, since):
        """The first step after this time may have begun before it, so it takes two."""
        return sum(at > since for at in self.progress) >= 2

    def longest_pause_s(self, since):
        times = [since, *(at for at in self.progress if at > since), time.monotonic()]
        return max(later - earlier for earlier, later in itertools.pairwise(times))


class Consumer(Application):
    """The only member of a group."""

    def __init__(self, stack, testbed, client, role, feed, args):
        super().__init__(client, role)
        self.committed = {}
        self.group = readers.Group(testbed, client, feed, 1000 * SESSION_S, heartbeat_ms=3000)
        self.group.name = f"{role.replace(' ', '-')}-{self.group.name}"
        self.group.args |= {"group": self.group.name, **args}
        self.group.join("a")
        stack.callback(testbed.kill, self.group.members["a"])
        repeat(stack, self._commit)

    def _commit(self):
        with self.group.lock:
            ends = dict(self.group.ends)
        if not self.group.commit_one("a"):
            return
        advanced = [name for name, end in ends.items() if end > self.committed.get(name, 0)]
        if len(advanced) == readers.PARTITIONS:
            self.committed = ends
            self.progress.append(time.monotonic())

    def remarks(self, since):
        return "r" if self.group.rebalanced(since) else ""


class Program(Application):
    """It works without commands, and reports each step or error. If it ends, it is restarted."""

    def __init__(self, stack, testbed, client, role, feed, name, command, args):
        super().__init__(client, role)
        self.feed, self.name = feed, name
        self.command = [*command, *(f"{key}={value}" for key, value in args.items())]
        self.log = testbed.directory / f"{name}.jsonl"
        self.started_at = self.failed_at = 0
        self._start()
        stack.callback(lambda: testbed.kill(self.process))
        repeat(stack, self._supervise)

    def _start(self):
        self.started_at = time.monotonic()
        self.process = self.feed.spawn(
            self.name, self.command, self.client.environment, stdout=subprocess.PIPE
        )
        threading.Thread(target=self._listen, args=(self.process,), daemon=True).start()

    def _supervise(self):
        if self.process.poll() is not None:
            self._start()

    def _listen(self, process):
        with open(self.log, "a", buffering=1) as log:
            for line in process.stdout:
                log.write(line)
                self._see(json.loads(line))

    def _see(self, event):
        if event["event"] == "error":
            self.failed_at = time.monotonic()
        else:
            self.progress.append(time.monotonic())

    def remarks(self, since):
        if self.started_at > since:
            return "x"
        return "a" if self.failed_at > since else ""


class Producer(Program):
    """Its program ends if it can neither commit nor abort."""

    def __init__(self, stack, testbed, client, feed, topic, args, role):
        name = f"{role.replace(' ', '-')}-{topic}-{client.name}"
        *command, member = client.command
        folder, slash, program = member.rpartition("/")
        command.append(folder + slash + PRODUCER_PROGRAMS.get(program, program))
        args = {
            "bootstrap": feed.bootstrap,
            "transactional_id": name,
            "topic": topic,
            "partitions": readers.PARTITIONS,
            **args,
        }
        super().__init__(stack, testbed, client, role, feed, name, command, args)


class ClickHouse(Program):
    """A table that the Kafka engine fills, as the only member of a group."""

    def __init__(self, stack, testbed, client, role, feed, args):
        self.twice = self.duplicated_at = 0
        name = f"{role.replace(' ', '-')}-{feed.topic}-{client.name}"
        args = {
            "bootstrap": feed.bootstrap,
            "group": name,
            "topic": feed.topic,
            "partitions": readers.PARTITIONS,
            "directory": testbed.directory / name,
            **args,
        }
        super().__init__(stack, testbed, client, role, feed, name, client.command, args)

    def _see(self, event):
        if event["twice"] > self.twice:
            self.twice, self.duplicated_at = event["twice"], time.monotonic()
        super()._see(event)

    def remarks(self, since):
        return "d" if self.duplicated_at > since else super().remarks(since)
