"""Users are created and deleted, get new passwords, and gain and lose their ACLs, while
clients try their present, former and wrong passwords on every node. It needs a SecureLab.

An account is a user with a group of the same name. Its changes are sequential, and end with the
first unknown outcome, so their order is known. The clients reach partitioned nodes, too.
checkers/access.py describes the journal.
"""

import concurrent.futures
import functools
import itertools
import json
import random
import threading
import time

from jepsen import kafka_errors
from jepsen.lab.lab import ADMIN_PORT, WORKERS_PORT
from tests.harness import acls, logins, timing

READ_TOPIC, WRITE_TOPIC = "accounts-read", "accounts-write"
WRITES_MAX = 1000  # per account; each has its own partition, so none hides another
CHANGES_MAX = 12  # per account
ADMINS = 2
CONNECTIONS = 3  # that stay open to each node
TIMEOUT_S = 3.0
FINAL_S = 10  # for each of the final reads
RETRY_S = 0.1
MECHANISMS = (logins.SHA_256, logins.SHA_512, logins.PLAIN)
# Whether a response means that access was allowed. All other responses leave that unknown.
KAFKA_OUTCOMES = {
    kafka_errors.NONE: True,
    kafka_errors.TOPIC_AUTHORIZATION_FAILED: False,
    kafka_errors.GROUP_AUTHORIZATION_FAILED: False,
}
# Authorization precedes the check that a group exists.
HTTP_OUTCOMES = {200: True, 204: True, 404: True, 403: False}


class Account:
    def __init__(self, name):
        self.name = name
        self.password = None  # None while the user does not exist
        self.is_granted = False  # whether it has its ACLs
        self.passwords = ["never-set"]  # a wrong one, and then all that it has had
        self.writes = itertools.count()  # the partition for each write


