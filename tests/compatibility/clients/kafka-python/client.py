"""A member of a group by kafka-python; the same program for 2.0.2 and 3.x."""

import logging

import kafka
from kafka import ConsumerRebalanceListener, KafkaConsumer, OffsetAndMetadata, TopicPartition

from tests.compatibility.clients.program import (
    POLL_S,
    arguments,
    emit,
    failure,
    names,
    report_listener,
    report_records,
    run,
    security,
    start,
)

# With a pattern, kafka-python 3.0 joins only if it gets fresh metadata within the same poll().
PATTERN_POLL_S = 4.0
# It drops the result of a join that ends between two calls of poll(), and joins once more. If it is
# the leader of a static group, that causes a rebalance. So the first poll() outlasts its join.
FIRST_STATIC_POLL_S = 4.0


class Listener(ConsumerRebalanceListener):
    def on_partitions_assigned(self, assigned):
        report_listener("assigned", assigned)

    def on_partitions_revoked(self, revoked):
        report_listener("revoked", revoked)

    def on_partitions_lost(self, lost):
        report_listener("lost", lost)


class Client:
    def __init__(self, args):
        config = {
            "bootstrap_servers": args["bootstrap"].split(","),
            "group_id": args["group"],
            "client_id": args["client"],
            "session_timeout_ms": int(args["session_ms"]),
            "heartbeat_interval_ms": int(args["heartbeat_ms"]),
            "enable_auto_commit": args.get("auto_commit") == "true",
            "auto_offset_reset": args.get("set.auto.offset.reset", "latest"),
            **security(args),
        }
        if "instance" in args:
            config["group_instance_id"] = args["instance"]
        if "metadata_ms" in args:
            config["metadata_max_age_ms"] = int(args["metadata_ms"])
        if args.get("assignor") == "cooperative-sticky":
            from kafka.coordinator.assignors import cooperative_sticky  # 2.0.2 lacks it

            config["partition_assignment_strategy"] = [cooperative_sticky.CooperativeStickyAssignor]
        self.consumer = KafkaConsumer(**config)
        if "pattern" in args:
            self.consumer.subscribe(pattern=args["pattern"], listener=Listener())
        else:
            self.subscribe(args["topics"].split(","))

    def subscribe(self, topics):
        self.consumer.subscribe(topics, listener=Listener())

    def poll(self, timeout_s):
        batches = self.consumer.poll(timeout_ms=int(timeout_s * 1000))
        # 3.0 forgets a join that new metadata has started if poll() times out during it. It would
        # never send a heartbeat again.
        if self.consumer._coordinator.rejoining:
            self.consumer._coordinator.request_rejoin()
        return report_records(batches)

    def commit(self, offsets):
        fields = len(OffsetAndMetadata._fields)  # 3 arguments since it also takes the leader epoch
        self.consumer.commit(
            {
                TopicPartition(t, p): OffsetAndMetadata(*(offset, "", -1)[:fields])
                for (t, p), offset in offsets.items()
            }
        )

    def fetch(self, partitions):
        found = {(t, p): self.consumer.committed(TopicPartition(t, p)) for t, p in partitions}
        return {f"{t}:{p}": -1 if offset is None else offset for (t, p), offset in found.items()}

    def owned(self):
        return names(self.consumer.assignment())

    def identity(self):
        """2.0.2 does not tell."""
        if not hasattr(self.consumer, "group_metadata"):
            return {}
        metadata = self.consumer.group_metadata()
        return {"member_id": metadata.member_id, "generation": metadata.generation_id}

    def failure(self, error):
        return failure(error, getattr(error, "errno", None))

    def close(self):
        self.consumer.close()


if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO)  # to stderr, which is kept as the member's log
    args = arguments()
    client = start(Client, args)
    emit("ready", library=f"kafka-python {kafka.__version__}")
    if "instance" in args:
        client.poll(FIRST_STATIC_POLL_S)
    run(client, PATTERN_POLL_S if "pattern" in args else POLL_S)
