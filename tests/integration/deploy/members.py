"""Members at work while their cluster is restarted, upgraded and changed: a classic group of
librdkafka's consumers, and a KIP-848 group of `rosterctl work`. Sessions have Kafka's
default length."""

import json
import threading

from confluent_kafka import Consumer, KafkaException

from tests.integration.deploy.commands import attempt, run, log_progress, spawn, wait

MEMBERS, PARTITIONS = 3, 6
GROUPS = ("classic", "assigned")
COUNT = "n=$ROSTER_OFFSET; while sleep 1; do n=$((n + 1)); echo $ROSTER_CONTROL offset $n; done"


class Members:
    def __init__(self, hosts, login=None):
        """[login] has further settings for librdkafka. rosterctl reads the environment."""
        self.login = login or {}
        self.ctl = f"rosterctl --bootstrap {','.join(hosts)} --timeout 120s -o json"
        self.acknowledged = {}  # of the classic group: {partition: offset}
        self.lost = []
        self.stopping = threading.Event()
        run(f"{self.ctl} topic create jobs --partitions {PARTITIONS}")
        bootstrap = ",".join(f"{host}:9092" for host in hosts)
        self.workers = [
            spawn(
                f"rosterctl work -b {','.join(hosts)} --group assigned --topic jobs "
                f"--session-timeout 45s -- sh -c '{COUNT}'",
                "workers.log",
            )
            for _ in range(MEMBERS)
        ]
        self.threads = [
            threading.Thread(target=self.consume, args=[bootstrap], daemon=True)
            for _ in range(MEMBERS)
        ]
        for thread in self.threads:
            thread.start()
        wait("the groups are stable", lambda: all(map(self.is_stable, GROUPS)))
        self.first = self.member_list()

    def consume(self, bootstrap):
        """Reads each offset before it commits the next, which would hide a loss."""
        consumer = Consumer(
            {
                "bootstrap.servers": bootstrap,
                "group.id": "classic",
                "enable.auto.commit": False,
                "log_level": 0,
                **self.login,
            }
        )
        consumer.subscribe(["jobs"])
        while not self.stopping.wait(0.2):
            consumer.poll(0)
            known = dict(self.acknowledged)
            try:
                for shard in consumer.committed(consumer.assignment(), 10):
                    if shard.error is not None:
                        continue
                    if max(shard.offset, 0) < known.get(shard.partition, 0):
                        self.lost.append((shard, known))
                    shard.offset = max(shard.offset, 0) + 1
                    if consumer.commit(offsets=[shard], asynchronous=False)[0].error is None:
                        self.acknowledged[shard.partition] = shard.offset
            except KafkaException:
                continue  # check() notices a member that does not go on
        consumer.close()

    def describe(self, group):
        return json.loads(run(f"{self.ctl} group describe {group}"))

    def is_stable(self, group):
        found = json.loads(attempt(f"{self.ctl} group describe {group}").stdout or "{}")
        return found.get("state") == "Stable" and len(found["members"]) == MEMBERS

    def member_list(self):
        return [
            (group["epoch"], sorted(member["member_id"] for member in group["members"]))
            for group in map(self.describe, GROUPS)
        ]

    def offsets(self):
        rows = [
            (group, *line.split(","))
            for group in GROUPS
            for line in run(f"{self.ctl} group export --csv {group}").split()
        ]
        return {(group, partition): int(offset) for group, _, partition, offset in rows}

    def check(self, what):
        """Every partition gets on, members and generations are the first, and no commit is lost."""
        before = self.offsets()
        wait(
            "all members commit",
            lambda: (
                len(GROUPS) * PARTITIONS
                == sum(offset > before.get(key, 0) for key, offset in self.offsets().items())
            ),
        )
        assert self.member_list() == self.first, (what, self.first, self.member_list())
        assert not self.lost, (what, self.lost)
        log_progress(
            f"{what}; same members and generations, {sum(self.acknowledged.values())} commits kept"
        )

    def stop(self):
        self.stopping.set()
        for worker in self.workers:
            worker.terminate()
        for thread in self.threads:
            thread.join()
        assert [worker.wait() for worker in self.workers] == [0] * MEMBERS
