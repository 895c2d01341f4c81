"""Users on real nodes: Kafka's calls, the admin port, rosterctl, the first user, and what each node
knows when.

Tests the limits LIMIT_USERS, LIMIT_USER_NAME_BYTES, LIMIT_ROUNDS_MIN, LIMIT_ROUNDS_MAX,
LIMIT_SALT_BYTES_MIN, LIMIT_SALT_BYTES_MAX and LIMIT_USER_CHANGES.
"""

import base64
import hashlib
import os
import signal
import subprocess

from tests.harness import base, http_api, logins
from tests.harness.logins import PLAIN, SHA_256, SHA_512, alter, deletion, describe, upsertion
from tests.harness.programs import ROSTERCTL, ROSTERD
from tests.integration.security import sasl
from tests.integration.security.sasl import FAILED

INVALID, POLICY, NOT_CONTROLLER, NOT_FOUND, DUPLICATE, UNACCEPTABLE = 42, 44, 41, 91, 92, 93


def cheap(name, **options):
    """A credential that no password fits."""
    return upsertion(name, None, **{"salted": bytes(32), **options})


class Calls(sasl.SaslTest):
    def test_alter_and_describe(self):
        self.begin()
        tool = self.tool
        self.assertEqual(describe(tool), {"alice": {1: 4096, 2: 4096}})
        for options, error in (
            ({"rounds": 4095}, UNACCEPTABLE),
            ({"rounds": 16384}, 0),
            ({"rounds": 16385}, UNACCEPTABLE),
            ({"salt": bytes(7)}, UNACCEPTABLE),
            ({"salt": bytes(8)}, 0),
            ({"salt": bytes(256)}, 0),
            ({"salt": bytes(257)}, UNACCEPTABLE),
            ({"mechanism": 3}, 33),
            ({"mechanism": 0}, 33),
            ({"salted": bytes(31)}, UNACCEPTABLE),
            ({"salted": b""}, UNACCEPTABLE),
            ({"mechanism": 2}, UNACCEPTABLE),
        ):
            self.assertEqual(alter(tool, [cheap("bob", **options)]), {"bob": error}, options)
        names = {
            "": UNACCEPTABLE,
            "*": UNACCEPTABLE,
            "ANONYMOUS": UNACCEPTABLE,
            "kafka:ann": UNACCEPTABLE,
            "a\nb": UNACCEPTABLE,
            "n" * 256: UNACCEPTABLE,
            "n" * 255: 0,
        }
        self.assertEqual(alter(tool, map(cheap, names)), names)
        self.assertEqual(
            alter(
                tool,
                [cheap("x"), cheap("x"), cheap("bob"), cheap("y")],
                [deletion("bob"), deletion("y", SHA_512), deletion("n" * 255)],
            ),
            {"x": DUPLICATE, "bob": DUPLICATE, "y": NOT_FOUND, "n" * 255: 0},
        )
        self.assertEqual(alter(tool, deletions=[deletion("alice")]), {"alice": 0})
        self.assertEqual(describe(tool, []), {"alice": {2: 4096}, "bob": {1: 4096}})
        self.assertEqual(
            describe(tool, ["alice", "y", "bob", "bob"]),
            {"alice": {2: 4096}, "y": NOT_FOUND, "bob": DUPLICATE},
        )
        self.assertEqual(
            [self.outcome("alice", "secret", each) for each in (SHA_256, SHA_512, PLAIN)],
            [FAILED, 0, 0],
        )
        self.assertIn("why=no-credential-for-mechanism", self.log())
        self.assertEqual(len(describe(tool, map(str, range(1000)))), 1000)
        self.assertEqual(self.outcome_of(lambda: describe(tool, map(str, range(1001)))), INVALID)

    def test_limits(self):
        self.begin(settings={"log.level": "warn"})
        self.assertEqual(
            set(alter(self.tool, [cheap(str(i)) for i in range(101)]).values()), {INVALID}
        )
        errors = {}
        for first in range(0, 10_000, 100):
            errors.update(alter(self.tool, [cheap(str(first + i)) for i in range(100)]))
        self.assertEqual({name: error for name, error in errors.items() if error}, {"9999": POLICY})
        self.assertEqual(alter(self.tool, [cheap("7")]), {"7": 0})
        self.assertEqual(len(describe(self.tool)), 10_000)

    def test_the_calls_need_permissions(self):
        self.begin(
            settings={
                "authorizer.class.name": "StandardAuthorizer",
                "super.users": "User:ANONYMOUS",
            }
        )
        alice = self.logged_in()
        self.assertEqual(alter(alice, [cheap("eve")]), {"eve": 31})
        self.assertEqual(self.outcome_of(lambda: describe(alice)), 31)


