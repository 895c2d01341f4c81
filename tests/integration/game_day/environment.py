"""The cluster and the groups of the game day, and what an operator does with them."""

import collections
import concurrent.futures
import json
import os
import pathlib
import signal
import subprocess
import sys
import threading
import time

from tests.harness import timing
from tests.harness.metrics import Metrics
from tests.harness.programs import ROOT, ROSTERCTL
from tests.harness.timing import wait_until
from tests.integration.gateway import testbed

APPLICATION = pathlib.Path(__file__).with_name("application.py")
SERVICE = APPLICATION.with_name("service.py")
THRESHOLD_S = 12
WAIT_S = 120 + 30 * timing.TIMEOUT_FACTOR
PARTITIONS = 2
SETTINGS = {
    "health.threshold.ms": 1000 * THRESHOLD_S,
    "health.max.shards": 10_000,
    "gateway.log.ends.interval.ms": 1000,
    "gateway.offsets.mirror.interval.ms": 1000,
    "offsets.retention.check.interval.ms": 1000 * THRESHOLD_S,
    "group.consumer.heartbeat.interval.ms": 1000,
    "group.consumer.min.heartbeat.interval.ms": 1000,
    "raft.heartbeat.interval.ms": 250,
    "disk.free.min.bytes": 32 << 20,
}
SUPERVISOR = 'cd "$0"; trap exit TERM; while :; do "$@"; sleep 2; done'


class Nodes(testbed.Nodes):
    """They have ports for workers, and small disks."""

    def __init__(self, kafka, n, binary, base_port, *args, **options):
        workers_base = base_port + testbed.FREE_PORTS
        super().__init__(kafka, n, binary, base_port, *args, workers_base=workers_base, **options)
        self.disks = [self.node_dir(i) / "data" for i in self.ids]
        for disk in self.disks:
            disk.mkdir()
            subprocess.run(["mount", "-t", "tmpfs", "-o", "size=128m", "disk", disk], check=True)


