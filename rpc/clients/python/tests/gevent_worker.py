"""A worker under gevent, where all children belong to one thread. Its argument is the node.

The work returns at once. It prints the pids of its own child and of another greenlet's.
"""

import importlib
import sys

import gevent
from gevent import monkey, subprocess

children = []


def start_child():
    children.append(subprocess.Popen(["sleep", "600"]))
    return children[-1].pid


def work(_shard):
    print(start_child(), gevent.spawn(start_child).get(), flush=True)


monkey.patch_all()
roster = importlib.import_module("roster")
roster.Worker(roster.Client([sys.argv[1]]), "crew", ["bots"], work, session_ms=300000).run()
for child in children:
    child.kill()