class Nodes(sasl.SaslTest):
    def test_each_node_knows_at_once_and_for_ever(self):
        self.begin(
            3, {"raft.snapshot.threshold.bytes": 65536, "raft.snapshot.trailing.bytes": 4096}
        )
        cluster, leader = self.cluster, self.cluster.wait_leader()
        near, far = (i for i in cluster.ids if i != leader)
        self.assertEqual(
            alter(self.connect(near, "PLAINTEXT"), [cheap("x")]), {"x": NOT_CONTROLLER}
        )
        for i in range(6):
            mechanism = (SHA_256, PLAIN)[i % 2]
            alter(self.tool, [upsertion("bob", str(i))])
            self.assertEqual(self.outcome("bob", str(i), mechanism, node=near), 0)
            alter(self.tool, [upsertion("bob", "next")])
            self.assertEqual(self.outcome("bob", str(i), mechanism, node=far), FAILED)
        self.a_deletion_closes_connections()
        salt = os.urandom(16)
        cluster.kill(far)
        alter(self.tool, [upsertion("carol", "the-password", salt=salt)])

        def grow_log():
            alter(self.tool, [cheap(str(i), salt=os.urandom(256)) for i in range(100)])
            return int(base.status(cluster, leader)["log_bytes"])

        for _ in range(7):
            grow_log()
        self.wait(lambda: grow_log() < 65536, 10, "no snapshot")
        self.a_starting_node_lets_logins_wait(far)
        self.assertEqual(len(set(base.settled(cluster).values())), 1)
        salted = hashlib.pbkdf2_hmac("sha256", b"the-password", salt, 4096)
        backup = http_api.get(cluster, leader, "/v1/backup").body
        self.without_a_leader_nobody_is_rejected(cluster.wait_leader())
        cluster.kill(leader)  # A node that runs may rename or remove a file that is listed.
        files = [
            each.read_bytes() for each in cluster.node_dir(leader).rglob("*") if each.is_file()
        ]
        for data in (backup, *files):
            self.assertFalse(salted in data or b"the-password" in data)
        self.assertIn(b"carol", backup)

    def test_a_new_password_closes_the_connections_of_its_mechanism(self):
        self.begin(3)
        leader = self.cluster.wait_leader()

        def connections(password, mechanism):
            return [self.logged_in("alice", password, mechanism, node=i) for i in self.cluster.ids]

        def check(change, closed, kept):
            """The first client to be closed makes the change, and still gets its response."""
            self.assertEqual(alter(closed[leader - 1], **change), {"alice": 0})
            for client in closed:
                self.assert_closed(client)
            for client in kept:
                client.metadata([])

        # PLAIN is checked against SCRAM-SHA-256, while the user has that.
        sha_256, sha_512, plain = (connections("secret", m) for m in (SHA_256, SHA_512, PLAIN))
        check({"upsertions": [upsertion("alice", "new", SHA_512)]}, sha_512, sha_256 + plain)
        sha_512 = connections("new", SHA_512)
        check({"upsertions": [upsertion("alice", "new")]}, sha_256 + plain, sha_512)
        sha_256, plain = (connections("new", m) for m in (SHA_256, PLAIN))
        check({"deletions": [deletion("alice")]}, sha_256 + plain, sha_512)
        self.assertIn('user="alice" why=password-changed', self.log(leader))

        plain = connections("new", PLAIN)
        self.assertEqual(alter(self.tool, [upsertion("alice", "new")]), {"alice": 0})
        connections("new", SHA_256)  # so each node has applied that
        for client in sha_512 + plain:
            client.metadata([])

    def a_deletion_closes_connections(self):
        victims = [self.logged_in("bob", "next", node=i) for i in self.cluster.ids]
        others = [self.logged_in(node=i) for i in self.cluster.ids]
        logins.set_user(self.tool, "dave", "secret")
        self.assertEqual(
            alter(victims[self.cluster.wait_leader() - 1], [], [deletion("bob")]), {"bob": 0}
        )
        logins.set_user(self.tool, "bob", "next")
        for client in victims:
            self.assert_closed(client)
        for client in others:
            client.metadata([])

    def a_starting_node_lets_logins_wait(self, node):
        def connected():
            try:
                return self.connect(node)
            except ConnectionError:
                return None

        self.cluster.spawn(node)
        logins.login(self.wait(connected, 20, "it does not listen"), "carol", "the-password")

    def without_a_leader_nobody_is_rejected(self, leader):
        last, other = (i for i in self.cluster.ids if i != leader)
        self.cluster.kill(other)
        self.cluster.kill(leader)
        clients = {claim: self.connect(last) for claim in ("secret", "wrong")}
        for password, client in clients.items():
            logins.handshake(client, PLAIN)
            logins.step_begin(client, "\0alice\0" + password)
        self.assertEqual(self.outcome("alice", "wrong", node=last), "closed")
        self.assertEqual(
            [self.outcome_of(lambda: logins.step_end(client)) for client in clients.values()],
            [0, "closed"],
        )
        self.assertIn("login_undecided", self.log(last))


