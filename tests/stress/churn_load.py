"""The workload of `churn`: a constant population whose names are always new.

Each round starts one instance of every lifecycle, and advances the running ones by a step. A
lifecycle is a generator that yields between its steps. An error ends it and is counted. What it has
created is deleted in either case, with retries.
"""

import collections
import contextlib
import http.client
import secrets
import select
import uuid

from tests.harness import consumers, groups, http_api, worker_api

SESSION_ROUNDS = 24
NEW_SHARDS = 4  # per round, in the permanent topic
LIFE_ROUNDS = 6
WORKERS = "/v1/groups/workers"


class Unexpected(Exception):
    """A response that ends a lifecycle."""


ERRORS = (Unexpected, OSError, http.client.HTTPException)


def expect(result, what):
    if error := groups.error_of(result):
        raise Unexpected(f"{what}: {error}")
    return result


class Workload:
    """The groups "workers", "consumers", "classic" and "offsets" and the topics "named" and "jobs"
    are permanent, since deleting them would also free what has leaked within them."""

    def __init__(self, cluster, session_ms):
        self.cluster, self.session_ms = cluster, session_ms
        self.leader = cluster.wait_leader()
        self.round = self.completed = 0
        self.errors = collections.Counter()
        self.running = []
        self.garbage = collections.defaultdict(list)  # {name: requests}, while its lifecycle runs
        self.due = []
        cluster.create_topic("jobs", 16)
        self.admin("POST", "/v1/topics/named/shards", {})

    def step(self):
        self.round += 1
        self.leader = self.cluster.leader() or self.leader
        for single in (self.resident, self.static_member):
            if single.__name__ not in dict(self.running):
                self.running.append((single.__name__, single()))
        for lifecycle in (
            self.shards,
            self.worker,
            self.consumer,
            self.worker_group,
            self.consumer_group,
            self.classic_group,
            self.abandoned_group,
            self.offsets,
            self.readers,
        ):
            name = f"{lifecycle.__name__}-{self.round:07}"
            self.running.append((name, lifecycle(name, self.round)))
        self.running = [entry for entry in self.running if self.advance(*entry)]
        if self.round % 4 == 0:
            self.due = [request for request in self.due if not self.is_deleted(request)]

    def advance(self, name, lifecycle):
        try:
            next(lifecycle)
            return True
        except StopIteration:
            self.completed += 1
        except ERRORS as error:
            self.errors[f"{lifecycle.__name__}: {error!r}"] += 1
        self.due += self.garbage.pop(name, [])
        return False

    def is_deleted(self, request):
        try:
            status = http_api.send(self.cluster.admin_ports[self.leader], *request).status
        except ERRORS:
            return False
        return status < 300 or status == 404

    # Requests

    def send(self, port, method, target, body=None):
        response = http_api.send(port, method, target, body)
        if response.status >= 300:
            raise Unexpected(f"{method}: {response.status} {(response.json or {}).get('error')}")
        return response.json

    def any_node(self):
        return secrets.choice(self.cluster.ids)

    def admin(self, *request):
        return self.send(self.cluster.admin_ports[self.any_node()], *request)

    def workers(self, *request):
        return self.send(self.cluster.workers_ports[self.any_node()], *request)

    def connect(self, name):
        return groups.connect(self.cluster, self.leader, client_id=name, kind=consumers.Client)

    def watch(self, group):
        port = self.cluster.workers_ports[self.any_node()]
        target = f"/v1/groups/{group}/owners"
        version = (http_api.send(port, "GET", target).json or {}).get("version", 0)
        target += f"?version={version}&wait_ms=25000"
        return contextlib.closing(worker_api.Held(port, "GET", target))

    def join(self, group, topic, name):
        member = worker_api.Member(
            self.cluster,
            group,
            topics=[topic],
            name=name,
            rack=name,
            address=name,
            process=f"{name}:1",
            session_timeout_ms=self.session_ms,
        )
        self.heartbeat(member)
        return member

    def heartbeat(self, member, failures=0):
        def report(**fields):
            return {
                shard: {"owner_epoch": at["owner_epoch"], **fields}
                for shard, at in member.shards.items()
            }

        member.take(
            self.workers(
                "PUT",
                member.path,
                member.body(
                    wait_ms=0,
                    offsets=report(offset=self.round, text=member.id),
                    load=dict.fromkeys(member.shards, 1 + self.round % 5),
                    failures=report(count=failures, last_error=member.id) if failures else None,
                ),
            )
        )

    def end(self, member, n):
        """The member expires, crashes, reserves its shards and never returns, or leaves."""
        if n % 16:
            query = {4: "?cause=crash", 8: "?restart_timeout_ms=10000"}.get(n % 16, "")
            self.workers("DELETE", member.path + query)

    def consume(self, group, topic, name, n):
        with self.connect(name) as client:
            member = str(uuid.uuid4())
            topics = {"names": [topic]} if n % 2 else {"regex": f"{topic}|{name}"}
            response = expect(
                client.send_heartbeat(
                    group,
                    member,
                    0,
                    rack=name,
                    owned=[],
                    **topics,
                    instance=None if n % 3 else name,
                    rebalance_ms=self.session_ms,
                ),
                "join",
            )
            for _ in range(3):
                yield
                response = expect(
                    client.send_heartbeat(group, member, response.epoch, owned=response.assigned),
                    "heartbeat",
                )
            client.commit_at(group, member, response.epoch, {(topic, 0): n})
            if n % 16:
                expect(client.send_heartbeat(group, member, consumers.LEAVE), "leave")

    def consume_classic(self, group, name, is_leaving, instance=None):
        with self.connect(name) as client:
            options = {
                "session_ms": self.session_ms,
                "rebalance_ms": self.session_ms,
                "instance": instance,
            }
            member = "" if instance else client.join(group, **options).member
            client.join_begin(group, member, **options)
            while not select.select([client.socket], [], [], 0)[0]:
                yield
            response = expect(client.join_end(), "join")
            identity = (response.generation, response.member)
            assigned = {response.member: groups.assignment([("jobs", 0)])}
            expect(client.sync(group, *identity, assigned, instance), "sync")
            expect(client.commit(group, {("jobs", 0): self.round}, *identity, instance), "commit")
            if is_leaving:
                expect(client.leave(group, [(response.member, instance)]), "leave")

    # Lifecycles within the permanent groups and topics

    def resident(self):
        """One member and one connection that last for the whole run."""
        member = self.join("workers", "named", "resident")
        with self.connect("resident") as client:
            while True:
                yield
                self.heartbeat(member)
                expect(client.fetch("workers"), "fetch")

    def shards(self, name, _):
        """The pause is never resumed: it must end with the shard."""
        names = [f"{name}-{i}" for i in range(NEW_SHARDS)]
        self.garbage[name].append(("POST", "/v1/topics/named/shards", {"delete": names}))
        self.workers("POST", "/v1/topics/named/shards", {"create": names})
        yield from range(LIFE_ROUNDS)
        self.admin("POST", f"{WORKERS}/pause", {"shards": [f"named/{names[0]}"], "reason": name})
        yield

    def worker(self, name, n):
        member = self.join("workers", "named", name)
        self.admin("PUT", f"{WORKERS}/pins/named/shards-{n:07}-1", {"member": name})
        for step in range(LIFE_ROUNDS):
            yield
            self.heartbeat(member, failures=0 if n % 5 else step)
        if n % 3:
            self.admin("POST", f"{WORKERS}/drain", {"member": member.id})
        else:
            self.garbage[name].append(("POST", f"{WORKERS}/undrain", {"rack": name}))
            self.admin("POST", f"{WORKERS}/drain", {"rack": name})
        self.end(member, n)

    def consumer(self, name, n):
        yield from self.consume("consumers", "jobs", name, n)

    def static_member(self):
        """One at a time, since concurrent joins would wait for each other."""
        name = f"static-{self.round:07}"
        yield from self.consume_classic("classic", name, True, instance=name)

    def offsets(self, name, n):
        """The metadata fills the log, so that a run has several snapshots."""
        self.garbage[name].append(("DELETE", f"/v1/topics/{name}"))
        self.admin("POST", "/v1/topics", {"topic": name, "partition_count": 2})
        yield
        rows = {("jobs", p): (n, -1, secrets.token_urlsafe(3000)) for p in range(16)}
        with self.connect(name) as client:
            expect(client.commit("offsets", {**rows, (name, 0): n}), "commit")

    def readers(self, name, n):
        """The gaps let a watch cache expire in the short form, which would never fill it."""
        with (
            self.watch("workers" if n % 40 < 10 else name),
            self.watch(name),
            groups.connect(self.cluster, self.any_node(), client_id=name) as client,
        ):
            client.metadata([name, "jobs"])
            client.find_coordinator(name)
            client.fetch(name)
            views = ("health", "history", "shards", "offsets", "policy")
            self.admin("GET", f"{WORKERS}/{views[n % len(views)]}")
            self.admin("GET", "/v1/groups?health=unhealthy")
            yield

    # Lifecycles of whole groups

    def worker_group(self, name, n):
        group, topic = f"/v1/groups/{name}", f"/v1/topics/{name}"
        self.garbage[name] += [("DELETE", group), ("DELETE", topic)]
        self.workers("POST", f"{topic}/shards", {"create": [f"{name}-{i}" for i in range(4)]})
        self.admin("PATCH", f"{group}/settings", {"max_shards": 10})
        member = self.join(name, name, name)
        for failures in (0, 3):
            with self.watch(name):
                yield
                self.heartbeat(member, failures)
        self.admin("POST", f"{group}/pause", {"all": True, "reason": name})
        self.admin("GET", f"{group}/health")
        self.end(member, n)

    def consumer_group(self, name, n):
        self.garbage[name] += [("DELETE", f"/v1/groups/{name}"), ("DELETE", f"/v1/topics/{name}")]
        self.admin("POST", "/v1/topics", {"topic": name, "partition_count": 4})
        yield from self.consume(name, name, name, n)

    def classic_group(self, name, n):
        """With a short retention, every other group is left to expire."""
        if n % 2 == 0 or "offsets.retention.minutes" not in self.cluster.settings_of(self.leader):
            self.garbage[name].append(("DELETE", f"/v1/groups/{name}"))
        yield from self.consume_classic(name, name, n % 16 != 0)

    def abandoned_group(self, name, n):
        """The group has no offsets. With a short retention, it is left to expire."""
        if "offsets.retention.minutes" not in self.cluster.settings_of(self.leader):
            self.garbage[name].append(("DELETE", f"/v1/groups/{name}"))
        member = self.join(name, "jobs", name)
        yield
        self.end(member, n)
