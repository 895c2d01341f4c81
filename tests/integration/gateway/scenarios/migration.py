"""A group is imported, is bypassed by a client, moves back to Kafka, and returns.

Each record must be read once on the way, except by the client that goes round.
"""

import subprocess

from tests.integration.gateway.testbed import WAIT_S, expect

IS_SHORT = True
NEEDS_ROSTER = True
SETTINGS = {"gateway.offsets.mirror.interval.ms": 200}
PARTITIONS, BATCH = 3, 30


class Migration:
    def __init__(self, testbed):
        self.testbed, self.group = testbed, testbed.name("group")
        self.topic, self.written = testbed.create_topic("records", PARTITIONS), 0

    def consumer(self, bootstrap, name, *args):
        return [
            "kcat",
            "-b",
            bootstrap,
            "-G",
            self.group,
            "-q",
            "-u",
            "-X",
            f"client.id={name}",
            "-X",
            "auto.offset.reset=earliest",
            *args,
            self.topic,
        ]

    def produce(self):
        new_records = list(range(self.written, self.written + BATCH))
        self.testbed.produce(self.topic, [(value, value) for value in new_records])
        self.written += BATCH
        return new_records

    def reads_only_new_records(self, at_kafka):
        self.reads(self.produce(), at_kafka)

    def reads(self, new_records, at_kafka):
        if at_kafka:
            output = subprocess.check_output(
                self.consumer(self.testbed.upstream, "at-home", "-e"), text=True, timeout=WAIT_S
            )
        else:
            output = self.testbed.run(
                "reader", self.consumer(self.testbed.bootstrap, "moved", "-e")
            )
        read = sorted(map(int, output.split()))
        expect(
            read == new_records, f"The group should have read {new_records}, and has read {read}."
        )

    def stays_at_kafka(self, name):
        """Starts a member there that commits nothing."""
        process = subprocess.Popen(
            self.consumer(self.testbed.upstream, name, "-X", "enable.auto.offset.store=false"),
            stdout=subprocess.DEVNULL,
            process_group=0,
        )
        self.testbed.callback(self.testbed.kill, process)
        requested = {"Groups": [self.group]}
        self.testbed.until(
            lambda: self.kafkas("DescribeGroups", 5, requested)["Members"], "it joins"
        )
        return process

    def kafkas(self, api, version, fields):
        (found,) = self.testbed.request(
            "FindCoordinator", 4, {"CoordinatorKeys": [self.group]}, self.testbed.upstream
        )["Coordinators"]
        return self.testbed.request(api, version, fields, f"{found['Host']}:{found['Port']}")[
            "Groups"
        ][0]

    def mirrored(self):
        group = self.kafkas("OffsetFetch", 8, {"Groups": [{"GroupId": self.group, "Topics": None}]})
        return sum(part["CommittedOffset"] for t in group["Topics"] for part in t["Partitions"])

    def logged(self, *phrases):
        nodes = self.testbed.roster
        return self.testbed.until(
            lambda: [
                line
                for i in nodes.ids
                for line in nodes.log(i).read_text().splitlines()
                if all(phrase in line for phrase in (self.group, *phrases))
            ],
            f"a node logs {phrases}",
        )


def stop(process):
    process.terminate()
    process.wait(WAIT_S)


def play(testbed):
    migration = Migration(testbed)
    migration.reads_only_new_records(at_kafka=True)
    old = migration.stays_at_kafka("not-yet-moved")
    member = testbed.spawn("member", migration.consumer(testbed.bootstrap, "moved"))
    testbed.log_progress(migration.logged("import_blocked", "not-yet-moved")[0])
    stop(old)
    migration.logged("group_imported", f"offsets={PARTITIONS}")

    testbed.until(
        lambda: "moved" in testbed.rosterctl("group", "describe", migration.group, "-o", "wide"),
        "it joins",
    )
    stray = migration.stays_at_kafka("forgotten")
    testbed.log_progress(migration.logged("group_bypasses_gateway", "forgotten")[0])
    stop(stray)
    stop(member)

    migration.reads_only_new_records(at_kafka=False)
    with testbed.leader_killed():
        testbed.until(lambda: migration.mirrored() == migration.written, "the mirror is complete")
    migration.reads_only_new_records(at_kafka=True)
    migration.reads_only_new_records(at_kafka=False)
    testbed.log_progress(migration.logged("group_released")[0])

    testbed.until(lambda: migration.mirrored() == migration.written, "the mirror is complete")
    testbed.rosterctl("group", "delete", "--execute", migration.group, "--force")
    expect(migration.mirrored() == 0, "Kafka still has offsets of the deleted group.")
