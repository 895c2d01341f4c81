"""A worker under gevent, where all children belong to one thread. Its last argument is the node.

The work returns at once. It prints the pids of its own child and of another greenlet's. With the
argument `terminate`, SIGTERM then interrupts the library while it acquires a lock.
"""

import importlib
import signal
import sys

import gevent
from gevent import monkey, subprocess

children = []


def start_child():
    children.append(subprocess.Popen(["sleep", "600"]))
    return children[-1].pid


def terminate_in_lock(frame, event, _argument):
    if event == "return" and frame.f_code.co_name == "acquire":
        sys.setprofile(None)
        signal.raise_signal(signal.SIGTERM)


def work(_shard):
    print(start_child(), gevent.spawn(start_child).get(), flush=True)
    if "terminate" in sys.argv:
        sys.setprofile(terminate_in_lock)


monkey.patch_all()
roster = importlib.import_module("roster")
roster.Worker(roster.Client([sys.argv[-1]]), "crew", ["bots"], work, session_timeout=300).run()
for child in children:
    child.kill()
