"""A member of a group that behaves like client libraries. A workload may stop, kill or copy it.

run() keeps it in its group until it is asked to leave. While it is settled, the workload's
work(member) runs beside the heartbeats. work() ends when `member.is_settled` is false, and only
then does the member join again, as a client commits before it gives its partitions back.
"""

import asyncio

from tests.harness import groups

from . import ops
from .link import Lost
from .member_state import ACTIONS, MemberState, Next
from .world import BACKOFF_S

WORK_END_S = 10.0
REST_S = 0.1


class GroupSpec:
    """What the members of one group have in common. [topics]: {name: partitions}."""

    def __init__(
        self, group, topics, *, session_ms=6000, rebalance_ms=6000, heartbeat_s=1.0, request_s=1.5
    ):
        self.group, self.topics = group, topics
        self.session_ms, self.rebalance_ms = session_ms, rebalance_ms
        self.heartbeat_s, self.request_s = heartbeat_s, request_s

    def partitions(self):
        return [
            (topic, index) for topic, count in sorted(self.topics.items()) for index in range(count)
        ]


def assign_evenly(ids, partitions):
    """The leader's assignor. Returns {member id: its partitions}."""
    ids = sorted(ids)
    return {member_id: partitions[first :: len(ids)] for first, member_id in enumerate(ids)}


