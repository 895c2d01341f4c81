"""Users are created and deleted, get new passwords, and gain and lose their ACLs, while
clients try their present, former and wrong passwords on every node. It needs a SecureLab.

An account is a user with a group of the same name. Its changes are sequential, and end with the
first unknown outcome, so their order is known. The clients reach partitioned nodes, too.
checkers/access.py describes the journal.
"""

import concurrent.futures
import itertools
import json
import random
import threading
import time

from jepsen.lab.lab import ADMIN_PORT, WORKERS_PORT
from tests.harness import acls, logins, timing

READ_TOPIC, WRITE_TOPIC = "accounts-read", "accounts-write"
WRITES_MAX = 1000  # per account; each has its own partition, so none hides another
CHANGES_MAX = 12  # per account
ADMINS = 2
CONNECTIONS = 3  # that stay open to each node
TIMEOUT_S = 3.0
FINAL_S = 10 * timing.TIMEOUT_FACTOR
MECHANISMS = (logins.SHA_256, logins.SHA_512, logins.PLAIN)
AUTHENTICATION_FAILED = 58
KAFKA_OUTCOMES = {0: True, 29: False, 30: False}
# Authorization precedes the check that a group exists.
HTTP_OUTCOMES = {200: True, 204: True, 404: True, 403: False}


class Account:
    def __init__(self, name):
        self.name, self.password, self.is_granted = name, None, False
        self.passwords = ["never-set"]
        self.writes = itertools.count()


class Admin:
    """Changes one account after the other, with the admin API or Kafka's protocol."""

    def __init__(self, workload, name):
        self.workload, self.lab, self.name = workload, workload.lab, name
        self.rng = random.Random(f"{workload.seed}/{name}")

    def run(self):
        for number in itertools.count():
            account = Account(f"{self.name}-{number}")
            self.workload.accounts.append(account)
            for _ in range(self.rng.randint(1, CHANGES_MAX)):
                if not self.workload.sleep(self.rng.uniform(0.2, 1.5)):
                    return
                if not self.change(account):
                    break

    def change(self, account):
        """Returns whether the change was acknowledged."""
        kinds = (self.toggle_acls, self.toggle_acls, self.set_password, self.delete)
        kind = self.rng.choice(kinds) if account.password else self.set_password
        request, kafka_call = kind(account)
        begin = time.monotonic_ns()
        is_done = self.by_http(request) if self.rng.random() < 0.5 else self.by_kafka(kafka_call)
        self.workload.note(
            "change",
            account,
            begin,
            is_done or None,
            password=account.password,
            granted=account.is_granted,
        )
        return is_done

    def by_http(self, request):
        node = self.rng.choice(list(self.lab.nodes))
        return self.lab.http(node, ADMIN_PORT, *request, timeout_s=TIMEOUT_S)[0] in (200, 201, 204)

    def by_kafka(self, call):
        try:
            with self.lab.connect(self.lab.watch.led_by, TIMEOUT_S) as client:
                return not any(call(client))
        except OSError:
            return False

    # Each change returns its HTTP request, and a Kafka call that returns error codes

    @staticmethod
    def set_password(account):
        name, password = account.name, f"password-{len(account.passwords)}"
        request = (
            ("PUT", f"users/{name}/password", {"password": password})
            if account.password
            else ("POST", "users", {"user": name, "password": password})
        )
        account.password = password
        account.passwords.append(password)
        keys = (logins.upsertion(name, password, mechanism) for mechanism in logins.HASHES)
        return request, lambda client: logins.alter(client, list(keys)).values()

    @staticmethod
    def delete(account):
        account.password = None
        keys = [logins.deletion(account.name, mechanism) for mechanism in logins.HASHES]
        return (
            ("DELETE", f"users/{account.name}"),
            lambda client: logins.alter(client, deletions=keys).values(),
        )

    @staticmethod
    def toggle_acls(account):
        name, account.is_granted = account.name, not account.is_granted
        body = {"user": name, "allow": ["read"], "groups": [name], "topics": ["accounts-*"]}
        rules = [
            acls.allow(name, acls.READ, acls.GROUP, name),
            acls.allow(name, acls.READ, acls.TOPIC, "accounts-*"),
        ]
        if account.is_granted:
            return ("POST", "acls", body), lambda client: acls.create(client, rules)
        return (
            ("POST", "acls/delete", body),
            lambda client: [error for error, _ in acls.delete(client, rules)],
        )


