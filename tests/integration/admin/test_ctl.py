"""rosterctl with real nodes: tables and JSON, exit statuses, and the list of nodes."""

import json
import signal
import time
import unittest

from tests.harness import base, consumers, groups, http_api, timing
from tests.harness.programs import OK, REJECTED, UNREACHABLE, USAGE, rosterctl, rows


class Alone(unittest.TestCase):
    """What needs no cluster."""

    def test_usage(self):
        for args, phrase in (
            ((), "no command specified"),
            (("nothing",), "unknown command 'nothing';"),
            (("group",), "unknown command 'group';"),
            (("group", "describe"), "usage: rosterctl group describe GROUP"),
            (("cluster", "status", "x"), "usage: rosterctl cluster status\n"),
            (("cluster", "ad", "4"), "Did you mean:\n  rosterctl cluster"),
            (("cluster", "status", "--prefix", "x"), "status has no option --prefix"),
            (
                ("group", "list", "--prefix", "x", "--partitions", "3"),
                "group list has no option --partitions",
            ),
            (("group", "list", *["--prefix", "x"] * 2), "--prefix was specified more than once"),
            (("-b", "a", "work", "--group", "g"), "must follow the command name"),
            (("group", "list", "--wrong"), "--wrong"),
            (("-o", "xml", "cluster", "status"), "xml"),
            (("--timeout", "0s", "cluster", "status"), "from 1"),
            (("-b", "a b", "cluster", "status"), "separated by commas"),
            (("-b", "a,,b", "cluster", "status"), "separated by commas"),
            (("-b", "http://a/v1", "cluster", "status"), "separated by commas"),
            (("-b", "http:///", "cluster", "status"), "separated by commas"),
            (("-b", ",".join(["h"] * 65), "cluster", "status"), "more than 64"),
            (("topic", "create", "t", "--partitions", "0"), "positive integer"),
            (("shard", "split", "t", "x/y"), "NAME=END"),
            (("shard", "split", "t", "1="), "NAME=END"),
            (("shard", "split", "t", "=1"), "NAME=END"),
            (("shard", "merge", "t", "1"), "usage"),
            (("shard", "end", "t", "1"), "expected NAME=END, not 1"),
            (("shard", "create", "t", "a b"), "invalid shard name"),
            (("shard", "create", "t", "a", "--weight", "x"), "from 0 to"),
            (("shard", "delete", "t/a", "u/b"), "u/b does not begin with t/"),
            (("shard", "delete", "t/a", "b"), "b does not begin with t/"),
            (("shard", "delete", "t", "tt/a"), "invalid shard name"),
            (("shard", "merge", "t/a"), "usage"),
            (("group", "set", "g", "--start-from", "now"), "earliest, latest or default"),
            (("shard", "holders", "t", "x/y"), "a shard's name or number"),
        ):
            done = rosterctl(*args)
            self.assertEqual(done.returncode, USAGE, (args, done))
            self.assertIn(phrase, done.stderr, args)
            self.assertEqual(done.stdout, "", args)

    def test_suggestions(self):
        for args, meant in (
            ("topics", "topic list"),
            ("groups", "group list"),
            ("list groups", "group list"),
            ("shards t", "shard list TOPIC"),
            ("verify f", "backup verify FILE"),
            ("restore f", "backup restore FILE"),
            ("recover f", "cluster recover FILE"),
            ("group descibe g", "group describe GROUP"),
            ("shard unpin g", "group unpin GROUP TOPIC/SHARD"),
            ("member drain g", "group drain GROUP [MEMBER]"),
            ("shard rm t", "shard delete TOPIC NAME..."),
            ("group health", "doctor [GROUP]"),
            ("topic rm t", "topic delete TOPIC"),
        ):
            self.assertEqual(
                rosterctl(*args.split()).stderr.splitlines()[1:],
                ["Did you mean:", f"  rosterctl {meant}"],
            )
        self.assertEqual(
            rosterctl("cron", "g").stderr.splitlines()[2:],
            ["  rosterctl cron list", "  rosterctl cron run GROUP [TOPIC/SHARD]"],
        )
        self.assertNotIn("Did you mean", rosterctl("nothing").stderr)

    def test_nobody_there(self):
        began = time.monotonic()
        done = rosterctl("-b", "127.0.0.1:1,127.0.0.1:2", "--timeout", "2s", "cluster", "status")
        self.assertEqual(done.returncode, UNREACHABLE, done)
        self.assertIn("no node responded within 2s", done.stderr)
        took_s = time.monotonic() - began
        self.assertGreater(took_s, 1.5)
        timing.at_most(self, "nobody there", took_s, 6)
        self.assertEqual(
            rosterctl(
                "-b", "127.0.0.1:1", "--timeout", "1s", "topic", "delete", "--execute", "t"
            ).returncode,
            UNREACHABLE,
        )


