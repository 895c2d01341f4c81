"""What a scene plays with: a node, workers behind proxies, and the judge."""

import contextlib
import json
import os
import signal
import socket
import subprocess
import tempfile
import threading
import time
from pathlib import Path

from judge import Judge
from proxy import Call, Proxy, ask
from rules import Broken

GROUP, TOPIC, NAMES = "crew", "bots", ["alice", "bob", "carol", "dave"]
LONG_SESSION_MS = 300000  # It outlasts every wait, so no shard moves because time has passed.
SHORT_SESSION_MS = 2000


class Overdue(Broken):
    """A worker with a short session has ended. If the machine stood still, it had to."""


class Worker:
    """One process of the program under test."""

    def __init__(self, stage, name, play):
        self.stage, self.name = stage, name
        self.proxy = self.add_node(play)
        self.process, self.is_short, self.may_end = None, False, False

    def add_node(self, play):
        stage = self.stage
        return stage.enter_context(Proxy(stage.node["workers"], stage.judge, self.name, play))

    def start(self, mode="plain", is_short=False, nodes=None, topic=TOPIC):
        self.is_short, folder = is_short, self.stage.folder
        arguments = [",".join(nodes or [self.proxy.address]), GROUP, topic,
                     str(SHORT_SESSION_MS if is_short else LONG_SESSION_MS), mode]
        self.stage.judge.note(f"{self.name} starts with {' '.join(arguments)}")
        with open(folder / "steps", "ab") as steps, open(folder / "errors", "ab") as errors:
            self.process = subprocess.Popen(
                self.stage.command + arguments, stdin=subprocess.DEVNULL, stdout=steps,
                stderr=errors, start_new_session=True, env={**os.environ, "SCENE": str(folder)})
        return self

    def members(self):
        return [m for m in list(self.stage.judge.members.values()) if m.worker == self.name]

    def tenures(self):
        return [t for t in list(self.stage.judge.latest.values())
                if t.member.worker == self.name and not (t.is_released or t.member.is_deleted)]

    def await_shards(self, count, rule="share"):
        self.stage.wait(lambda: len(self.tenures()) == count, rule,
                        f"{self.name} works on {count} shards")
        return self

    def await_end(self, rule):
        self.stage.wait(lambda: self.process.poll() is not None, rule, f"{self.name} has ended")

    def await_delete(self, rule):
        self.stage.wait(lambda: self.members()[-1].is_deleted, rule,
                        f"the member of {self.name} is deleted")

    def signal(self, number):
        self.stage.judge.note(f"{self.name} gets {number.name}")
        self.may_end = True
        self.process.send_signal(number)

    def stop(self):
        tenures = self.tenures()
        self.signal(signal.SIGTERM)
        self.await_end("leave")
        self.await_delete("leave")
        for tenure in tenures:
            self.stage.judge.check_saved(tenure)

    def kill(self):
        self.signal(signal.SIGKILL)
        self.await_delete("keeper")


class Stage(contextlib.ExitStack):
    def __init__(self, rosterd, command, patience_s):
        super().__init__()
        self.command, self.patience_s, self.workers = command, patience_s, []
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="roster-scene-")))
        self.judge = Judge(self.enter_context(open(self.folder / "steps", "w+b", buffering=0)))
        self.is_over = threading.Event()
        with open(self.folder / "errors", "ab") as errors:
            node = self.enter_context(subprocess.Popen(
                [rosterd, "--throwaway"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                stderr=errors))
        self.node = json.loads(node.stdout.readline() or "null")
        if not self.node:
            raise SystemExit(f"{rosterd} did not start:\n{(self.folder / 'errors').read_text()}")
        self.call("POST", f"/v1/topics/{TOPIC}/shards", {"create": NAMES})

    def __exit__(self, *error):
        # Keepers leave the worker's process group, but they keep its environment.
        for environment in Path("/proc").glob("[0-9]*/environ"):
            with contextlib.suppress(OSError):
                if f"SCENE={self.folder}\0".encode() in environment.read_bytes():
                    os.kill(int(environment.parent.name), signal.SIGKILL)
        for process in filter(None, (worker.process for worker in self.workers)):
            process.kill()
            process.wait()
        self.is_over.set()
        return super().__exit__(*error)

    def worker(self, play=Call.forward):
        self.workers.append(Worker(self, chr(ord("A") + len(self.workers)), play))
        return self.workers[-1]

    def dead_node(self):
        unheard = self.enter_context(socket.socket())
        unheard.bind(("127.0.0.1", 0))
        return f"127.0.0.1:{unheard.getsockname()[1]}"

    def silence(self, _call):
        self.is_over.wait()

    def call(self, method, path, body=None, port="workers"):
        answer = ask(self.node[port], method, path, body and json.dumps(body))
        if answer.status >= 300:
            raise RuntimeError(f"rosterd has refused the suite's {method} {path}: {answer.told}")
        return answer

    def wait(self, is_reached, rule, what):
        deadline = time.monotonic() + self.patience_s
        while True:
            with self.judge.up_to_date():
                self.check()
                if is_reached():
                    return
            if time.monotonic() > deadline:
                raise Broken(rule, f"The suite waited {self.patience_s} s in vain until {what}.")
            time.sleep(0.002)

    def check(self):
        if self.judge.verdict:
            raise self.judge.verdict
        for worker in self.workers:
            if not worker.may_end and worker.process.poll() is not None:
                what = f"{worker.name} has ended with status {worker.process.returncode}."
                raise Overdue("pause", what) if worker.is_short else Broken("contract", what)