class Tools(sasl.SaslTest):
    def ctl(self, *args, stdin=""):
        done = subprocess.run(
            [ROSTERCTL, "-b", f"127.0.0.1:{self.cluster.admin_ports[1]}", "user", *map(str, args)],
            input=stdin,
            text=True,
            capture_output=True,
            check=False,
        )
        return done.returncode, done.stdout

    def test_rosterctl_and_the_admin_port(self):
        self.start(1, {"log.level": "debug"})
        file = self.cluster.directory / "password"
        file.write_text("from the-file\r\nmore\n")
        self.assertEqual(self.ctl("add", "a/b", stdin="the-first\n"), (0, "user a/b added\n"))
        self.assertEqual(self.ctl("add", "a/b", stdin="the-second")[0], 1)
        self.assertEqual(self.outcome("a/b", "the-first", SHA_512), 0)
        self.assertEqual(self.ctl("passwd", "a/b", "--new-password-file", file)[0], 0)
        self.assertEqual(self.outcome("a/b", "from the-file"), 0)
        status, password = self.ctl("add", "c", "--generate")
        self.assertEqual((status, self.outcome("c", password.rstrip("\n"))), (0, 0))
        self.assertEqual(
            [
                self.ctl(*args)[0]
                for args in (
                    ("add", "d"),
                    ("add", "d", "password"),
                    ("passwd", "d", "--generate"),
                    ("delete", "d", "--execute"),
                    ("add", "d", "--new-password-file", file.parent / "none"),
                )
            ],
            [2, 2, 1, 1, 2],
        )
        alter(self.connect(1, "PLAINTEXT"), [cheap("half")])
        self.assertEqual(
            [line.split() for line in self.ctl("list")[1].splitlines()[1:]],
            [["a/b", "4096", "4096"], ["c", "4096", "4096"], ["half", "4096", "-"]],
        )
        users, _ = http_api.pages(self.cluster, 1, "/v1/users", "users", 2)
        self.assertEqual([user["user"] for user in users], ["a/b", "c", "half"])
        self.assertEqual(self.ctl("delete", "--execute", "half"), (0, "user half deleted\n"))
        for password, status in (("", 400), ("a\0", 400), ("p" * 1025, 400), ("p" * 1024, 201)):
            found = http_api.post(self.cluster, 1, "/v1/users", {"user": "e", "password": password})
            self.assertEqual(found.status, status)
        self.assertNotIn("the-fi", self.log())