class Member(MemberState):
    """[instance]: its id as a static member, or None. [work]: a coroutine function, or None."""

    def __init__(self, world, name, spec, place, instance=None, work=None):
        super().__init__(instance)
        self.world = world
        self.name = name
        self.spec = spec
        self.place = place
        self.work = work
        self.link = None
        self.process = world.recorder.process()  # for joins, syncs, heartbeats and leaves
        self.committer = world.recorder.process()  # what work() asks
        self.task = self.work_task = None
        self.is_leaving = self.is_stopped = False
        self.last_id = ""
        self.unpaused = asyncio.Event()  # cleared while the member is paused
        self.unpaused.set()
        self.wakeup = asyncio.Event()  # set if the member must not wait for the next heartbeat

    def start(self):
        self.world.members[self.name] = self
        self._record_life("start")
        self.task = self.world.spawn(self.run())
        return self

    def _record_life(self, what):
        self.world.recorder.life(
            "test-client",
            what,
            [self.last_id or self.name],
            name=self.name,
            group=self.spec.group,
            instance=self.instance,
        )

    # What others do to it

    def pause(self):
        if self.unpaused.is_set():
            self.unpaused.clear()
            self._record_life("pause")

    def resume(self):
        if not self.unpaused.is_set():
            self._record_life("resume")
            self.unpaused.set()
            self.wake()

    async def kill(self):
        """Ends without leaving its group, as in a crash."""
        if self.task is not None and not self.task.done():
            self._record_life("kill")
        await self._end()

    async def leave(self, timeout_s=5.0):
        """Leaves as a dynamic member does when it is closed. A static member ends without
        leaving."""
        self.is_leaving, self.is_settled = True, False
        self.unpaused.set()
        self.wake()
        _, pending = await asyncio.wait([self.task], timeout=timeout_s)
        if not pending:
            self._record_life("close")
        await self.kill()

    async def _end(self):
        self.is_settled = False
        tasks = [task for task in (self.work_task, self.task) if task is not None]
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        if self.link is not None:
            self.link.drop()
        if self.name in self.world.members:  # a member may be ended twice
            del self.world.members[self.name]
            self.process.release()
            self.committer.release()

    def wake(self):
        self.wakeup.set()

    def rejoin(self):
        """Starts a rebalance by a JoinGroup, if the member leads or has changed."""
        self.is_settled = False
        self.wake()

    # Its membership

    async def run(self):
        try:
            while not self.is_leaving:
                await self.unpaused.wait()
                if self.link is None or self.link.is_lost:
                    self.link = await self.world.coordinator(self.place, self.name)
                if self.is_settled:
                    action = await self._heartbeat()
                else:
                    action = await self._join_and_sync()
                if action is Next.STOP or self.is_stopped:
                    self._record_life("close")
                    return
                await self._recover(action)
            await self._wait_for_work()
            await self._send_leave()
        finally:
            self.is_settled = False
            if self.link is not None:
                self.link.drop()

    async def _recover(self, action):
        if action is Next.FIND:
            self.link.drop()
        if action in (Next.FIND, Next.RETRY):
            await asyncio.sleep(BACKOFF_S)

    async def _heartbeat(self):
        """Waits for the time of the next heartbeat, and sends it."""
        try:
            await asyncio.wait_for(self.wakeup.wait(), self.spec.heartbeat_s)
            self.wakeup.clear()
        except asyncio.TimeoutError:
            pass
        await self.unpaused.wait()
        if self.is_leaving or not self.is_settled:
            return Next.GO_ON
        if self.link.is_lost:  # its work has noticed
            return Next.FIND
        outcome = await ops.heartbeat(
            self.process, self.link, self.spec.group, self.identity(), self.spec.request_s
        )
        return self.on_response(outcome.error or 0)

    async def _join_and_sync(self):
        """Takes part in one rebalance, and starts its work. Returns what to do next."""
        await self._wait_for_work()
        spec = self.spec
        # The response to either request may have to wait for the other members.
        timeout_s = spec.rebalance_ms / 1000 + spec.request_s
        outcome = await ops.join(
            self.process,
            self.link,
            spec.group,
            self.id,
            self.instance,
            topics=sorted(spec.topics),
            session_ms=spec.session_ms,
            rebalance_ms=spec.rebalance_ms,
            timeout_s=timeout_s,
        )
        if outcome.type != "ok":
            if outcome.error == groups.MEMBER_ID_REQUIRED:
                self.named(outcome.value["member"])
            return self.on_response(outcome.error)
        self.joined(outcome.value["gen"], outcome.value["member"])
        self.last_id = self.id
        assignments = {}
        is_leader = outcome.value["leader"] == self.id
        if is_leader:
            member_ids = [member_id for member_id, _ in outcome.value["members"]]
            assignments = assign_evenly(member_ids, spec.partitions())
        outcome = await ops.sync(
            self.process, self.link, spec.group, self.identity(), assignments, timeout_s
        )
        if outcome.type != "ok":
            return self.on_response(outcome.error)
        self.synced(outcome.value)
        if self.work is not None:
            self.work_task = self.world.spawn(self.work(self))
        return Next.GO_ON

    async def _wait_for_work(self):
        """Gives work() WORK_END_S to return, and then cancels it."""
        if self.work_task is None:
            return
        task = self.work_task
        self.work_task = None
        _, pending = await asyncio.wait([task], timeout=WORK_END_S)
        for late in pending:
            late.cancel()
        await asyncio.gather(task, return_exceptions=True)

    async def _send_leave(self):
        is_dynamic_member = self.instance is None and bool(self.id)
        if is_dynamic_member and not self.link.is_lost:
            try:
                await ops.leave(
                    self.process, self.link, self.spec.group, self.id, None, self.spec.request_s
                )
            except Lost:
                pass

    # What work() uses

    async def rest(self, seconds):
        """Sleeps, but only as long as the member is settled, because a rebalance waits for it."""
        loop = asyncio.get_running_loop()
        until = loop.time() + seconds
        while self.is_settled and loop.time() < until:
            await asyncio.sleep(min(until - loop.time(), REST_S))

    async def commit(self, rows):
        """[rows] as for ops.commit. Handles the response for the member."""
        await self.unpaused.wait()
        if self.link is None or self.link.is_lost:
            return ops.Outcome("unsent", "refused", {})
        outcome = await ops.commit(
            self.committer, self.link, self.spec.group, self.identity(), rows, self.spec.request_s
        )
        self._handle_work_outcome(outcome)
        return outcome

    async def fetch(self, partitions):
        await self.unpaused.wait()
        if self.link is None or self.link.is_lost:
            return ops.Outcome("unsent", "refused", {})
        outcome = await ops.fetch(
            self.committer, self.link, self.spec.group, partitions, self.spec.request_s
        )
        self._handle_work_outcome(outcome)
        return outcome

    def _handle_work_outcome(self, outcome):
        """A commit or a fetch may be the first to learn of a rebalance or a new coordinator."""
        if outcome.error not in ACTIONS or self.is_leaving:
            return
        action = self.on_response(outcome.error)
        self.is_stopped = action is Next.STOP
        if action is Next.FIND and self.link is not None:
            self.link.drop()
        if action is not Next.GO_ON:
            self.wake()

    def rows(self, partitions, prefix, rng):
        """Rows to commit for some of the member's partitions, with the next offset of each feed."""
        rows = []
        for topic, index in partitions:
            row = self.world.next_commit(self.spec.group, topic, index, prefix)
            rows.append(row._replace(leader_epoch=rng.choice((ops.NO_LEADER_EPOCH, 0, 3))))
        return rows
