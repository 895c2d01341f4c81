"""franz-go's own TestTxnEtl, while Roster's leader is killed repeatedly.

Chains of groups copy records in transactions, of which some are aborted, while members come and go.
The test fails if a committed record is read twice, out of order, or never. It uses the newest
protocol of transactions, so some transactions by hand use the older one first.
"""

from tests.integration.gateway import messages
from tests.integration.gateway.scenarios import etl
from tests.integration.gateway.testbed import expect

IS_SHORT = True
SETTINGS, install = etl.SETTINGS, etl.install


class Producer:
    """Commits offsets of one partition, with AddOffsetsToTxn and version 3 of TxnOffsetCommit."""

    def __init__(self, testbed):
        self.testbed, self.group = testbed, testbed.name("group")
        self.topic = testbed.create_topic("t", 1)
        self.who = {"TransactionalId": testbed.name("id")}
        made = self.request(1, "InitProducerId", 4, {**self.who, "TransactionTimeoutMs": 600_000})
        self.who |= {key: made[key] for key in ("ProducerId", "ProducerEpoch")}

    def request(self, kind, api, version, fields, errors=(0,)):
        """Asks the coordinator of the group (0) or of the transaction (1), until it agrees."""

        def attempt():
            key = self.who["TransactionalId"] if kind else self.group
            at = self.testbed.request("FindCoordinator", 3, {"Key": key, "KeyType": kind})
            if at["ErrorCode"]:
                return None
            response = messages.send_request(f"{at['Host']}:{at['Port']}", api, version, fields)
            response = (
                response["Topics"][0]["Partitions"][0] if response.get("Topics") else response
            )
            return response["ErrorCode"] in errors and response

        return self.testbed.until(attempt, f"{api} succeeds")

    def offsets(self, offset):
        return {
            "GroupId": self.group,
            "Topics": [
                {
                    "Name": self.topic,
                    "Partitions": [{"PartitionIndex": 0, "CommittedOffset": offset}],
                }
            ],
        }

    def fetch(self, errors=(0,)):
        return self.request(
            0,
            "OffsetFetch",
            7,
            {
                "GroupId": self.group,
                "RequireStable": True,
                "Topics": [{"Name": self.topic, "PartitionIndexes": [0]}],
            },
            errors,
        )

    def write_late(self, offset):
        """Does at Kafka itself what a write of the mirror does that has been held up."""
        at = self.testbed.request("FindCoordinator", 3, {"Key": self.group}, self.testbed.upstream)
        response = self.testbed.request(
            "OffsetCommit", 8, self.offsets(offset), f"{at['Host']}:{at['Port']}"
        )
        expect(
            response["Topics"][0]["Partitions"][0]["ErrorCode"] == 0,
            f"Kafka responds with {response}.",
        )

    def transact(self, offset, commits, reset=None, late=None):
        self.request(1, "AddOffsetsToTxn", 3, {**self.who, "GroupId": self.group})
        self.request(0, "TxnOffsetCommit", 3, {**self.who, **self.offsets(offset)})
        expect(self.fetch((0, 88))["ErrorCode"] == 88, "An open transaction is not pending.")
        if reset:
            self.request(0, "OffsetCommit", 8, self.offsets(reset))
        if late:
            self.write_late(late)
        self.request(1, "EndTxn", 3, {**self.who, "Committed": commits})
        return self.fetch()["CommittedOffset"]


def by_hand(testbed):
    producer = Producer(testbed)
    seen = [producer.transact(10, False), producer.transact(20, True), producer.transact(30, False)]
    producer.request(0, "OffsetCommit", 8, producer.offsets(5))
    seen += [
        producer.transact(20, False),
        producer.transact(40, True, reset=7),
        producer.transact(50, False),
    ]
    expect(seen == [-1, 20, 20, 5, 7, 7], f"The transactions have left the offsets {seen}.")
    if not testbed.options.direct:
        left = producer.transact(60, True, late=7)
        expect(left == 60, f"A late write has set a transaction's offset back to {left}.")


def play(testbed):
    by_hand(testbed)
    etl.play(testbed, "TestTxnEtl")