class Client:
    """Tries accounts on one node. It keeps a few connections, which outlive changes."""

    def __init__(self, workload, i):
        self.workload, self.lab, self.i = workload, workload.lab, i
        self.node = self.lab.names[i]
        self.rng = random.Random(f"{workload.seed}/accounts/{i}")
        self.connections = {}  # by account, the oldest first

    def note(self, *more, **named):
        self.workload.note(*more, **named, node=self.node)

    def run(self):
        accounts = self.workload.accounts
        while self.workload.sleep(0.08):
            account = self.rng.choice(accounts[-self.rng.choice((ADMINS, 2 * ADMINS, 20)) :])
            password = self.rng.choice(account.passwords[-self.rng.choice((1, 1, 3)) :])
            self.rng.choice((self.try_sasl, self.try_http))(account, password)
            for connected in list(self.connections):
                self.try_connection(connected)

    def final_read(self, account):
        """Tries the last two passwords until the node decides on them."""
        for password in account.passwords[-2:]:
            repeat(lambda password=password: self.http_read(account, password))

    def try_sasl(self, account, password):
        begin, mechanism = time.monotonic_ns(), self.rng.choice(MECHANISMS)
        try:
            client = self.lab.connect(self.i, TIMEOUT_S, (account.name, password, mechanism))
        except logins.Rejected as rejection:
            if rejection.error != AUTHENTICATION_FAILED:
                raise
            client = None
        except OSError:
            return
        self.note("login", account, begin, client is not None, via=mechanism, password=password)
        if client is not None and self.connections.setdefault(account, client) is not client:
            client.socket.close()
        if len(self.connections) > CONNECTIONS:
            self.connections.pop(next(iter(self.connections))).socket.close()

    def try_connection(self, account):
        client, begin = self.connections[account], time.monotonic_ns()

        def commit(partition):
            (error,) = client.commit(account.name, {(WRITE_TOPIC, partition): 1}).values()
            return KAFKA_OUTCOMES.get(error)

        try:
            error, _ = client.metadata([READ_TOPIC])["topics"][READ_TOPIC]
            self.note("read", account, begin, KAFKA_OUTCOMES.get(error), via="Kafka")
            self.write(account, "Kafka", commit)
        except OSError:
            self.connections.pop(account).socket.close()

    def try_http(self, account, password):
        def commit(partition):
            body = {"offsets": [{"topic": WRITE_TOPIC, "partition": partition, "offset": 1}]}
            status = self.http(account, password, ADMIN_PORT, "POST", "offsets", body)
            return False if status == 401 else HTTP_OUTCOMES.get(status)

        if self.rng.random() < 0.5:
            self.http_read(account, password)
        else:
            self.write(account, "HTTP", commit, password=password)

    def http_read(self, account, password):
        """Returns whether the node has decided."""
        begin = time.monotonic_ns()
        status = self.http(account, password, WORKERS_PORT, "GET", "owners")
        self.note("read", account, begin, HTTP_OUTCOMES.get(status), via="HTTP")
        return status in (401, *HTTP_OUTCOMES)

    def http(self, account, password, port, method, path, body=None):
        """Records the request as a login. Returns its status."""
        begin = time.monotonic_ns()
        status, _ = self.lab.http(
            self.node,
            port,
            method,
            f"groups/{account.name}/{path}",
            body,
            TIMEOUT_S,
            credentials=(account.name, password),
        )
        if status in (401, *HTTP_OUTCOMES):
            self.note("login", account, begin, status != 401, via="HTTP", password=password)
        return status

    def write(self, account, via, commit, **more):
        begin, partition, outcome = time.monotonic_ns(), next(account.writes), None
        if partition < WRITES_MAX:
            try:
                outcome = commit(partition)
            finally:
                self.note("write", account, begin, outcome, via=via, partition=partition, **more)


def repeat(attempt):
    deadline = time.monotonic() + FINAL_S
    while not attempt():
        if time.monotonic() > deadline:
            raise TimeoutError
        time.sleep(0.1)


class Accounts:
    def __init__(self, lab, seed, out):
        self.lab, self.seed, self.journal = lab, seed, out / "access.jsonl"
        self.accounts, self.is_calm = [Account("accounts-nobody")], threading.Event()
        lab.create_topic(READ_TOPIC, 1)
        lab.create_topic(WRITE_TOPIC, WRITES_MAX)
        self.clients = [Client(self, i) for i in lab.ids]
        actors = [*self.clients, *(Admin(self, f"accounts-{i}") for i in range(ADMINS))]
        self.pool = concurrent.futures.ThreadPoolExecutor(len(actors))
        self.futures = [self.pool.submit(actor.run) for actor in actors]

    def note(self, what, account, begin, outcome, **more):
        line = {
            "what": what,
            "user": account.name,
            "begin": begin,
            "end": time.monotonic_ns(),
            "outcome": outcome,
            **more,
        }
        with open(self.journal, "a", encoding="ascii") as file:
            file.write(json.dumps(line) + "\n")

    def sleep(self, seconds):
        """Returns whether the workload continues."""
        return not self.is_calm.wait(seconds) and threading.main_thread().is_alive()

    def calm(self):
        self.is_calm.set()

    def final_reads(self):
        """Tries every account on every node, and reads its offsets. Raises TimeoutError."""

        def read(account):
            for client in self.clients:
                client.final_read(account)
            repeat(lambda: self.read_stored(account))

        for future in self.futures:
            future.result()
        list(self.pool.map(read, self.accounts))

    def read_stored(self, account):
        begin = time.monotonic_ns()
        try:
            with self.lab.connect(self.lab.watch.led_by) as client:
                error, offsets = client.fetch(account.name)
        except OSError:
            return False
        if error == 0:
            self.note("stored", account, begin, True, partitions=[index for _, index in offsets])
        return error == 0