class Admin:
    """Changes one account after the other, with the admin API or Kafka's protocol."""

    def __init__(self, workload, name):
        self.workload = workload
        self.lab = workload.lab
        self.name = name
        self.rng = random.Random(f"{workload.seed}/{name}")

    def run(self):
        for number in itertools.count():
            account = Account(f"{self.name}-{number}")
            self.workload.accounts.append(account)
            for _ in range(self.rng.randint(1, CHANGES_MAX)):
                continues = self.workload.sleep(self.rng.uniform(0.2, 1.5))
                if not continues:
                    return
                is_acknowledged = self.change(account)
                if not is_acknowledged:
                    break

    def change(self, account):
        """Returns whether the change was acknowledged."""
        kinds = (self.toggle_acls, self.toggle_acls, self.set_password, self.delete)
        kind = self.rng.choice(kinds) if account.password else self.set_password
        request, kafka_call = kind(account)
        begin = time.monotonic_ns()
        if self.rng.random() < 0.5:
            is_done = self.by_http(request)
            if account.password is None:
                account.is_granted = False  # unlike Kafka's call, this deletes the ACLs too
        else:
            is_done = self.by_kafka(kafka_call)
        outcome = True if is_done else None  # a failed change may still take effect
        self.workload.note(
            "change",
            account,
            begin,
            outcome,
            password=account.password,
            granted=account.is_granted,
        )
        return is_done

    def by_http(self, request):
        node = self.rng.choice(list(self.lab.nodes))
        status, _ = self.lab.http(node, ADMIN_PORT, *request, timeout_s=TIMEOUT_S)
        return status in (200, 201, 204)

    def by_kafka(self, call):
        try:
            with self.lab.connect(self.lab.watch.last_leader, TIMEOUT_S) as client:
                errors = call(client)
                return not any(errors)
        except OSError:
            return False

    # Each change returns its HTTP request, and a Kafka call that returns error codes

    @staticmethod
    def set_password(account):
        name = account.name
        password = f"password-{len(account.passwords)}"
        if account.password:
            request = ("PUT", f"users/{name}/password", {"password": password})
        else:
            request = ("POST", "users", {"user": name, "password": password})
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
        account.is_granted = not account.is_granted
        name = account.name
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
        self.workload = workload
        self.lab = workload.lab
        self.i = i
        self.node = self.lab.names[i]
        self.rng = random.Random(f"{workload.seed}/accounts/{i}")
        self.connections = {}  # by account, the oldest first

    def note(self, *args, **kwargs):
        self.workload.note(*args, **kwargs, node=self.node)

    def run(self):
        accounts = self.workload.accounts
        while self.workload.sleep(0.08):
            # Recent accounts and passwords are preferred, because these race with changes.
            account_count = self.rng.choice((ADMINS, 2 * ADMINS, 20))
            account = self.rng.choice(accounts[-account_count:])
            password_count = self.rng.choice((1, 1, 3))
            password = self.rng.choice(account.passwords[-password_count:])
            try_login = self.rng.choice((self.try_sasl, self.try_http))
            try_login(account, password)
            for connected in list(self.connections):
                self.try_connection(connected)

    def final_read(self, account):
        """Tries the last two passwords until the node decides on them."""
        for password in account.passwords[-2:]:
            timing.wait_until(
                functools.partial(self.http_read, account, password),
                FINAL_S,
                f"{self.node} does not decide on {account.name}",
                interval_s=RETRY_S,
                error=TimeoutError,
            )

    def try_sasl(self, account, password):
        begin = time.monotonic_ns()
        mechanism = self.rng.choice(MECHANISMS)
        try:
            client = self.lab.connect(self.i, TIMEOUT_S, (account.name, password, mechanism))
        except logins.Rejected as rejection:
            if rejection.error != kafka_errors.SASL_AUTHENTICATION_FAILED:
                raise
            client = None
        except OSError:
            return
        self.note("login", account, begin, client is not None, via=mechanism, password=password)
        if client is not None:
            self.keep_connection(account, client)

    def keep_connection(self, account, client):
        """Keeps one connection for each account, and CONNECTIONS in all."""
        if account in self.connections:
            client.socket.close()
            return
        self.connections[account] = client
        if len(self.connections) > CONNECTIONS:
            oldest = next(iter(self.connections))
            self.connections.pop(oldest).socket.close()

    def try_connection(self, account):
        """Reads and writes on a connection that has logged in earlier."""
        client = self.connections[account]
        begin = time.monotonic_ns()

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
            status = self.http(account, password, ADMIN_PORT, "POST", "seek", body)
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

    def write(self, account, via, commit, **fields):
        """Calls commit(partition) for an unused partition, and records the outcome that it
        returns."""
        begin = time.monotonic_ns()
        partition = next(account.writes)
        if partition >= WRITES_MAX:
            return
        outcome = None  # stays unknown if the call raises
        try:
            outcome = commit(partition)
        finally:
            self.note("write", account, begin, outcome, via=via, partition=partition, **fields)


class Accounts:
    """The workload. It runs ADMINS Admins and a Client for each node, each on its own thread."""

    def __init__(self, lab, seed, out):
        self.lab = lab
        self.seed = seed
        self.journal = out / "access.jsonl"
        self.accounts = [Account("accounts-nobody")]
        self.is_calm = threading.Event()
        lab.create_topic(READ_TOPIC, 1)
        lab.create_topic(WRITE_TOPIC, WRITES_MAX)
        self.clients = [Client(self, i) for i in lab.ids]
        actors = [*self.clients, *(Admin(self, f"accounts-{i}") for i in range(ADMINS))]
        self.pool = concurrent.futures.ThreadPoolExecutor(len(actors))
        self.futures = [self.pool.submit(actor.run) for actor in actors]

    def note(self, what, account, begin, outcome, **fields):
        """Appends an operation that ends now to the journal."""
        line = {
            "what": what,
            "user": account.name,
            "begin": begin,
            "end": time.monotonic_ns(),
            "outcome": outcome,
            **fields,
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
            timing.wait_until(
                lambda: self.read_stored(account),
                FINAL_S,
                f"the offsets of {account.name} cannot be read",
                interval_s=RETRY_S,
                error=TimeoutError,
            )

        for future in self.futures:
            future.result()
        list(self.pool.map(read, self.accounts))  # waits for all, and raises their errors

    def read_stored(self, account):
        """Records which of the account's writes are stored. Returns whether it could read them."""
        begin = time.monotonic_ns()
        try:
            with self.lab.connect(self.lab.watch.last_leader) as client:
                error, offsets = client.fetch(account.name)
        except OSError:
            return False
        if error == 0:
            self.note("stored", account, begin, True, partitions=[index for _, index in offsets])
        return error == 0
