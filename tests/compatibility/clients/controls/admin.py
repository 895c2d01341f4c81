"""Sends controls to the admin API as an operator does, and records their outcomes.

A control that waits for the members goes on in the background, so that other steps overlap it.
"""

import asyncio
import contextlib
import http.client
import itertools
import time

from tests.harness import http_api

POLL_S = 0.1
# Longer than any slow callback and a session together, and far below the clients' rebalance
# timeout of five minutes, which would hide a hang.
WAIT_S = 90
DONE, WAITING, NOT_FOUND = 200, 202, 404
RETRIED = (503, 504)  # all controls are idempotent


class Admin:
    def __init__(self, record, cluster, group):
        self.record, self.cluster, self.group = record, cluster, group
        self.ids = itertools.count(1)
        self.waiting = {}  # key -> (task, the event that makes it give up)

    async def call(self, method, path, body=None):
        """Repeats a request until a node has decided it. A relative path is below the group's."""
        target = path if path.startswith("/") else f"/v1/groups/{self.group}/{path}".rstrip("/")
        deadline = time.monotonic() + WAIT_S
        for node in itertools.cycle(self.cluster.ids):
            port = self.cluster.admin_ports[node]
            with contextlib.suppress(OSError, http.client.HTTPException):
                response = await asyncio.to_thread(http_api.send, port, method, target, body)
                if response.status not in RETRIED:
                    return response
            if time.monotonic() > deadline:
                raise TimeoutError(f"no node decides {method} {target}")
            await asyncio.sleep(POLL_S)

    async def control(self, name, fields, request, key=None, poll=None):
        """Sends [request], which is (method, path, body). The record gets [name] and [fields].

        If the control waits for members, poll() is called in the background until it returns an
        outcome. By default that repeats the request. abandon() takes the [key].
        """
        await self.abandon(key)
        call = next(self.ids)
        self.record.add("control", call=call, name=name, **fields)
        response = await self.call(*request)
        if response.status >= 400:
            self.record.add("outcome", call=call, status="rejected", text=response.json["message"])
            return
        self.record.add("accepted", call=call)
        if response.status != WAITING:
            self.record.add("outcome", call=call, status="done")
            return

        async def repeat():
            status = (await self.call(*request)).status
            is_removed = name == "remove" and status == NOT_FOUND
            if status == DONE or is_removed:
                return "done"
            return None if status == WAITING else "failed"

        gives_up = asyncio.Event()
        task = asyncio.create_task(self._follow(call, poll or repeat, gives_up))
        self.waiting[key] = task, gives_up

    async def _follow(self, call, poll, gives_up):
        deadline = time.monotonic() + WAIT_S
        status = None
        while status is None:
            await asyncio.sleep(POLL_S)
            if gives_up.is_set():
                status = "abandoned"
            elif time.monotonic() > deadline:
                status = "timeout"
            else:
                status = await poll()
        self.record.add("outcome", call=call, status=status)

    async def abandon(self, key):
        """Stops waiting for a control, whose next repetition would undo its reversal."""
        if key in self.waiting:
            task, gives_up = self.waiting.pop(key)
            gives_up.set()
            await task

    def is_waiting(self, key):
        return key in self.waiting and not self.waiting[key][0].done()

    async def finish(self):
        """Waits for the outcomes. A drain has none for as long as no other member can take over."""
        for key in list(self.waiting):
            if key[0] != "drain":
                await self.waiting.pop(key)[0]

    async def close(self):
        for key in list(self.waiting):
            await self.abandon(key)
