"""The operations from which Hypothesis builds its sequences. Each changes the model and the node.

There are few names and small numbers, so that operations meet. The arguments depend only on the
model, and never on which member the node has chosen as an owner, so a sequence can be replayed.
"""

import copy
import dataclasses
import functools
import itertools
import json

from hypothesis import stateful
from hypothesis import strategies as st

from tests.harness.programs import OK, REJECTED
from tests.harness.timing import wait_until
from tests.integration.model import doctor
from tests.integration.model.checker import Checker
from tests.integration.model.members import Consumer, Worker
from tests.integration.model.model import (
    ACTIVE,
    ALL,
    EARLIEST,
    LATEST,
    RETIRED,
    SEALED,
    Group,
    Member,
    Model,
    topic_of,
)
from tests.integration.model.node import DAY_MS, POLL_S, WAIT_S

NAMED, NUMBERED = "bots", "jobs"
TOPICS = (NAMED, NUMBERED)
GROUPS = ("g", "h")
NAMES = "abcdefgh"
DECLARED = {NAMED: ["a", "b"], NUMBERED: ["0", "1"]}  # the shards of the manifest
INVALID_NAME = "two words"
MAX_PARTITIONS = 8
MAX_WORKERS = 3
MONTH_S = 30 * 86400  # longer than the retention time, also after a restore

ENDS = (4, 8, 0)
OFFSETS = (0, 2, 4, 8)
SUBSCRIPTIONS = (TOPICS, (NAMED,), (NUMBERED,))
BOOLEANS = (False, True)
RARELY = (False, False, True)


@dataclasses.dataclass
class Operation:
    name: str
    weight: int
    arguments: dict

    def is_possible(self, machine):
        return all(values(machine) for values in self.arguments.values() if callable(values))

    def draw_arguments(self, draw, machine):
        drawn = {}
        for name, values in self.arguments.items():
            drawn[name] = draw(st.sampled_from(values(machine) if callable(values) else values))
        return drawn


def operation(weight, **arguments):
    """Makes a method an operation, after which the node is checked. [weight] is its relative
    frequency. Each argument has a list of its values, or a method that returns that list. The
    operation is not chosen while a list is empty."""

    def decorate(method):
        @functools.wraps(method)
        def run_and_check(machine, **values):
            method(machine, **values)
            machine.check()

        run_and_check.operation = Operation(method.__name__, weight, arguments)
        return run_and_check

    return decorate


@st.composite
def next_step(draw):
    """(the name of an operation that is possible now, its arguments)"""
    machine = draw(st.runner())
    if not machine.steps:
        return "install", {"is_scanning": draw(st.booleans())}
    possible = [one for one in machine.operations() if one.is_possible(machine)]
    chosen = draw(st.sampled_from([one for one in possible for _ in range(one.weight)]))
    return chosen.name, chosen.draw_arguments(draw, machine)


