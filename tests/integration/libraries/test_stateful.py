"""Runs the stateful service of the libraries' page, as printed, through an outage."""

import os
import re
import signal
from unittest import mock

import roster
from roster.testing import Throwaway

from tests.harness.programs import ROOT, ROSTERD
from tests.harness.timing import wait_until

TIMEOUT_S = 60


def test_the_state_outlasts_a_pause_and_leaves_with_its_shard():
    page = (ROOT / "docs/reference/libraries.md").read_text()
    [recipe] = re.findall(r"```python\n(def prepare.*?)```", page, re.S)
    load, states = mock.Mock(), {}
    with Throwaway(ROSTERD) as node:
        client = node.client
        client.create_shards("users", ["alice"])
        names = {"roster": roster, "client": client, "load": load, "prepared": {}, "states": states}
        exec(recipe.replace("drain_timeout=50", "drain_timeout=0"), names)
        with names["worker"] as worker:
            wait_until(lambda: states, TIMEOUT_S, "the state is not loaded")
            owner_epoch = client.owner("crew", "users/alice").owner_epoch

            os.kill(node._process.pid, signal.SIGSTOP)
            try:
                wait_until(lambda: worker.status().state == "paused", TIMEOUT_S, "no pause")
            finally:
                os.kill(node._process.pid, signal.SIGCONT)
            wait_until(lambda: worker.status().start_count == 2, TIMEOUT_S, "the work rests")
            wait_until(lambda: states, TIMEOUT_S, "the state is gone")
            names["handle"]("users/alice", owner_epoch, "a request")
            assert load.call_count == 1

            client.delete_shards("users", ["alice"])
            wait_until(lambda: not states, TIMEOUT_S, "the state stays")
