"""What the leader shows: the cluster, groups, members, offsets and topics, with pages and
filters.
"""

import re
import signal
import time

from tests.harness import consumers, groups, http_api

NODES = 3


class Reads(http_api.AdminTest):
    def setUp(self):
        super().setUp()
        self.cluster = self.start(NODES)
        self.leader = self.cluster.wait_leader()

    def get(self, target, status=200, node=None):
        response = http_api.get(self.cluster, node or self.leader, target)
        self.assertEqual(response.status, status, response)
        return response.json

    def test_the_cluster(self):
        self.cluster.create_topic("jobs", 6)
        with groups.connect(self.cluster, self.leader) as client:
            client.commit("g", {("jobs", 0): 1, ("jobs", 5): 2})
        found = self.wait(
            lambda: (lambda c: c if len(c["nodes"]) == NODES else None)(self.get("/v1/cluster")),
            10,
            "not all nodes are registered",
        )
        self.assertEqual((found["cluster_id"], found["leader_id"]), ("roster-test", self.leader))
        self.assertGreater(found["term"], 0)
        self.assertGreater(found["index"], 0)
        self.assertEqual(
            found["totals"],
            {
                "group_count": 1,
                "member_count": 0,
                "offset_count": 2,
                "topic_count": 1,
                "partition_count": 6,
                "state_bytes": 1109,
                "state_max_bytes": 512 << 20,
            },
        )
        for node in found["nodes"]:
            i = node["id"]
            self.assertEqual(
                (node["leading"], node["up"], node["may_vote"]), (i == self.leader, True, True)
            )
            self.assertEqual(
                node["admin"], {"host": "127.0.0.1", "port": self.cluster.admin_ports[i]}
            )
            self.assertEqual(
                node["listeners"],
                [{"name": "PLAINTEXT", "host": "127.0.0.1", "port": self.cluster.ports[i]}],
            )

    def test_how_far_each_node_has_got(self):
        """A node that stalls stays behind, and gets as far as the others afterwards."""
        other = next(i for i in self.cluster.ids if i != self.leader)

        def are_past(index, *nodes):
            """Whether these nodes are, and no other one."""
            found = self.get("/v1/cluster")["nodes"]
            return {node["id"] for node in found if node["index"] >= index} == set(nodes)

        self.cluster.kill(other, signal.SIGSTOP)
        index = self.get("/v1/cluster")["index"]  # each such question is an entry of the log
        rest = [i for i in self.cluster.ids if i != other]
        self.wait(lambda: are_past(index, *rest), 15, "it does not stay behind alone")
        self.cluster.kill(other, signal.SIGCONT)
        self.wait(lambda: are_past(index, *self.cluster.ids), 15, "it does not catch up")

    def test_a_node_that_is_down(self):
        other = next(i for i in self.cluster.ids if i != self.leader)
        self.cluster.kill(other)
        self.wait(
            lambda: {n["id"] for n in self.get("/v1/cluster")["nodes"] if not n["up"]} == {other},
            15,
            "it is not shown as down",
        )

    def test_a_group_and_its_members(self):
        self.cluster.create_topic("jobs", 6)
        members = [self.member(self.cluster, "team", f"worker-{i}") for i in range(2)]
        groups.rebalance(members, [("jobs", p) for p in range(6)])
        found = self.get("/v1/groups/team")
        self.assertEqual(
            (found["group"], found["type"], found["state"], found["protocol_type"]),
            ("team", "classic", "Stable", "consumer"),
        )
        self.assertEqual(
            (found["assignor"], found["member_count"], found["next"]), ("range", 2, None)
        )
        self.assertGreater(found["epoch"], 0)
        owned = []
        for member in found["members"]:
            self.assertRegex(member["host"], r"^127\.0\.0\.1$")
            self.assertIn(member["client_id"], ("worker-0", "worker-1"))
            self.assertEqual(
                (member["subscribed_topics"], member["subscribed_regex"], member["rack"]),
                (["jobs"], None, None),
            )
            (topic,) = member["assignment"]
            self.assertEqual(topic["topic"], "jobs")
            owned += topic["partitions"]
        self.assertEqual(sorted(owned), list(range(6)))
        self.assertEqual([m["group_leader"] for m in found["members"]].count(True), 1)
        one_by_one, pages = http_api.pages(
            self.cluster, self.leader, "/v1/groups/team", "members", 1
        )
        self.assertEqual((one_by_one, pages), (found["members"], 2))
        # Members of a generation without an assignment have no partitions.
        self.assertEqual(
            self.get("/v1/groups/team/ownerships"),
            {
                "group": "team",
                "type": "classic",
                "epoch": found["epoch"],
                "ownerships": [],
                "next": None,
            },
        )
        another = self.member(self.cluster, "team", "worker-2")
        another.join_begin()
        self.wait(
            lambda: self.get("/v1/groups/team")["state"] == "PreparingRebalance",
            5,
            "the join is not seen",
        )

    def test_a_server_assigned_group(self):
        """Members with the partitions that they own, have to give up, and will own. Also owners
        with their owner epochs, which rise with each new owner and survive a failover."""
        self.cluster.create_topic("jobs", 6)
        one = consumers.Member(
            self.cluster, "team", "one", asks_owner_epochs=True, regex="x.*", rack="r"
        )
        two = consumers.Member(self.cluster, "team", "two", asks_owner_epochs=True)
        for member in (one, two):
            self.addCleanup(member.close)
        consumers.settle([one], 6)
        found = self.get("/v1/groups/team")
        self.assertEqual(
            (found["type"], found["state"], found["assignor"], found["member_count"]),
            ("consumer", "Stable", "uniform", 1),
        )
        self.assertEqual(found["epoch"], found["assignment_epoch"])
        (member,) = found["members"]
        self.assertEqual(
            (
                member["member_id"],
                member["client_id"],
                member["protocol"],
                member["epoch"],
                member["state"],
                member["revoking"],
            ),
            (one.id, "one", "consumer", one.epoch, "stable", []),
        )
        self.assertEqual(
            (member["subscribed_topics"], member["subscribed_regex"], member["rack"]),
            (["jobs"], "x.*", "r"),
        )
        all_six = [{"topic": "jobs", "partitions": list(range(6))}]
        self.assertEqual((member["assignment"], member["target"]), (all_six, all_six))
        before = self.owners("team")
        self.assertEqual(set(before), {("jobs", p) for p in range(6)})
        self.assertEqual({who for who, _ in before.values()}, {one.id})

        two.send_heartbeat()
        self.wait(
            lambda: self.get("/v1/groups/team")["members"][-1]["target"] != [], 5, "no target"
        )
        # the response says what to give up, and the member keeps it
        one.client().send_heartbeat("team", one.id, one.epoch)
        one.reported = None  # its next heartbeat has all fields, as after a lost response
        found = self.get("/v1/groups/team")
        self.assertEqual(found["state"], "Reconciling")
        old, new = found["members"]
        self.assertEqual(old["state"], "revoking")
        (revoking,) = old["revoking"]
        self.assertEqual((len(revoking["partitions"]), new["assignment"]), (3, []))
        self.assertEqual(new["target"], [{"topic": "jobs", "partitions": revoking["partitions"]}])
        rows = self.get("/v1/groups/team/ownerships")["ownerships"]
        self.assertEqual([r["partition"] for r in rows if r["revoking"]], revoking["partitions"])
        consumers.settle([one, two], 6)
        after = self.owners("team")
        for partition, (who, number) in after.items():
            owner, response = next(
                (m, n)
                for m in (one, two)
                for (_, p), n in m.numbers.items()
                if p == partition[1] and p in {q for _, q in m.owned}
            )
            self.assertEqual((who, number), (owner.id, response))
            if owner is one:
                self.assertEqual(number, before[partition][1])
            else:
                self.assertGreater(number, before[partition][1])
        self.assertEqual(
            [g["group"] for g in self.get("/v1/groups?type=consumer")["groups"]], ["team"]
        )
        for limit, pages in ((1, 6), (4, 2), (6, 1)):
            rows, count = http_api.pages(
                self.cluster, self.leader, "/v1/groups/team/ownerships", "ownerships", limit
            )
            self.assertEqual([r["partition"] for r in rows], list(range(6)))
            self.assertEqual(count, pages)
        self.cluster.kill(self.leader)
        self.leader = self.cluster.wait_leader(other_than=self.leader)
        self.assertEqual(self.owners("team"), after)

    def owners(self, group):
        return {
            (r["topic"], r["partition"]): (r["member_id"], r["owner_epoch"])
            for r in self.get(f"/v1/groups/{group}/ownerships")["ownerships"]
        }

    def test_offsets(self):
        self.cluster.create_topic("jobs", 3)
        self.cluster.create_topic("other", 1)
        now_ms = int(time.time() * 1000)
        with groups.connect(self.cluster, self.leader) as client:
            client.commit("ahead", {("jobs", 1): 100})
            client.commit("g", {("other", 0): 7, ("jobs", 2): 5, ("jobs", 1): 40})
            found = self.get("/v1/groups/g/offsets")  # at once, because the read is linearizable
        self.assertEqual(found["group"], "g")
        rows = [
            (r["topic"], r["partition"], r["committed"], r["end"], r["lag"])
            for r in found["offsets"]
        ]
        self.assertEqual(
            rows,
            [
                ("jobs", 0, None, None, None),
                ("jobs", 1, 40, None, None),
                ("jobs", 2, 5, None, None),
                ("other", 0, 7, None, None),
            ],
        )
        for row in found["offsets"][1:]:
            self.assertRegex(row["committed_at"], r"^20\d\d-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$")
            self.assertEqual((row["metadata"], row["time_lag_ms"]), ("", None))
        for limit, pages in ((1, 4), (3, 2), (4, 1)):
            items, count = http_api.pages(
                self.cluster, self.leader, "/v1/groups/g/offsets", "offsets", limit
            )
            self.assertEqual(
                [(r["topic"], r["partition"], r["committed"]) for r in items],
                [row[:3] for row in rows],
            )
            self.assertEqual(count, pages)
        for text, low, high in (
            (f"ts={now_ms - 5000}", 5000, 30000),
            (f"a=1,ts={now_ms + 60000}", 0, 0),
            ("xts=5", None, None),
            ("ts=", None, None),
            ("ts=5x", None, None),
        ):
            with groups.connect(self.cluster, self.leader) as client:
                client.send(groups.OFFSET_COMMIT, 2, commit_with("g", "jobs", 0, 9, text))
                client.receive()
            lag = [
                r
                for r in self.get("/v1/groups/g/offsets")["offsets"]
                if (r["topic"], r["partition"]) == ("jobs", 0)
            ][0]["time_lag_ms"]
            if low is None:
                self.assertIsNone(lag, text)
            else:
                self.assertTrue(low <= lag <= high, (text, lag))
        with groups.connect(self.cluster, self.leader) as client:
            client.delete_topics(["jobs"])
        self.assertEqual(
            [r["topic"] for r in self.get("/v1/groups/g/offsets")["offsets"]], ["other"]
        )

    def test_lists(self):
        names = [f"g-{i:02}" for i in range(25)] + ["other", "a/b c%é"]
        self.cluster.create_topic("jobs", 1)
        with groups.connect(self.cluster, self.leader) as client:
            for name in names:
                client.commit(name, {("jobs", 0): 1})
        self.member(self.cluster, "live", "m")
        member = self.member(self.cluster, "live", "n")
        groups.rebalance([member], [("jobs", 0)])
        found = self.get("/v1/groups")["groups"]
        self.assertEqual([g["group"] for g in found], names + ["live"])
        for limit, count in ((1, 28), (7, 4), (28, 1), (500, 1)):
            paged, pages = http_api.pages(self.cluster, self.leader, "/v1/groups", "groups", limit)
            self.assertEqual(([g["group"] for g in paged], pages), (names + ["live"], count))
        some, _ = http_api.pages(self.cluster, self.leader, "/v1/groups?prefix=g-1", "groups", 3)
        self.assertEqual([g["group"] for g in some], names[10:20])
        self.assertEqual(
            [g["group"] for g in self.get("/v1/groups?state=stable")["groups"]], ["live"]
        )
        self.assertEqual(len(self.get("/v1/groups?state=Empty&type=Classic")["groups"]), 27)
        # Any name has a path, whatever bytes are in it.
        strange = found[26]
        self.assertEqual(strange["path"], "/v1/groups/a%2Fb%20c%25%C3%A9")
        self.assertEqual(self.get(strange["path"])["group"], "a/b c%é")
        self.assertEqual(self.get(strange["path"] + "/offsets")["group"], "a/b c%é")
        self.assertEqual(len(self.get("/v1/groups?prefix=a%2Fb+c%25")["groups"]), 1)

    def test_names_that_are_no_text(self):
        with groups.connect(self.cluster, self.leader) as client:
            self.cluster.create_topic("jobs", 1)
            client.send(groups.OFFSET_COMMIT, 2, commit_with(b"\xff\x00.", "jobs", 0, 9, b"\xc0z"))
            client.receive()
        (found,) = self.get("/v1/groups")["groups"]
        self.assertEqual((found["group"], found["path"]), ("\ufffd\0.", "/v1/groups/%FF%00."))
        self.assertEqual(self.get("/v1/groups/%ff%00.")["group"], "\ufffd\0.")
        (row,) = self.get("/v1/groups/%ff%00./offsets")["offsets"]
        self.assertEqual(row["metadata"], "\ufffdz")

    def test_topics(self):
        for i in range(5):
            self.cluster.create_topic(f"t-{i}", 3 + i)
        with groups.connect(self.cluster, self.leader) as client:
            client.commit("g", {("t-1", 2): 17})
        found = self.get("/v1/topics")["topics"]
        self.assertEqual(
            [(t["topic"], t["partition_count"]) for t in found],
            [(f"t-{i}", 3 + i) for i in range(5)],
        )
        self.assertTrue(all(re.fullmatch(r"[\w-]{22}", t["id"]) for t in found))
        self.assertEqual(
            http_api.pages(self.cluster, self.leader, "/v1/topics", "topics", 2), (found, 3)
        )
        self.assertEqual(len(self.get("/v1/topics?prefix=t-4")["topics"]), 1)
        one = self.get("/v1/topics/t-1")
        self.assertEqual(
            [(p["partition"], p["end"]) for p in one["partitions"]],
            [(p, None) for p in range(4)],
            "a commit is no end",
        )
        self.assertEqual(
            http_api.pages(self.cluster, self.leader, "/v1/topics/t-1", "partitions", 3),
            (one["partitions"], 2),
        )

    def test_what_is_not_there(self):
        for target, name, code in (
            ("/v1/groups/none", "GROUP_ID_NOT_FOUND", 69),
            ("/v1/groups/none/offsets", "GROUP_ID_NOT_FOUND", 69),
            ("/v1/topics/none", "UNKNOWN_TOPIC_OR_PARTITION", 3),
        ):
            found = self.get(target, 404)
            self.assertEqual((found["error"], found["error_code"]), (name, code))
            self.assertIn('"none"', found["message"])


def commit_with(group, topic, partition, offset, metadata):
    """The body of an OffsetCommit v2 with metadata. Texts may be bytes."""

    def text(value):
        raw = value if isinstance(value, bytes) else value.encode()
        return groups.int16(len(raw)) + raw

    row = groups.int32(partition) + groups.int64(offset) + text(metadata)
    return (
        text(group)
        + groups.int32(-1)
        + text("")
        + groups.int64(-1)
        + groups.array([text(topic) + groups.array([row])])
    )