class Day(testbed.Testbed):
    nodes_class = Nodes

    def __init__(self, options):
        super().__init__("game_day", options, {"n": 1}, SETTINGS)
        self.ended, self.ends = threading.Event(), collections.Counter()
        self.healthy, self.false_alarms, self.is_outage = [], {}, False

    def environment(self):
        nodes = self.roster
        return {
            **os.environ,
            "PATH": f"{os.path.dirname(ROSTERCTL)}:{os.environ['PATH']}",
            "PYTHONPATH": str(ROOT / "rpc/clients/python"),
            "ROSTER_BOOTSTRAP": ",".join(f"127.0.0.1:{p}" for p in nodes.admin_ports.values()),
            "ROSTER_WORKERS": ",".join(map(nodes.workers, nodes.ids)),
        }

    def shell(self, line, check=True):
        done = subprocess.run(
            line, shell=True, env=self.environment(), capture_output=True, text=True, timeout=WAIT_S
        )
        assert not check or done.returncode == 0, f"$ {line}\n{done.stdout}{done.stderr}"
        return done

    def poll(self, probe, accept=bool):
        """Returns the first result of probe() that is accepted."""

        def accept_while_running(result):
            if accept(result):
                return True
            assert not self.ended.is_set(), f"still {result}"
            return False

        return wait_until(
            probe,
            WAIT_S,
            "no result is accepted",
            accept=accept_while_running,
            interval_s=2,
            factor=1,
        )

    def every(self, seconds, action):
        """Repeats the action in the background, until the end of the day."""

        def repeat():
            while not self.ended.wait(seconds):
                action()

        thread = threading.Thread(target=repeat)
        thread.start()
        self.callback(thread.join)

    def producer(self, **settings):
        import confluent_kafka

        return confluent_kafka.Producer(
            {"bootstrap.servers": self.upstream, "enable.idempotence": True, "log_level": 0}
            | settings
        )

    def write(self, producer, topic, count):
        """Appends records to each partition. Their values are "PARTITION:OFFSET"."""
        for offset in range(self.ends[topic], self.ends[topic] + count):
            for partition in range(PARTITIONS):
                producer.produce(topic, f"{partition}:{offset}", partition=partition)
        self.ends[topic] += count
        producer.poll(0)

    def feed(self, name, count, every_s):
        """Returns a new Kafka topic that keeps getting records."""
        topic, producer = self.create_topic(name, PARTITIONS), self.producer()
        self.write(producer, topic, count)
        self.every(every_s, lambda: self.write(producer, topic, count))
        return topic

    def doctor(self, group=""):
        done = self.shell(f"rosterctl doctor {group} -o json", check=False)
        assert done.stdout, done.stderr
        report = json.loads(done.stdout)
        health = {0: "healthy", 1: "unhealthy"}.get(done.returncode, "unknown")
        assert report["health"] == health, done
        return report

    def verdict(self, health, group=""):
        return self.poll(lambda: self.doctor(group), lambda report: report["health"] == health)

    def diagnose(self, code, *words, group=""):
        """The first alarm must begin with this finding, which must last, and stay ahead of its
        symptoms. It must mention these words. Returns it."""
        report = self.verdict("unhealthy", group)
        until = time.monotonic() + 1.5 * THRESHOLD_S
        while True:
            assert [f["code"] for f in report["findings"][:1]] == [code], report
            if time.monotonic() > until or self.ended.wait(2):
                break
            report = self.doctor(group)
        finding = report["findings"][0]
        self.log_progress(json.dumps(finding))
        assert all(word in json.dumps(finding) for word in words), (words, finding)
        return finding

    def alarms(self):
        return [f for f in self.doctor()["findings"] if f["severity"] in ("warning", "error")]

    def watch(self):
        """Records the warnings about healthy groups, unless an outage stops their work too."""
        names, was_outage = {group.name for group in self.healthy}, self.is_outage
        for alarm in self.alarms():
            if alarm["name"] in names and not (was_outage or self.is_outage):
                self.false_alarms.setdefault(alarm["name"], (time.strftime("%X"), alarm))

    def recovers(self):
        with concurrent.futures.ThreadPoolExecutor(len(self.healthy)) as pool:
            list(pool.map(Group.recovers, self.healthy))
        self.is_outage = False