class Machine(stateful.RuleBasedStateMachine):
    EXCLUDED = ()  # the names of inherited operations that a subclass does not use

    @classmethod
    def operations(cls):
        methods = [getattr(cls, name) for name in dir(cls) if name not in cls.EXCLUDED]
        return [method.operation for method in methods if hasattr(method, "operation")]

    def __init__(self, node):
        super().__init__()
        self.node = node
        self.model = Model()
        self.steps = []  # as lines of Python
        self.members = {}  # by name
        self.outsiders = {}  # by name: workers that still run, but have lost their membership
        self.offsets_seen_in = {}  # by worker: the last cluster on which its group had offsets
        self.numbers = itertools.count(1)
        self.offset_exports = {}  # by group: (file, Export)
        self.topic_exports = {}  # by topic: (file, Topic)
        self.backups = []  # (file, Model)

    # There is only one rule, because Hypothesis gives rules no weights. With a rule for each
    # operation, most sequences would destroy their state before a shard is finished.
    @stateful.rule(step=next_step())
    def perform(self, step):
        name, arguments = step
        text = ", ".join(f"{key}={value!r}" for key, value in arguments.items())
        self.steps.append(f"state.{name}({text})")
        self.model.events[name] += 1
        try:
            getattr(self, name)(**arguments)
        except Exception as error:
            # Hypothesis would not report the error if it fails to occur a second time.
            print(f"\n{error}\nTo replay this, add it to test_sequences.py:", *self.steps, sep="\n")
            raise

    def install(self, is_scanning):
        """The first step of every sequence."""
        self.node.reset()
        self.node.configure(is_scanning, rewind_policy=None)
        self.node.start()
        self.create_topics()

    def create_topics(self):
        self.apply(topics=TOPICS, group=None, prunes=False)

    def teardown(self):
        self.close_connections()
        if self.node.cluster.alive():
            self.node.stop()

    def close_connections(self):
        for member in self.members.values():
            member.close()

    def checker(self):
        """Call it after the model has changed."""
        self.model.settle(self.node.is_scanning)
        return Checker(self.node, self.model, list(self.members.values()))

    def check(self):
        self.checker().check()
        for name in self.workers():
            self.members[name].remember_cluster()
            group = self.model.groups[self.members[name].group]
            # The rule for the field has_offsets, in docs/workers.openapi.json.
            if group.offsets and not group.is_paused_for_loss:
                self.offsets_seen_in[name] = self.model.identity

    def run_with_heartbeats(self, is_accepted, *args):
        """Runs a command of rosterctl that may wait for the members."""
        checker = self.checker()
        with self.node.spawn(*args) as command:

            def has_ended():
                checker.send_heartbeats(checker.members)
                return command.poll() is not None

            try:
                wait_until(has_ended, WAIT_S, f"{args} does not end", interval_s=POLL_S)
            finally:
                command.kill()
            command.expect(OK if is_accepted else REJECTED)

    def request(self, is_accepted, method, target, body=None):
        response = self.node.request(method, target, body)
        expected = (200, 202, 204) if is_accepted else (409,)
        assert response.status in expected, response

    # Possible arguments

    def topics(self):
        return sorted(self.model.topics)

    def groups(self):
        return sorted(self.model.groups)

    def shards(self):
        return [shard.id for shard in self.model.shards()]

    def deletable_shards(self):
        """Those that have ended are listed three times, since their deletion has more effects."""
        shards = self.model.shards(NAMED)
        ended = [shard for shard in shards if shard.state != ACTIVE]
        return [shard.id for shard in shards + 2 * ended]

    def active_shards(self):
        return [shard.id for shard in self.model.shards() if shard.state == ACTIVE]

    def stopped_shards(self):
        return [shard.id for shard in self.model.shards() if shard.is_stopped]

    def name_lists(self):
        """A third are complete. The others have only one name, lack one, or have a new one."""
        names = tuple(shard.name for shard in self.model.shards(NAMED))
        short = [(name,) for name in (*names, *DECLARED[NAMED])]
        lacking = [names[:i] + names[i + 1 :] for i in range(len(names))]
        longer = [(*names, name) for name in self.new_names(NAMED)[:1]]
        others = short + lacking + longer
        return [listed for listed in [names] * (len(others) // 2) + others if listed]

    def new_named_shards(self):
        return [f"{NAMED}/{name}" for name in self.new_names(NAMED)[:1]]

    def new_names(self, topic):
        """The names that the topic's next shards can get."""
        used = [shard.name for shard in self.model.shards(topic)]
        if topic == NAMED:
            return [name for name in NAMES if name not in used]
        return [str(number) for number in range(len(used), MAX_PARTITIONS)]

    def new_shards(self):
        """Creating an unlisted shard resumes it."""
        named = [f"{NAMED}/{name}" for name in self.new_names(NAMED)[:2]] + self.stopped_shards()
        return named + [f"{NUMBERED}/{name}" for name in self.new_names(NUMBERED)[:1]]

    def splittable_shards(self):
        listed = [shard for shard in self.active_shards() if shard not in self.stopped_shards()]
        return [shard for shard in listed if len(self.new_names(topic_of(shard))) > 1]

    def mergeable_pairs(self):
        return [
            (first, second)
            for first, second in itertools.combinations(self.splittable_shards(), 2)
            if topic_of(first) == topic_of(second)
        ]

    def seek_scopes(self):
        return [topic for topic in self.topics() if self.model.shards(topic)] + self.shards()

    def pause_scopes(self):
        return [*self.shards(), *self.topics(), ALL]

    def resumable(self):
        """(group, scope): the pauses, and the topics of groups that have one."""
        return [
            (name, scope)
            for name, group in self.model.groups.items()
            if group.pauses
            for scope in sorted({*group.pauses, *self.topics(), ALL})
        ]

    def running(self):
        """(group, shard)"""
        return [(group, shard) for group in self.groups() for shard in self.model.running(group)]

    def running_sealed(self):
        return [work for work in self.running() if self.model.shard(work[1]).state == SEALED]

    def running_on(self, is_worker):
        """The (group, shard) whose owner is certain to be of this kind."""
        return [
            (group, shard)
            for group, shard in self.running()
            if all(
                member.is_worker == is_worker
                for member in self.model.groups[group].subscribers(topic_of(shard))
            )
        ]

    def saved_by_workers(self):
        work = self.running_on_workers()
        return [(group, shard) for group, shard in work if self.model.running(group)[shard] > 0]

    def running_on_workers(self):
        return self.running_on(is_worker=True)

    def running_on_consumers(self):
        return self.running_on(is_worker=False)

    def moves(self):
        """(shard, member): the running shards that could move, and who can own them."""
        return [
            (shard, name)
            for group, shard in self.running()
            if len(self.model.groups[group].subscribers(topic_of(shard))) > 1
            for name, member in self.model.groups[group].members.items()
            if topic_of(shard) in member.topics
        ]

    def named_moves(self):
        return [move for move in self.moves() if topic_of(move[0]) == NAMED]

    def can_join(self, topics):
        """A node rejects a worker if none of its topics exists."""
        return any(topic in self.model.topics for topic in topics)

    def worker_subscriptions(self):
        if len(self.workers()) >= MAX_WORKERS:
            return []
        return [topics for topics in SUBSCRIPTIONS if self.can_join(topics)]

    def groups_without_consumer(self):
        taken = [member.group for member in self.members.values() if not member.about.is_worker]
        return [group for group in GROUPS if group not in taken]

    def member_names(self):
        return list(self.members)

    def workers(self):
        return [name for name, member in self.members.items() if member.about.is_worker]

    def returning_workers(self):
        return [
            name for name, worker in self.outsiders.items() if self.can_join(worker.about.topics)
        ]

    def resettable(self):
        """(group, shard). A group without members so far may be a classic one, whose clients read
        retired shards like any others. The model has no such groups."""
        return [
            (name, shard.id)
            for name in GROUPS
            for shard in self.model.shards()
            if shard.state != RETIRED or self.model.groups.get(name, Group()).had_members
        ]

    def exportable_groups(self):
        """An export cannot say that a group has started a topic that has no shards."""
        return [
            name
            for name, group in self.model.groups.items()
            if (group.offsets or group.started) and all(map(self.model.shards, group.started))
        ]

    def exported_groups(self):
        """Those whose started topics exist. Of another, rosterctl imports only a part."""
        return [
            group
            for group, (_, export) in self.offset_exports.items()
            if export.started.issubset(self.model.topics)
        ]

    def importable_topics(self):
        """An import takes many requests, and a subscriber could start between any two of them."""
        subscribed = {topic for member in self.members.values() for topic in member.about.topics}
        return sorted(set(self.topic_exports) - set(self.model.topics) - subscribed)

    def backup_numbers(self):
        return list(range(len(self.backups)))

    # Topics and shards

    @operation(weight=5, topics=SUBSCRIPTIONS, group=(None, *GROUPS), prunes=BOOLEANS)
    def apply(self, topics, group, prunes):
        """Applies a manifest with these topics, and a setting for the group if there is one."""
        declarations = {
            NAMED: {"shards": DECLARED[NAMED]},
            NUMBERED: {"partitions": len(DECLARED[NUMBERED])},
        }
        manifest = {"topics": {topic: declarations[topic] for topic in topics}}
        skipped = []
        for topic in topics:
            skipped += self.model.apply_shards(topic, DECLARED[topic])
        if group is not None:
            manifest["groups"] = {group: {"health_threshold": "1h"}}
            self.model.set_setting(group, "health_threshold_ms", 3_600_000)
            if prunes:
                self.model.set_setting(group, "crash_backoff", None)
        path = self.node.write_file("manifest.yaml", json.dumps(manifest))
        command = self.node.run("apply", "-f", path, *(["--prune"] if prunes else []))
        self.check()
        for name in skipped:
            assert f"{NAMED}/{name}" in command.errors, f"no warning of {name}: {command.errors!r}"

    @operation(weight=2, shard=new_shards)
    def create_shard(self, shard):
        topic, name = shard.split("/")
        if topic in self.model.topics and name in self.model.topics[topic].former_names():
            response = self.node.request("PUT", f"/v1/topics/{topic}/shards/{name}")
            assert response.status == 409, response
            self.node.call("POST", f"/v1/topics/{topic}/shards", {"unlist": [name]})
        if topic == NAMED:
            self.node.call("PUT", f"/v1/topics/{topic}/shards/{name}")
        elif topic in self.model.topics:
            self.node.call(
                "PUT", f"/v1/topics/{topic}/partitions", {"partition_count": int(name) + 1}
            )
        else:
            self.node.call("POST", "/v1/topics", {"topic": topic, "partition_count": 1})
        self.model.create_shard(topic, name)

    @operation(weight=7, names=name_lists, has_invalid=RARELY)
    def sync_names(self, names, has_invalid):
        invalid = [INVALID_NAME] if has_invalid else []
        expected = {**self.model.sync_names(NAMED, names), "deferred": [], "invalid": invalid}
        response = self.node.sync(NAMED, names=[*invalid, *names])
        assert response.status == 200, response
        actual = {key: sorted(response.json[key]) for key in expected}
        assert actual == expected, f"the sync responds with {actual} instead of {expected}"

    @operation(weight=2, old=name_lists, new=name_lists)
    def sync_in_turns(self, old, new):
        """Workers of two releases contradict each other during a deploy."""
        for names in new, old, new:
            self.sync_names(names=names, has_invalid=False)

    @operation(weight=1, names=name_lists, newer=new_named_shards)
    def sync_stale_names(self, names, newer):
        version = self.node.version(NAMED)
        self.create_shard(shard=newer)
        response = self.node.sync(NAMED, version, names=names)
        assert (response.status, response.json["error"]) == (409, "INVALID_UPDATE_VERSION")

    @operation(weight=1, names=[(), (INVALID_NAME,)])
    def sync_no_valid_name(self, names):
        response = self.node.sync(NAMED, names=names)
        assert response.status == 400, response

    @operation(weight=1)
    def expire_unlisted(self):
        """Retirement goes first, since it would race with the deletions."""
        self.restart(is_scanning=True, rewind_policy=self.node.rewind_policy)
        self.model.expire_unlisted()
        self.restart_with_unlisted_retention(0)
        if NAMED in self.node.topics():
            # A new leader deletes nothing until it has seen a valid list or unlist.
            self.node.call("POST", f"/v1/topics/{NAMED}/shards", {"unlist": ["never-created"]})
        self.check()
        self.restart_with_unlisted_retention(DAY_MS)

    def restart_with_unlisted_retention(self, retention_ms):
        self.kill_node()
        self.node.set_unlisted_retention(retention_ms)
        self.node.start()

    @operation(weight=6, shard=active_shards, end=ENDS)
    def report_end(self, shard, end):
        self.model.report_end(shard, end)
        self.send_ends("end", {shard: end})

    @operation(weight=2, shard=active_shards, end=ENDS)
    def seal(self, shard, end):
        self.model.seal({shard: end})
        self.send_ends("seal", {shard: end})

    @operation(weight=6, shard=splittable_shards, end=ENDS)
    def split(self, shard, end):
        children = self.new_names(topic_of(shard))[:2]
        self.model.seal({shard: end}, children)
        self.send_ends("split", {shard: end}, children)

    @operation(weight=3, shards=mergeable_pairs, ends=list(itertools.product(ENDS, ENDS)))
    def merge(self, shards, ends):
        children = self.new_names(topic_of(shards[0]))[:1]
        self.model.seal(dict(zip(shards, ends)), children)
        self.send_ends("merge", dict(zip(shards, ends)), children)

    def send_ends(self, verb, ends, children=()):
        body = {"shards": []}
        for shard, end in ends.items():
            topic, partition = self.node.partition(shard)
            body["shards"].append({"partition": partition, "end": end})
        if children and topic == NAMED:
            body["children"] = children
        self.node.call("POST", f"/v1/topics/{topic}/shards/{verb}", body)

    @operation(weight=4, shard=deletable_shards)
    def delete_shard(self, shard):
        self.model.delete_shard(shard)
        topic, name = shard.split("/")
        self.node.call("POST", f"/v1/topics/{topic}/shards", {"delete": [name]})

    @operation(weight=1, topic=topics)
    def delete_topic(self, topic):
        """The node fences the workers that own a shard of it. To be independent of the assignment,
        all its workers stop."""
        self.model.delete_topic(topic)
        self.node.call("DELETE", f"/v1/topics/{topic}")
        for name in self.workers():
            if topic in self.members[name].about.topics:
                self.outsiders[name] = self.remove_member(name)
                self.outsiders[name].leave()

    @operation(weight=1, topic=topics)
    def export_topic(self, topic):
        path = self.node.write_file(f"{topic}.json", self.node.run("topic", "export", topic).output)
        self.topic_exports[topic] = path, copy.deepcopy(self.model.topics[topic])

    @operation(weight=10, topic=importable_topics)
    def import_topic(self, topic):
        path, exported = self.topic_exports[topic]
        self.model.import_topic(topic, copy.deepcopy(exported))
        self.node.run("topic", "import", topic, path, "--execute")

    # Members

    @operation(weight=8, group=GROUPS, topics=worker_subscriptions, start=(EARLIEST, LATEST))
    def start_worker(self, group, topics, start):
        about = Member(topics, is_worker=True, start=start)
        self.add_member(f"w{next(self.numbers)}", Worker(self.node, group, about))

    @operation(weight=3, group=groups_without_consumer)
    def start_consumer(self, group):
        about = Member(TOPICS, is_worker=False)
        self.add_member(f"c{next(self.numbers)}", Consumer(self.node, group, about))

    @operation(weight=8, name=returning_workers)
    def rejoin(self, name):
        worker, former = self.outsiders[name], self.former_cluster(name)
        if former is None or self.model.admits(worker.group, former):
            self.add_member(name, self.outsiders.pop(name))
        else:
            worker.join()
            response = worker.member.send(former_cluster=worker.former_cluster)
            assert response.status == 409, response

    def former_cluster(self, name):
        seen_in = self.offsets_seen_in.get(name)
        return None if seen_in == self.model.identity else seen_in

    def add_member(self, name, member):
        self.model.join(member.group, name, member.about, self.former_cluster(name))
        self.members[name] = member
        member.join()

    def remove_member(self, name):
        member = self.members.pop(name)
        self.model.leave(member.group, name)
        return member

    @operation(weight=6, name=member_names)
    def stop_member(self, name):
        self.remove_member(name).leave()

    @operation(weight=1, name=workers)
    def crash_worker(self, name):
        self.remove_member(name).leave("?cause=crash")

    @operation(weight=1, name=workers)
    def evict_worker(self, name):
        """An operator removes the worker, which stops its work and may join again."""
        worker = self.outsiders[name] = self.remove_member(name)
        self.node.call("POST", f"/v1/groups/{worker.group}/remove-member", {"member": worker.id})
        worker.leave()

    @operation(weight=1, name=workers)
    def drain_worker(self, name):
        """The worker hands its shards over before it stops, as in a deploy."""
        worker = self.members[name]
        self.node.call("POST", f"/v1/groups/{worker.group}/drain", {"member": worker.id})
        self.check()
        self.remove_member(name).leave()

    @operation(weight=2, move=moves)
    def pin_and_unpin(self, move):
        shard, name = move
        member = self.members[name]
        target = f"/v1/groups/{member.group}/pins/{shard}"
        self.node.call("PUT", target, {"member": member.id})
        self.check()
        assert shard in member.positions, f"{name} does not get its pinned shard"
        self.node.call("DELETE", target)

    @operation(weight=2, move=named_moves)
    def unlist_while_pinned(self, move):
        shard, name = move
        member = self.members[name]
        target = f"/v1/groups/{member.group}/pins/{shard}"
        self.node.call("PUT", target, {"member": member.id})
        names = [one.name for one in self.model.shards(NAMED)]
        others = [other for other in names if f"{NAMED}/{other}" != shard]
        self.sync_names(names=others or self.new_names(NAMED)[:1], has_invalid=False)
        self.sync_names(names=names, has_invalid=False)
        assert shard in member.positions, f"{name} does not get its pinned shard back"
        # The member may also have got it by chance.
        policy = self.node.call("GET", f"/v1/groups/{member.group}/policy")
        assert [pin["shard"] for pin in policy["pins"]] == [shard], policy
        self.node.call("DELETE", target)

    def owner(self, group, shard):
        members = self.members.values()
        return next(one for one in members if one.group == group and shard in one.positions)

    @operation(weight=7, work=running, records=[1, 4])
    def save(self, work, records):
        group, shard = work
        offset = self.model.running(group)[shard] + records
        self.model.commit_as_member(group, {shard: offset})
        assert self.owner(group, shard).save(shard, offset)

    @operation(weight=1, work=saved_by_workers)
    def save_lower(self, work):
        group, shard = work
        assert not self.owner(group, shard).save(shard, 0)

    @operation(weight=10, work=running_sealed)
    def save_end(self, work):
        group, shard = work
        end = self.model.shard(shard).end
        self.model.commit_as_member(group, {shard: end})
        assert self.owner(group, shard).save(shard, end)

    @operation(weight=4, work=running_on_workers)
    def finish(self, work):
        """The shard need not be sealed."""
        group, shard = work
        self.model.finish(group, shard)
        self.owner(group, shard).finish(shard)

    @operation(weight=10, work=running_on_consumers, offset=OFFSETS)
    def auto_commit(self, work, offset):
        """The consumer commits a stale offset for one shard, and progress for its others."""
        group, stale_shard = work
        consumer = self.owner(group, stale_shard)
        shards = [shard for its_group, shard in self.running_on_consumers() if its_group == group]
        offsets = {shard: consumer.positions[shard] + 1 for shard in shards}
        offsets[stale_shard] = offset
        is_accepted = self.model.commit_as_consumer(group, offsets, self.node.rewind_policy)
        assert consumer.commit(offsets) == is_accepted
        for shard in shards:
            consumer.positions[shard] = self.model.offsets(group).get(shard, 0)

    # Groups

    @operation(weight=3, group=GROUPS, start=[LATEST, EARLIEST, None])
    def set_start(self, group, start):
        self.model.set_start(group, start)
        self.node.run("group", "set", group, "--start-from", start or "default")

    @operation(
        weight=1,
        group=GROUPS,
        setting=[("crash_backoff", False), ("health_threshold_ms", 600_000)],
        resets=BOOLEANS,
    )
    def set_setting(self, group, setting, resets):
        key, value = setting
        if resets:
            value = None
        self.model.set_setting(group, key, value)
        self.node.call("PATCH", f"/v1/groups/{group}/settings", {key: value})

    @operation(weight=8)
    def ask_doctor(self):
        members = list(self.members.values())
        doctor.check(self.node, self.model, lambda: self.checker().send_heartbeats(members))

    @operation(weight=6, group=groups, scope=pause_scopes)
    def pause(self, group, scope):
        self.model.pause(group, scope)
        self.node.call("POST", f"/v1/groups/{group}/pause", {**selection(scope), "force": True})

    @operation(weight=6, pause=resumable)
    def resume(self, pause):
        group, scope = pause
        is_accepted = self.model.resume(group, scope)
        self.request(is_accepted, "POST", f"/v1/groups/{group}/resume", selection(scope))

    @operation(
        weight=7, group=GROUPS, to=[EARLIEST, "end", 2, 4], scope=seek_scopes, skips_retired=RARELY
    )
    def seek(self, group, to, scope, skips_retired):
        offsets = {}
        for shard in self.model.shards(scope):
            offsets[shard.id] = {EARLIEST: 0, "end": shard.end}.get(to, to)
        options = []
        if self.model.is_beyond_end(group, offsets, skips_retired):
            self.set_offsets(False, skips_retired, "seek", group, scope, "--to", to)
            options.append("--allow-out-of-range")
        is_accepted = self.model.seek(group, offsets, skips_retired)
        self.set_offsets(is_accepted, skips_retired, "seek", group, scope, "--to", to, *options)

    @operation(weight=2, group=exportable_groups)
    def export_offsets(self, group):
        text = self.node.run("group", "export", group, "-o", "json").output
        # The model's import leaves the shards that had no offset.
        text = json.dumps({**json.loads(text), "at_start": []})
        path = self.node.write_file(f"{group}.json", text)
        self.offset_exports[group] = path, self.model.export_offsets(group)

    @operation(weight=3, source=exported_groups, group=GROUPS, skips_retired=RARELY)
    def import_offsets(self, source, group, skips_retired):
        path, export = self.offset_exports[source]
        is_accepted = self.model.import_offsets(group, export, skips_retired)
        self.set_offsets(is_accepted, skips_retired, "import", group, path)

    def set_offsets(self, is_accepted, skips_retired, *args):
        # Without --force, the node would wait in case that commits without a member go on.
        options = ["--execute", "--force", *(["--skip-retired"] if skips_retired else [])]
        self.run_with_heartbeats(is_accepted, "group", *args, *options)

    @operation(weight=2, work=resettable, offset=OFFSETS)
    def commit_without_member(self, work, offset):
        """As Kafka's tool does to reset an offset."""
        group, shard = work
        is_accepted = self.model.commit_without_member(group, shard, offset)
        with self.node.kafka() as client:
            (error,) = client.commit(group, {self.node.partition(shard): offset}).values()
        assert (error == 0) == is_accepted, error

    @operation(weight=3, group=groups, topic=topics)
    def delete_offsets(self, group, topic):
        is_accepted = self.model.delete_offsets(group, topic)
        self.request(is_accepted, "DELETE", f"/v1/groups/{group}/offsets/{topic}")

    @operation(weight=1, group=groups)
    def delete_group(self, group):
        self.request(self.model.delete_group(group), "DELETE", f"/v1/groups/{group}")

    # The cluster

    @operation(weight=3, is_scanning=BOOLEANS, rewind_policy=(None, "ignore", "allow", "reject"))
    def restart(self, is_scanning, rewind_policy):
        self.kill_node()
        self.node.configure(is_scanning, rewind_policy)
        self.node.start()

    @operation(weight=2)
    def pass_retention_time(self):
        """Unlisted shards stay, since their time passes only while the cluster has a leader."""
        self.model.pass_retention_time()
        self.kill_node()
        self.node.advance_clocks(MONTH_S)
        self.node.configure(is_scanning=True, rewind_policy=self.node.rewind_policy)
        self.node.start()

    def kill_node(self):
        self.node.kill()
        self.close_connections()

    @operation(weight=1)
    def back_up(self):
        path = self.node.cluster.directory / f"{len(self.backups)}.backup"
        path.unlink(missing_ok=True)  # of an earlier example
        self.node.run("backup", "create", path)
        self.backups.append((path, copy.deepcopy(self.model)))

    @operation(weight=2, number=backup_numbers)
    def restore(self, number):
        path, model = self.backups[number]
        self.lose_members()
        self.model = copy.deepcopy(model)
        self.model.restore()
        self.node.restore(path)

    @operation(weight=1)
    def lose_disks(self):
        self.lose_members()
        self.model = Model()
        self.node.wipe()
        self.node.start()

    def lose_members(self):
        for name in self.workers():
            self.outsiders[name] = self.members[name]
        self.close_connections()
        self.members = {}


def selection(scope):
    """The fields that name the scope in a pause or a resume."""
    if scope == ALL:
        return {"all": True}
    return {"shards" if "/" in scope else "topics": [scope]}
