"""Compares a node and its members with the model.

After each operation the members send heartbeats until everything agrees with the model. That shows
what must happen. To show what must not, barriers then make the node finish all its background work,
and everything must still agree. The barriers come second because they would hide a change that the
node fails to notice by itself.
"""

from tests.harness.timing import wait_until
from tests.integration.model.model import Bookmark
from tests.integration.model.node import POLL_S, WAIT_S

BARRIER = "barrier"  # the name of a topic and of a group that no operation uses


class Checker:
    def __init__(self, node, model, members):
        """[members] are the Workers and Consumers that are in their groups."""
        self.node, self.model, self.members = node, model, members

    def check(self):
        wait_until(self._converge, WAIT_S, self._differences, interval_s=POLL_S)
        if self.node.is_scanning:
            self._wait_for_scans()
        for group in sorted({member.group for member in self.members}):
            self._wait_for_new_targets(group)
        self.send_heartbeats(self.members)
        differences = self._differences()
        assert not differences, differences

    def send_heartbeats(self, members):
        """A wrong start is a failure at once, even if the node would take the shard back."""
        for member in members:
            running = self.model.running(member.group)
            for shard, offset in member.heartbeat().items():
                where = f"group {member.group}: {shard}"
                assert shard in running, f"{where} is assigned, and must not be"
                assert offset == running[shard], (
                    f"{where} starts at {offset} instead of {running[shard]}"
                )
                if member.about.is_worker:
                    self._check_bookmark(member, shard)

    def _check_bookmark(self, worker, shard):
        cursor, time_ms = worker.cursor_and_time(shard)
        actual = Bookmark(cursor, time_ms)
        expected = self.model.hand_over(worker.group, shard, time_ms)
        assert actual == expected, (
            f"group {worker.group}: {shard} starts at {actual} instead of {expected}"
        )

    def _converge(self):
        self.send_heartbeats(self.members)
        return not self._differences()

    # Comparisons

    def _differences(self):
        """A line for each difference; empty if there is none."""
        expected, actual = self._expected(), self._actual()
        return "\n".join(
            f"{key} is {actual.get(key)} instead of {expected.get(key)}"
            for key in sorted({*expected, *actual})
            if actual.get(key) != expected.get(key)
        )

    def _expected(self):
        facts = {f"topic {topic}": "present" for topic in self.model.topics}
        # A scan retires one generation, so the barrier alone would not wait for all of these.
        for name, topic in self.model.topics.items():
            facts[f"topic {name}: the state of the deleted parents"] = topic.deleted_parent_states()
        for shard in self.model.shards():
            facts[f"shard {shard.id}"] = f"{shard.state} with end {shard.end}"
            facts[f"shard {shard.id}: unlisted"] = shard.is_unlisted
        for group in self.model.groups:
            facts[f"group {group}"] = f"present with {len(self.model.offsets(group))} offsets"
            for shard, offset in self.model.offsets(group).items():
                facts[f"group {group}: the offset of {shard}"] = offset
            for shard, bookmark in self.model.bookmarks(group).items():
                facts[f"group {group}: {shard}: finished"] = bookmark.is_finished
            for shard, position in self.model.running(group).items():
                facts[f"group {group}: the position of the owner of {shard}"] = position
        return facts

    def _actual(self):
        facts = {}
        for topic in self.node.topics():
            facts[f"topic {topic}"] = "present"
            states = self.node.deleted_parent_states(topic)
            facts[f"topic {topic}: the state of the deleted parents"] = states
            for shard, row in self.node.shards(topic).items():
                state = "deleting" if row.get("phase") == "deleting" else row["state"]
                facts[f"shard {shard}"] = f"{state} with end {row['end']}"
                facts[f"shard {shard}: unlisted"] = row.get("unlisted", False)
        for group, row in self.node.groups().items():
            # The count also has the offsets of a deleted topic, until the node removes them.
            facts[f"group {group}"] = f"present with {row['offset_count']} offsets"
            for shard, stored in self.node.offsets(group).items():
                facts[f"group {group}: the offset of {shard}"] = stored["committed"]
                facts[f"group {group}: {shard}: finished"] = stored.get("finished", False)
        for member in self.members:
            for shard, position in member.positions.items():
                key = f"group {member.group}: the position of the owner of {shard}"
                assert key not in facts, f"group {member.group}: {shard} has two owners"
                facts[key] = position
        return facts

    # Barriers

    def _wait_for_new_targets(self, group):
        """Each change of max_shards makes the node compute a target from the present state. The
        limit is too high to matter, and the second change removes it."""
        members = [member for member in self.members if member.group == group]

        def is_stable():
            if self.node.call("GET", f"/v1/groups/{group}")["state"] == "Stable":
                return True
            self.send_heartbeats(members)
            return False

        for limit in (1000, None):
            self.node.call("PATCH", f"/v1/groups/{group}/settings", {"max_shards": limit})
            wait_until(
                is_stable, WAIT_S, f"group {group} does not become stable", interval_s=POLL_S
            )

    def _wait_for_scans(self):
        """Gives the node a group to expire and a shard to retire. The scans that find them have
        also seen everything that was there before."""
        node = self.node
        for limit in (1000, None):
            node.call("PATCH", f"/v1/groups/{BARRIER}/settings", {"max_shards": limit})
        if not self.model.is_retirement_suspended:
            node.call("POST", "/v1/topics", {"topic": BARRIER, "partition_count": 1})
            empty = {"shards": [{"partition": 0, "end": 0}]}
            node.call("POST", f"/v1/topics/{BARRIER}/shards/seal", empty)
            wait_until(
                lambda: node.shards(BARRIER)[f"{BARRIER}/0"]["state"] == "retired",
                WAIT_S,
                "the node does not retire an empty shard",
                interval_s=POLL_S,
            )
            node.call("DELETE", f"/v1/topics/{BARRIER}")
        wait_until(
            lambda: BARRIER not in node.groups(),
            WAIT_S,
            "the node does not expire an empty group",
            interval_s=POLL_S,
        )