class Group:
    def __init__(self, day, name):
        self.day, self.name, self.directory = day, name, day.directory / name
        self.started, self.members, self.health = time.monotonic(), [], "healthy"
        self.shards, self.skipped = set(), set()  # with records; records that a seek has skipped
        self.stream = []  # its listing, if the group reads one
        self.directory.mkdir()
        (self.directory / "journal").touch()

    def ctl(self, verb, arguments=""):
        line = f"rosterctl group {verb} {self.name} {arguments} --timeout {WAIT_S}s -o json"
        return json.loads(self.day.shell(line).stdout)

    def create_shards(self, busy, idle=0):
        names = [f"t{i}" for i in range(busy)] + [f"idle{i}" for i in range(idle)]
        self.day.shell(f"rosterctl shard create {self.name} {' '.join(names)}")
        self.shards |= {f"{self.name}/{name}" for name in names[:busy]}

    def spawn(self, *command):
        """Starts a member, which is restarted whenever it exits."""
        command = ["sh", "-c", SUPERVISOR, self.directory, *command]
        options = {"is_guarded": False, "start_new_session": True}  # for its own share of CPU
        self.members.append(self.day.spawn(self.name, command, self.day.environment(), **options))
        return self.members[-1]

    def worker(self, **options):
        options = {"group": self.name, "started": self.started, **options}
        return self.spawn(sys.executable, APPLICATION, "worker", json.dumps(options))

    def workers(self, count, busy, idle=0, **options):
        self.create_shards(busy, idle)
        for _ in range(count):
            self.worker(**options)
        self.settles()

    def command(self, script, *options):
        names = "--group", self.name, "--topic", self.name
        return self.spawn("rosterctl", "work", *names, *options, "--", "sh", "-c", script)

    def service(self, name, *options):
        names = "--group", self.name, "--topic", self.name, "--name", name
        command = sys.executable, "-S", SERVICE, name, str(self.started)
        work = "rosterctl", "work", "--all-shards", "--warm-up"
        return self.spawn(*work, *names, *options, "--", *command)

    def consumer(self, *topics, **settings):
        topics = topics or [self.day.orders]
        self.shards = {f"{topic}/{p}" for topic in topics for p in range(PARTITIONS)}
        common = {"topics": topics, "group_id": self.name, "bootstrap_servers": self.day.bootstrap}
        return self.spawn(sys.executable, APPLICATION, "consumer", json.dumps(common | settings))

    def roll_over(self):
        """Adds a shard to the group's stream. It is the child of the last one, if there is one."""
        shard = {"name": f"s{len(self.stream)}", "parents": [], "first": 0}
        if self.stream:
            # A reader that has not seen the child yet must not get past its first record.
            first = int(time.monotonic() - self.started) + THRESHOLD_S // 2
            shard |= {"parents": [self.stream[-1]["name"]], "first": first}
        self.stream.append(shard)
        (self.directory / "stream.new").write_text(json.dumps(self.stream))
        (self.directory / "stream.new").replace(self.directory / "stream")

    def reader(self):
        options = {"group": self.name, "started": self.started}
        return self.spawn(sys.executable, APPLICATION, "reader", json.dumps(options))

    def time_lag_s(self):
        """From the metrics; -1 if they have none."""
        metrics = Metrics(self.day.roster, self.day.roster.wait_leader())
        return metrics.by("roster_group_time_lag_seconds", "group").get(self.name, -1)

    def stop(self, *members, signal_number=signal.SIGTERM):
        """Stops these members, or all. By default they stop gracefully."""
        for member in members or list(self.members):
            os.killpg(member.pid, signal_number)
            member.wait(WAIT_S)
            self.members.remove(member)

    def inject(self, fault, records="*"):
        (self.directory / fault).write_text(records)

    def repair(self, fault):
        (self.directory / fault).unlink()

    def describe(self):
        done = self.day.shell(f"rosterctl group describe {self.name} -o json", check=False)
        return json.loads(done.stdout) if done.returncode == 0 else collections.defaultdict(list)

    def offsets(self):
        rows = self.describe()["offsets"]
        return {f"{r['topic']}/{r.get('name') or r['partition']}": r["committed"] for r in rows}

    def processed(self):
        return set((self.directory / "journal").read_text().splitlines())

    def catches_up(self):
        """Every record that has arrived until now gets processed, and committed."""
        seconds = int(time.monotonic() - self.started)
        if self.stream:
            records = {f"{self.name}/stream {record}" for record in range(seconds)}
            self.day.poll(lambda: records - self.processed(), lambda unread: not unread)
        ends = {shard: self.day.ends.get(shard.split("/")[0], seconds) for shard in self.shards}
        self.day.poll(self.offsets, lambda at: all((at.get(s) or 0) >= ends[s] for s in ends))
        records = {f"{shard} {offset}" for shard in ends for offset in range(ends[shard])}
        lost = records - self.processed() - self.skipped
        assert not lost, f"{self.name} has lost {sorted(lost)}"

    def settles(self):
        stable = "Stable", len(self.members)
        self.day.poll(
            self.describe, lambda group: (group["state"], len(group["members"])) == stable
        )
        self.catches_up()

    def diagnose(self, code, *words):
        return self.day.diagnose(code, *words, group=self.name)

    def run_command(self, finding):
        """Pastes the command that the doctor prints for this finding into a shell."""
        text = self.day.shell(f"rosterctl doctor {self.name}", check=False).stdout
        assert f"\n  $ {finding['command']}\n" in text, text
        self.day.shell(finding["command"])

    def recovers(self):
        self.catches_up()
        self.day.verdict(self.health, self.name)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        """Deletes the group, so that it raises no alarm in later incidents."""
        for fault in "hang", "crash", "slow", "slow_batch", "slow_worker":
            (self.directory / fault).unlink(missing_ok=True)
        self.stop()
        self.day.poll(lambda: not self.describe()["members"])
        self.ctl("delete", "--execute --force")
