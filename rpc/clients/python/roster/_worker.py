"""The worker: successive memberships in a group, from start to shutdown."""

import asyncio
import atexit
import contextlib
import dataclasses
import os
import random
import sys
import threading
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping
from functools import partial
from typing import Literal

from . import _at_exit, _children, _reloader, _signals, _watchdog
from ._client import Client
from ._errors import NotOwnerError
from ._events import Events, ShardsCallback, WarmupCallback
from ._execution import is_async
from ._executor import DaemonExecutor
from ._hold import Hold, MemberHold
from ._hosting import host
from ._labels import label_list
from ._log_queue import queued_log
from ._member import BACKOFF_S, MAX_BACKOFF_S, Config, History, Member
from ._runtime import log, now, spawn, to_ms
from ._shard import AsyncShard, Shard
from ._status import Metric, State, Status, to_metrics
from ._topics import ShardList, name_list
from ._transport import Json

ListShards = Callable[[], ShardList | Awaitable[ShardList]]
SIGNAL_POLL_S = 0.5
LINGER_S = 1  # Routers learn of a handover within this time.


class Worker:
    """Calls `work(shard)` for each shard that this process owns.

    Start it with `run`, in a web server with `lifespan` or `start_in_server`, or in the background
    with `with`, `async with` or `start`. After it has ended, it may be started again.
    It runs only in the process that starts it. In a fork it counts as stopped, and logs a warning.

    `work` should return soon after `shard.is_mine()` has become false. A handover waits for it, but
    if it still runs when its shard's lease ends, **the process is killed**. If it returns or raises
    while the shard stays here, it is called again. Other code uses a shard with `hold`.

    All durations are in seconds. Any function may be an `async def`. The `on_` callbacks are
    notifications: neither the work nor a handover waits for them.

    Args:
        client: The cluster to join.
        group: The workers of one group share the shards and their offsets.
        topics: The topics whose shards to work on.
        work: Runs in a thread with a `Shard`, or in a task with an `AsyncShard`. A worker that
            only uses `hold` needs none.
        name: Identifies the worker across restarts. A new worker with this name replaces it.
        address: Where callers reach this worker. They get it as `Owner.address`. Such a worker
            ends no earlier than a second after it has released its last shard, so that late calls
            are rejected, and not cut off.
        rack: The worker's rack or zone.
        labels: What the worker has, such as `"gpu"` or `"region=eu"`. It gets only shards whose
            requirements are among them. `rack` adds the label `rack=`.
        capacity: Its share of the shards, relative to the other workers. With 0 it gets only
            pinned shards.
        start_from: Where the group starts in a topic that it has not read yet.
        session_timeout: How long the worker may be silent before its shards move. The default is
            10. Work has about a third of it to stop in an outage.
        release_timeout: How long the work and holds may take to stop in a handover, before the
            worker is removed. By default there is no limit, except for 60 in a shutdown.
        restart_timeout: After this worker has ended, how long its shards wait for the next worker
            with the same `name`.
        drain_timeout: After `stop`, how long it keeps working while the cluster moves its shards.
        prepare: Loads a shard's state before it moves here. After an error it is called again,
            until `prepare_timeout`. A shard without a live owner is assigned without this call.
            In a group with standbys, it also loads copies of other workers' shards, and replaces
            them with newer ones.
        discard: Follows the last `prepare` if the work does not get its result. For one shard,
            `prepare`, `discard` and `work` never overlap. A shard whose work has waited five
            seconds for one of the others counts as failing, so that it can move.
        prepare_timeout: How long a move waits for `prepare`.
        unload: Gets a shard's id and owner epoch when this worker has lost it for good, and its
            work and holds have ended. A pause does not call it, so drop the shard's state here.
            Like the `on_` callbacks, it may overlap with the work under a later epoch.
        sync_shards: For each topic to keep equal to a list, the function that returns the list.
            The worker calls `Client.sync_shards` with it at the start and then repeatedly.
            A failure is logged, and retried after a back-off. Every worker may have this option.
        sync_interval: The average time between two such calls.
        on_assigned: Gets the ids of newly assigned shards.
        on_revoked: Gets the ids of revoked shards, after their work has stopped.
        on_leader_lost: Is called once per outage, when heartbeats reach no leader.
        on_lease_expired: **Replaces the kill.** Gets the ids of the shards whose lease has ended
            while their work or a hold still runs. Another worker may now own them, so use it only
            if all writes are fenced.
    """

    def __init__(
        self,
        client: Client,
        group: str,
        topics: Iterable[str],
        work: Callable[[Shard], object] | Callable[[AsyncShard], Awaitable[object]] | None = None,
        *,
        name: str | None = None,
        address: str | None = None,
        rack: str | None = None,
        labels: Iterable[str] = (),
        capacity: int | None = None,
        start_from: Literal["earliest", "latest"] | None = None,
        session_timeout: float | None = None,
        release_timeout: float | None = None,
        restart_timeout: float = 0,
        drain_timeout: float = 0,
        prepare: WarmupCallback | None = None,
        discard: WarmupCallback | None = None,
        prepare_timeout: float = 60,
        unload: Callable[[str, int], object] | None = None,
        sync_shards: Mapping[str, ListShards] | None = None,
        sync_interval: float = 30,
        on_assigned: ShardsCallback | None = None,
        on_revoked: ShardsCallback | None = None,
        on_leader_lost: Callable[[], object] | None = None,
        on_lease_expired: ShardsCallback | None = None,
    ) -> None:
        options = {
            "topics": name_list(topics),
            "name": name,
            "address": address,
            "rack": rack,
            "labels": label_list(labels) or None,  # Older nodes reject the field.
            "capacity": capacity,
            "start_from": start_from,
        }
        join_fields: Json = {key: value for key, value in options.items() if value is not None}
        if session_timeout is not None:
            join_fields["session_timeout_ms"] = to_ms("session_timeout", session_timeout)
        if release_timeout is not None:
            join_fields["release_timeout_ms"] = to_ms("release_timeout", release_timeout)
        if prepare is not None:
            join_fields["prepare_timeout_ms"] = to_ms("prepare_timeout", prepare_timeout)

        self._synced_topics = dict(sync_shards or {})
        if not all(map(callable, self._synced_topics.values())):
            raise TypeError("sync_shards must map each topic to a function that returns the names")
        if to_ms("sync_interval", sync_interval) == 0:
            raise ValueError("sync_interval must be positive")
        self._sync_interval = sync_interval

        self._client = client
        self._config = Config(group, join_fields, work, to_ms("restart_timeout", restart_timeout))
        self._drain_ms = to_ms("drain_timeout", drain_timeout)
        self._events = Events(
            on_assigned, on_revoked, on_leader_lost, on_lease_expired, prepare, discard, unload
        )
        self._history = History(unsynced_topics=set(self._synced_topics))
        self._member = self._new_member()
        self._stopping = threading.Event()
        self._error: Exception | None = None
        self._thread: threading.Thread | None = None
        self._started_pid: int | None = None
        self._warned_pid: int | None = None

    def run(self) -> None:
        """Works until SIGTERM, SIGINT or `stop`, and hands over. It needs the main thread.

        Raises:
            NameTakenError: Another worker has taken its name.
            RequestError: The cluster has rejected the worker.
        """
        with _signals.handled_by(lambda *_: _signals.call_outside_handler(self.stop)), self:
            while self._thread and self._thread.is_alive():
                # A signal that another thread gets does not wake this one.
                self._thread.join(SIGNAL_POLL_S)

    def start(self) -> None:
        """Works in the background until `close`. It installs no signal handler.

        If the program returns or raises before `close`, the worker leaves at the exit. It does not
        drain then, and waits for the work for at most 10 seconds. Child processes that still run
        are killed before the shards move.

        Raises:
            RuntimeError: The worker is running.
        """
        self._prepare_start()
        self._start(loop=None)
        _at_exit.register(self)

    @contextlib.asynccontextmanager
    async def lifespan(self, _app: object = None, /) -> AsyncIterator[None]:
        """Works while an ASGI server runs, and hands over before the server closes its port.

        Pass it as `FastAPI(lifespan=worker.lifespan)`. In a lifespan of your own, enter it after
        the resources that the work needs: `async with pool, worker.lifespan():`.

        SIGTERM and SIGINT stop all such workers of the process, and reach the server when these
        have ended. A further SIGINT cuts the drain short. If a worker ends with an error, the
        server in this process is shut down in the same way.

        If the server stops first, as Hypercorn and Granian do, the worker hands over without a
        drain, and logs a warning. Outside the main thread, as under `TestClient`, signals are left
        alone.

        Raises:
            RequestError: At the end of the block, if the worker had ended with this error.
        """
        self._prepare_start()
        with host.attach(self):
            self._start(asyncio.get_running_loop())
            try:
                yield
            finally:
                self._leave_after_server()
                await asyncio.to_thread(self.close)

    def start_in_server(self) -> None:
        """Like `lifespan`, for a WSGI server. It returns at once, and works until the process ends.

        Call it after the server has installed its signal handlers. Gunicorn has done so when it
        loads the application, unless it has `--preload`, and when it calls `post_worker_init`.
        In the parent process of Flask's reloader, the worker leaves again by itself.

        Raises:
            RuntimeError: The worker is running.
        """
        self._prepare_start()
        with contextlib.ExitStack() as stack:
            stack.enter_context(host.attach(self))
            self._start(loop=None)
            stack.callback(self.close)
            stack.callback(self._leave_after_server)
            spawn("reloader", partial(_reloader.leave_in_parent, self._leave, self._stopping))
            atexit.register(stack.pop_all().close)

    def stop(self) -> None:
        """Begins to hand all shards over and to leave. It does not wait."""
        if self._warn_if_forked():
            return
        if not self._stopping.is_set():  # A signal handler may interrupt this method.
            self._stopping.set()
            self._member.drain(self._drain_ms)

    def close(self) -> None:
        """Stops, and waits until the worker has left.

        The worker waits for the work, holds and callbacks, so these must use `stop`.

        Raises:
            RequestError: The worker had ended with this error.
        """
        if self._warn_if_forked():
            return
        self.stop()
        if self._thread and self._thread.is_alive():
            self._thread.join()
        if self._error:
            raise self._error

    def hold(self, shard_id: str, owner_epoch: int | None = None) -> Hold:
        """Keeps a shard on this worker for a `with` or `async with` block, in any thread or task.

        ```python
        with worker.hold("users/alice", owner_epoch) as shard:
            shard.save(shard.offset + 1)
        ```

        The block counts as running work. A handover and a shutdown wait for it, and the process is
        killed if it outlasts the lease. A long block should check `is_mine` of the shard that it
        gets. Holds do not exclude each other, or the work function.

        Args:
            shard_id: The topic and the name, as in `"bots/alice"`.
            owner_epoch: The `Owner.owner_epoch` of a routed call. Without it, any epoch will do.

        Raises:
            NotOwnerError: At the start of the block, without a wait. The shard is not here under
                that epoch, is being handed over, or is paused for lack of a lease.
        """
        caller = sys._getframe(1)
        origin = f"{caller.f_code.co_filename}:{caller.f_lineno} in {caller.f_code.co_name}"
        return MemberHold(self._member_for_hold, shard_id, owner_epoch, origin)

    def shards(self) -> list[str]:
        """Returns the sorted ids of the shards on which this process may work now.

        It only checks, so a shard may move right afterwards. To work on one, use `hold`.
        """
        if self._warn_if_forked():
            return []
        member = self._member
        with member.lock:
            return sorted(shard.id for shard in member.shards.values() if shard.may_start())

    def status(self) -> Status:
        """Returns the worker's status without blocking. `roster.probes` serves it over HTTP."""
        if self._warn_if_forked():
            return Status(healthy=False, ready=False, state="stopped", last_error=None)
        state = self._state()
        member = self._member
        shards = list(member.shards.values())  # Copying is atomic, so it needs no lock.
        return Status(
            healthy=state == "active",
            ready=self._history.is_ready() and state != "failed",
            state=state,
            last_error=self._error or self._history.last_error,
            lease_valid=member.lease.permits_work(),
            shard_count=len(shards),
            failing_shard_count=sum(shard.failures > 0 for shard in shards),
            stalled_shard_count=member.health.count_stalled(),
            **dataclasses.asdict(self._history.counters),
        )

    def metrics(self) -> list[Metric]:
        """Returns the numbers of `status` as Prometheus metrics, for a registry of your own.

        It does not block. `roster.probes` serves them at `/metrics`.
        """
        return to_metrics(self.status(), self._config.group)

    def __enter__(self) -> Worker:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    async def __aenter__(self) -> Worker:
        self._prepare_start()
        self._start(asyncio.get_running_loop())
        return self

    async def __aexit__(self, *_: object) -> None:
        self.stop()  # The work may occupy all threads of the executor until it is stopped.
        await asyncio.to_thread(self.close)

    def _prepare_start(self) -> None:
        """Forgets an earlier run, except for its counters. Each test of an application has one."""
        if self._thread is None:
            return
        if self._thread.is_alive() or self._started_pid != os.getpid():
            raise RuntimeError(f"the worker is already running, in process {self._started_pid}")
        self._history = History(
            unsynced_topics=set(self._synced_topics), counters=self._history.counters
        )
        self._member = self._new_member()
        self._stopping = threading.Event()  # The earlier run's syncs may still look at theirs.
        self._error = None

    def _start(self, loop: asyncio.AbstractEventLoop | None) -> None:
        self._events.loop = loop
        self._started_pid = os.getpid()
        _children.tag_descendants()  # The caller may fork before the watchdog has started.
        # A thread object from before a fork would count as ended, even once it is started.
        self._thread = threading.Thread(target=self._run, name="roster", daemon=True)
        self._thread.start()

    def _leave(self) -> None:
        """Like stop(), but without a drain. It also ends one that has begun."""
        if not self._warn_if_forked():
            self._stopping.set()
            self._member.give_up()

    def _leave_at_exit(self) -> None:
        self._history.is_exiting = True
        self._leave()

    def _await_end(self, timeout_s: float) -> bool:
        """Returns whether the worker has ended within this time."""
        if self._thread is None or not self._thread.is_alive():
            return True
        self._thread.join(timeout_s)
        return not self._thread.is_alive()

    def _leave_after_server(self) -> None:
        """The server has closed its port, so a drain would only keep callers waiting."""
        if self._warn_if_forked():
            return
        if self._drain_ms > 0 and self.shards():
            log.warning(
                "the server has stopped before the worker could drain, so its shards move without "
                "a warm-up and calls may fail; if it was told to stop, use Worker.lifespan under "
                "Uvicorn, or Worker.start_in_server under Gunicorn's WSGI workers"
            )
        self._leave()

    def _warn_if_forked(self) -> bool:
        """Returns whether this is a fork's copy, which is stale and whose locks may be held."""
        pid = os.getpid()
        if self._started_pid in (None, pid):
            return False
        if self._warned_pid != pid:
            self._warned_pid = pid
            log.warning(
                "the worker was started in process %d and works there, so the forked process %d"
                " can neither check nor stop it. Start it after the fork;"
                " with Gunicorn, remove --preload or use the hook post_worker_init",
                self._started_pid,
                pid,
            )
        return True

    def _member_for_hold(self) -> Member:
        if self._warn_if_forked():
            raise NotOwnerError(f"the worker runs in process {self._started_pid}, not in this fork")
        return self._member

    def _state(self) -> State:
        member = self._member
        if self._error:
            return "failed"
        if not self._thread or not self._thread.is_alive():
            return "stopped"
        if member.is_leaving:
            return "leaving"
        if not member.acked_seq:
            return "leaving" if self._stopping.is_set() else "joining"
        return "active" if member.lease.permits_work() else "paused"

    def _new_member(self) -> Member:
        return Member(self._client._transport, self._config, self._events, self._history)

    def _run(self) -> None:
        try:
            if is_async(self._config.work) and not self._events.loop:
                self._run_own_loop()
            else:
                self._run_sessions()
        finally:
            host.on_end(self, has_failed=self._error is not None)

    def _run_own_loop(self) -> None:
        with asyncio.Runner() as runner:
            loop = runner.get_loop()
            loop.set_default_executor(DaemonExecutor())
            self._events.loop = loop
            ended = loop.create_future()  # The work could cancel a task, through all_tasks().

            def run() -> None:
                try:
                    self._run_sessions()
                finally:
                    loop.call_soon_threadsafe(ended.set_result, None)

            spawn("sessions", run)  # to_thread() would occupy a thread that the work needs.
            while not ended.done():
                try:
                    loop.run_until_complete(ended)
                except SystemExit, KeyboardInterrupt:
                    # In any task that the work has started, these stop the loop of all shards.
                    log.exception("a task of the work has tried to exit")

    def _run_sessions(self) -> None:
        """Joins again whenever the member was removed, until stop() or a fatal error."""
        callbacks = spawn("callbacks", self._events.dispatch)
        work_loop = self._events.loop if is_async(self._config.work) else None
        try:
            _watchdog.check_process()
            # Nothing waits for these threads, so a hung database delays no handover.
            for topic, list_shards in self._synced_topics.items():
                spawn(
                    f"sync-{topic}", partial(self._keep_synced, topic, list_shards, self._stopping)
                )
            is_rejoin = False
            while not self._stopping.is_set():
                try:
                    self._member.run_session(is_rejoin, work_loop)
                finally:
                    self._member = self._new_member()
                is_rejoin = True
                self._stopping.wait(BACKOFF_S)
            self._linger()
        except Exception as error:
            queued_log.error("the worker has failed: %s", error)
            self._error = error
            self._stopping.set()
        self._events.close()
        while callbacks.is_alive():
            callbacks.join(_watchdog.POLL_S)
            self._events.slow_calls.check(self._history)  # The monitor has ended.
        queued_log.flush()

    def _linger(self) -> None:
        """Keeps the application's port open until routers know the new owners.

        A caller retries a rejected call, but not one that was reset by a closing port.
        """
        owned_at = self._history.owned_at
        if "address" in self._config.join_fields and owned_at is not None:
            time.sleep(max(owned_at + LINGER_S - now(), 0))

    def _keep_synced(self, topic: str, list_shards: ListShards, stopping: threading.Event) -> None:
        backoff_s = BACKOFF_S
        while not stopping.is_set():
            try:
                with self._events.slow_calls.watch(f"the sync of {topic}"):
                    self._client.sync_shards(topic, lambda: self._events.result_of(list_shards))
            except BaseException as error:
                if stopping.is_set():
                    return  # The application may have closed its database or event loop.
                log.exception("could not sync the shards of %s", topic)
                self._history.last_error = error
                # The worker cannot join until a sync has created its topic.
                delay_s = min(backoff_s, self._sync_interval)
                backoff_s = min(2 * backoff_s, MAX_BACKOFF_S)
            else:
                delay_s = self._sync_interval
                backoff_s = BACKOFF_S
            self._history.unsynced_topics.discard(topic)
            # The jitter spreads the rounds of workers that have started together.
            stopping.wait(delay_s * random.uniform(0.9, 1.1))