class FirstUsers(sasl.SaslTest):
    def prepare(self, text):
        self.make(1)
        self.file = self.cluster.directory / "users"
        self.file.touch(0o640)
        self.file.write_text(text)
        self.configure({"scram.bootstrap.file": self.file})

    def restart(self, settings):
        self.cluster.kill(1, signal.SIGTERM)
        self.configure(settings)
        self.cluster.start()

    def test_the_file_counts_only_without_users_or_on_request(self):
        salted = hashlib.pbkdf2_hmac("sha512", b"hidden", b"the salt", 5000)
        self.prepare(
            '# first\nadmin:a:b,c\n\nSCRAM-SHA-256=[name=kafka,password="k=1"]\n'
            f'SCRAM-SHA-512=[name=s,iterations=5000,salt="{logins.b64(b"the salt")}",'
            f'saltedpassword="{base64.b64encode(salted).decode()}"]'
        )
        self.cluster.start()
        for claim in (
            ("admin", "a:b,c"),
            ("admin", "a:b,c", SHA_512),
            ("kafka", "k=1"),
            ("s", "hidden", SHA_512),
        ):
            self.assertEqual(self.outcome(*claim), 0, claim)
        logins.set_user(self.logged_in("admin", "a:b,c"), "admin", "forgotten")
        self.restart({})
        self.assertEqual(self.outcome("admin", "a:b,c"), FAILED)
        self.restart({"scram.bootstrap.overwrite": "true"})
        self.wait_log(self.cluster, 1, "bootstrap_users_overwritten")
        logins.set_user(self.logged_in("admin", "a:b,c"), "admin", "changed")
        admin = self.logged_in("admin", "changed")

        # Without any user, the first password would return.
        others = [deletion("kafka"), deletion("s", SHA_512)]
        errors = alter(admin, [], [*others, deletion("admin"), deletion("admin", SHA_512)])
        self.assertEqual(errors, {"kafka": 0, "s": 0, "admin": POLICY})
        self.assertEqual(self.outcome("admin", "a:b,c"), FAILED)
        self.assertEqual(self.outcome("admin", "changed"), 0)

    def test_concurrent_requests_leave_the_last_user(self):
        self.prepare("ann:first\n")
        self.cluster.start()
        self.logged_in("ann", "first")
        clients = [self.connect(listener="PLAINTEXT") for _ in range(3)]
        logins.set_user(clients[0], "ann", "changed")
        self.assertEqual(alter(clients[0], [cheap("bob")]), {"bob": 0})
        for client in clients:
            describe(client)  # the node has accepted the connection

        # Neither of the requests for ann deletes her by itself. The node reads all three at once.
        removals = deletion("bob"), deletion("ann"), deletion("ann", SHA_512)
        self.cluster.kill(1, signal.SIGSTOP)
        for client, removal in zip(clients, removals, strict=True):
            logins.alter_begin(client, [], [removal])
        self.cluster.kill(1, signal.SIGCONT)
        errors = [error for client in clients for error in logins.alter_end(client).values()]
        self.assertEqual(sorted(errors), [0, 0, POLICY])
        self.assertEqual(self.outcome("ann", "first"), FAILED)

    def problem(self, *flags):
        return subprocess.run(
            [ROSTERD, "--config", self.cluster.config(1), "--check-config", *flags],
            text=True,
            capture_output=True,
            check=False,
        ).stderr

    def test_mistakes_are_named_without_the_password(self):
        self.prepare("")
        many = "".join(f"SCRAM-SHA-256=[name={i},password=p]\n" for i in range(20))
        for text, phrases in (
            ("", "contains no users"),
            ("\nthe-password", "users:2: expected NAME"),
            ("a:", "a password must be"),
            ("*:p", "invalid user name"),
            ("a:p\na:q", ":2: an earlier line"),
            (many, None),
            (many + "a:p", ":21: the file has too many"),
            ("a:p\n".ljust(65536), None),
            ("a:p\n".ljust(65537), "too long"),
            ("SCRAM-SHA-256=[name=a,password=p,the-password]", "not contain a comma"),
            ("SCRAM-SHA-256=[name=a,password=p,iterations=1]", "iterations must"),
        ):
            self.file.write_text(text)
            found = self.problem()
            self.assertTrue(phrases in found if phrases else found == "", (text, found))
            self.assertNotIn("the-password", found)
        self.file.chmod(0o644)
        self.assertIn("chmod 600", self.problem())
        found = self.problem(
            "--sasl.enabled.mechanisms=GSSAPI", "--sasl.oauthbearer.jwks.endpoint.url=file:/keys"
        )
        self.assertIn("GSSAPI", found)
        self.assertIn("sasl.oauthbearer.expected.audience", found)