class Ctl(http_api.AdminTest):
    def setUp(self):
        super().setUp()
        self.cluster = self.start(3)
        self.leader = self.cluster.wait_leader()
        base.settled(self.cluster)
        self.bootstrap = ",".join(f"127.0.0.1:{p}" for p in self.cluster.admin_ports.values())

    def ctl(self, *args, status=OK, bootstrap=None):
        done = rosterctl(*args, ROSTER_BOOTSTRAP=bootstrap or self.bootstrap)
        self.assertEqual(done.returncode, status, done)
        return done

    def json(self, *args):
        return json.loads(self.ctl(*args, "-o", "json").stdout)

    def test_cluster(self):
        for i in self.cluster.ids:  # any node will do
            done = self.ctl(
                "cluster",
                "status",
                "-o",
                "wide",
                bootstrap=f"127.0.0.1:{self.cluster.admin_ports[i]}",
            )
            self.assertRegex(
                done.stdout, rf"^CLUSTER roster-test  LEADER {self.leader}  TERM \d+  "
            )
            table = rows(done.stdout.split("\n\n")[1])
            self.assertEqual(
                table[0],
                [
                    "NODE",
                    "ROLE",
                    "UP",
                    "VOTES",
                    "INDEX",
                    "CLIENTS",
                    "ADMIN",
                    "RACK",
                    "CONFIG-EPOCH",
                    "DISK-FREE",
                    "CLOCK",
                    "PEER-TLS",
                    "CERTIFICATE",
                    "VERSION",
                ],
            )
            self.assertEqual([r[1] for r in table[1:]].count("leader"), 1)
            self.assertEqual(
                table[i],
                [
                    str(i),
                    "leader" if i == self.leader else "follower",
                    "yes",
                    "yes",
                    table[i][4],
                    f"127.0.0.1:{self.cluster.ports[i]}",
                    f"127.0.0.1:{self.cluster.admin_ports[i]}",
                    "-",
                    *table[i][8:],
                ],
            )
        self.assertRegex(done.stdout, r" 0 +[\d.]+GiB +[+-]\d+ms +secret +- +\d+\.\d+")
        self.assertEqual(self.json("cluster", "status")["leader_id"], self.leader)

    def test_a_url_may_end_with_a_slash(self):
        self.ctl(
            "cluster",
            "status",
            bootstrap=",".join(
                f"http://127.0.0.1:{port}/" for port in self.cluster.admin_ports.values()
            ),
        )

    def test_mistakes_of_a_new_user(self):
        kafka = f"127.0.0.1:{self.cluster.ports[self.leader]}"
        work = ("--group", "g", "--topic", "jobs", "--", "true")
        for args in (("cluster", "status"), ("topic", "create", "t")):
            self.assertIn(
                f"{kafka} is a port for Kafka clients",
                self.ctl(*args, status=USAGE, bootstrap=kafka).stderr,
            )
        for port in (kafka, self.bootstrap):
            self.assertIn(
                "work needs the port for workers",
                self.ctl("work", "-b", port, *work, status=USAGE).stderr,
            )

    def test_topics_and_shards(self):
        self.assertEqual(
            self.ctl("topic", "create", "jobs", "--partitions", "2").stdout,
            "topic jobs created with 2 partitions\n",
        )
        self.assertIn("already exists", self.ctl("topic", "create", "jobs", status=REJECTED).stderr)
        self.assertEqual(self.json("topic", "create", "other")["partition_count"], 1)
        self.assertEqual(
            [r[:2] for r in rows(self.ctl("topic", "list").stdout)],
            [["TOPIC", "PARTITIONS"], ["jobs", "2"], ["other", "1"]],
        )
        self.assertEqual(
            [t["topic"] for t in self.json("topic", "list", "--prefix", "o")["topics"]], ["other"]
        )
        self.assertEqual(
            self.ctl("shard", "end", "jobs", "0=10", "1=20").stdout, "topic jobs: end reported\n"
        )
        self.assertEqual(
            self.ctl("shard", "split", "jobs", "0").stdout, "topic jobs: split, children 2 and 3\n"
        )
        self.assertEqual(
            self.ctl("shard", "merge", "jobs", "1=25", "2=5").stdout,
            "topic jobs: merged, children 4\n",
        )
        self.assertEqual(self.ctl("shard", "seal", "jobs", "3=7").stdout, "topic jobs: sealed\n")
        table = rows(self.ctl("shard", "list", "jobs").stdout.split("\n\n")[1])
        self.assertEqual(
            table,
            [
                ["PARTITION", "STATE", "LOG-END-OFFSET", "PARENTS", "CHILDREN"],
                ["0", "sealed", "10", "-", "2,3"],
                ["1", "sealed", "25", "-", "4"],
                ["2", "sealed", "5", "0", "4"],
                ["3", "sealed", "7", "0", "-"],
                ["4", "active", "-", "1,2", "-"],
            ],
        )
        self.assertEqual(
            self.json("shard", "split", "jobs", "4=1"), {"topic": "jobs", "children": [5, 6]}
        )
        with groups.connect(self.cluster, self.leader) as client:
            client.commit("slow", {("jobs", 0): 3})
            client.commit("far", {("other", 0): 50})
        self.assertRegex(
            self.ctl("shard", "holders", "jobs", "0").stdout,
            r"STATE sealed  END 10  GROUPS 1\n\nGROUP +CURRENT-OFFSET\nslow +3\n",
        )
        self.ctl("shard", "seal", "other", "0=1")
        self.assertRegex(self.ctl("shard", "list", "other").stdout, r"\n0 +(sealed|retired) +1 ")
        self.ctl("shard", "split", "jobs", "0=11", status=REJECTED)
        self.ctl("shard", "split", "none", "0=10", status=REJECTED)
        self.assertEqual(
            self.ctl("topic", "delete", "--execute", "jobs").stdout, "topic jobs deleted\n"
        )
        self.assertEqual(
            self.json("topic", "delete", "--execute", "other"), {"topic": "other", "deleted": True}
        )
        self.assertIn(
            'Topic "jobs" not found', self.ctl("shard", "list", "jobs", status=REJECTED).stderr
        )

    def test_a_shard_may_be_written_as_workers_write_it(self):
        self.assertIn(
            "topic bots: 4 shards created",
            self.ctl("shard", "create", *(f"bots/{name}" for name in "abcd")).stdout,
        )
        self.ctl("shard", "create", "bots", "bots/e", "f")
        self.ctl("shard", "end", "bots/a=1", "bots/f=6")
        self.ctl("shard", "split", "bots/a", "--children", "g,h")
        self.ctl("shard", "merge", "bots/b=2", "bots/c=3", "--children", "i")
        self.ctl("shard", "seal", "bots", "bots/d=4")
        self.assertIn("END 4", self.ctl("shard", "holders", "bots/d").stdout)
        self.assertEqual(
            [(s["name"], s["end"]) for s in self.json("shard", "list", "bots")["shards"]][:6],
            [("a", 1), ("b", 2), ("c", 3), ("d", 4), ("e", None), ("f", 6)],
        )
        self.assertIn(
            "1 shard marked for deletion", self.ctl("shard", "delete", "--execute", "bots/e").stdout
        )

    def test_groups(self):
        self.cluster.create_topic("jobs", 5)
        members = [self.member(self.cluster, "team", f"worker-{i}") for i in range(3)]
        groups.rebalance(members, [("jobs", p) for p in range(2)])
        members[0].commit({p: 7 for p in members[0].owned})
        with groups.connect(self.cluster, self.leader) as client:
            client.commit("ahead", {("jobs", 0): 50, ("jobs", 1): 50, ("jobs", 4): 9})
            client.commit("b é/%", {("jobs", 4): 3})
        table = rows(self.ctl("group", "list").stdout)
        self.assertEqual(
            table[0], ["GROUP", "TYPE", "STATE", "MEMBERS", "LAG", "TIME-LAG", "HEALTH"]
        )
        self.assertEqual([r[0] for r in table[1:]], ["ahead", "b", "team"])
        self.assertEqual(table[3][:4], ["team", "classic", "Stable", "3"])
        self.assertEqual(
            [g["group"] for g in self.json("group", "list", "--state", "stable")["groups"]],
            ["team"],
        )
        classic = self.json("group", "list", "--prefix", "b é/", "--type", "classic")
        self.assertEqual(len(classic["groups"]), 1)
        self.assertIn(
            "one of Empty, ", self.ctl("group", "list", "--state", "bogus", status=REJECTED).stderr
        )

        self.ctl("shard", "end", "jobs", "0=40", "1=40")
        done = self.ctl("group", "describe", "team", "-o", "wide")
        table = rows(done.stdout)
        self.assertEqual(
            " ".join(table[0]),
            "GROUP TOPIC PARTITION OFFSET END LAG TIME-LAG "
            "MEMBER HOST CLIENT-ID OWNER-EPOCH COMMIT-AGE STATUS ADDRESS MEMBER-ID",
        )
        self.assertEqual(done.stderr, "")
        for p in (0, 1):
            owner = next(m for m in members if ("jobs", p) in m.owned)
            offset = ["7", "40", "33"] if owner is members[0] else ["-", "40", "-"]
            self.assertEqual(
                table[1 + p][:6] + table[1 + p][7:-4],
                [
                    "team",
                    "jobs",
                    str(p),
                    *offset,
                    f"{owner.name}@127.0.0.1",
                    "127.0.0.1",
                    owner.name,
                    "-",
                ],
            )
            self.assertRegex(table[1 + p][-4], r"^\d+\.\ds$" if owner is members[0] else "^-$")
        idle = next(m for m in members if not m.owned)
        self.assertEqual(
            table[3:-1],
            [
                *(["team", "jobs", p, *"-" * 12] for p in "234"),
                [
                    "team",
                    *"-" * 6,
                    f"{idle.name}@127.0.0.1",
                    "127.0.0.1",
                    idle.name,
                    *"----",
                    idle.id,
                ],
            ],
        )
        found = self.json("group", "describe", "team")
        self.assertEqual((len(found["members"]), len(found["offsets"])), (3, 5))

        done = self.ctl("group", "describe", "b é/%")
        self.assertIn("has no active members", done.stderr)
        self.assertRegex(done.stdout.splitlines()[5], r"^jobs   4  +3(  +-){2}  +\S+s +-$")
        self.ctl("group", "describe", "none", status=REJECTED)
        self.assertEqual(
            self.json("group", "set", "g", "--start-from", "latest"),
            {"group": "g", "configured": True},
        )
        self.assertEqual(
            self.ctl("group", "set", "new one", "--start-from", "latest").stdout,
            "group new one configured\n",
        )
        self.assertIn(
            "has members", self.ctl("group", "delete", "--execute", "team", status=REJECTED).stderr
        )
        self.assertEqual(
            self.ctl("group", "delete", "--execute", "b é/%").stdout, "group b é/% deleted\n"
        )
        self.ctl("group", "delete", "--execute", "b é/%", status=REJECTED)

    def test_a_server_assigned_group(self):
        self.cluster.create_topic("jobs", 4)
        members = [
            consumers.Member(self.cluster, "team", f"w-{i}", asks_owner_epochs=True)
            for i in range(5)
        ]
        for member in members:
            self.addCleanup(member.close)
        consumers.settle(members, 4)
        busy = next(m for m in members if m.owned)
        busy.commit({("jobs", p): 7 for _, p in busy.owned})
        table = rows(self.ctl("group", "describe", "team", "-o", "wide").stdout)
        for p in range(4):
            owner = next(m for m in members if p in {q for _, q in m.owned})
            (number,) = [n for (_, q), n in owner.numbers.items() if q == p]
            offsets = ["7" if owner is busy else "-", "-", "-"]
            self.assertEqual(
                table[1 + p][:6] + table[1 + p][7:-4],
                [
                    "team",
                    "jobs",
                    str(p),
                    *offsets,
                    f"{owner.name}@127.0.0.1",
                    "127.0.0.1",
                    owner.name,
                    str(number),
                ],
            )
        idle = next(m for m in members if not m.owned)
        self.assertEqual(table[5][-1], idle.id)
        self.assertEqual(
            rows(self.ctl("group", "list").stdout)[1][:3], ["team", "consumer", "Stable"]
        )
        self.assertEqual(len(self.json("group", "describe", "team")["ownerships"]), 4)
        self.assertIn(
            "has members", self.ctl("group", "delete", "--execute", "team", status=REJECTED).stderr
        )

    def test_a_fenced_member_is_leaving(self):
        self.cluster.create_topic("jobs", 1)
        member = consumers.Member(self.cluster, "team", "w", instance="i")
        self.addCleanup(member.close)
        consumers.settle([member], 1)
        self.assertEqual(rows(self.ctl("group", "describe", "team").stdout)[1][-1], "stable")
        with groups.Coordinator(self.cluster) as operator:
            operator.request(lambda client: client.leave("team", [("", "i")]))
        row = rows(self.ctl("group", "describe", "team").stdout)[1]
        self.assertEqual((row[1], row[4], row[-1]), ("0", "i", "leaving"))

    def test_many_pages(self):
        self.cluster.create_topic("jobs", 1500)
        with groups.connect(self.cluster, self.leader) as client:
            client.commit("g", {("jobs", p): p for p in range(1500)})
        found = rows(self.ctl("group", "describe", "g").stdout)
        self.assertEqual(
            [(r[1], r[2]) for r in found[1:-1]], [(str(p), str(p)) for p in range(1500)]
        )
        self.assertEqual(len(self.json("shard", "list", "jobs")["shards"]), 1500)

    def test_nodes_come_and_go(self):
        """rosterctl skips dead nodes. While no node leads it waits, and changes nothing."""
        self.ctl("topic", "list", bootstrap=f"127.0.0.1:1,{self.bootstrap}")
        self.cluster.kill(self.leader)
        self.assertEqual(self.ctl("cluster", "status").returncode, OK)  # through the election
        left = [i for i in self.cluster.ids if i != self.leader]
        now = self.cluster.wait_leader(other_than=self.leader)
        other = next(i for i in left if i != now)
        self.cluster.kill(other, signal.SIGSTOP)
        where = f"127.0.0.1:{self.cluster.admin_ports[now]}"
        self.wait(
            lambda: http_api.get(self.cluster, now, "/v1/cluster").status == 503,
            20,
            "it still leads",
        )
        for args in (("topic", "create", "t"), ("topic", "list")):
            done = rosterctl("-b", where, *args, "--timeout", "2s")
            self.assertEqual(done.returncode, UNREACHABLE, done)
        self.cluster.kill(other, signal.SIGCONT)
        self.cluster.wait_leader()
        self.assertEqual(
            rows(self.ctl("topic", "list", bootstrap=where).stdout), [["TOPIC", "PARTITIONS", "ID"]]
        )
