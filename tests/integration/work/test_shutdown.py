"""The first moments of a shutdown, with a command for each shard and with one for all."""

import signal
import time

from tests.integration.work.test_all_shards import A, AllShards

LEADER_WAIT_S = 0.25
STOPPABLE = "trap 'echo >$T/stopped; exit' TERM; echo >$T/started; while :; do sleep 0.05; done"


class Shutdown(AllShards):
    session_ms = 600_000

    def terminate_and_freeze(self, worker):
        """Freezes the worker at its first heartbeat with `leaving`, so that it does no more."""
        respond = self.coordinator.respond

        def freeze(method, url, body):
            if body.get("leaving"):
                worker.signal(signal.SIGSTOP)
            return respond(method, url, body)

        self.coordinator.respond = freeze
        worker.signal(signal.SIGTERM)

    def start_command(self):
        self.coordinator.assign({A: 5})
        worker = self.work(STOPPABLE)
        worker.wait_trace("started")
        return worker

    def test_a_command_is_stopped_before_the_leader_hears_of_the_shutdown(self):
        worker = self.start_command()
        self.terminate_and_freeze(worker)
        worker.wait_trace("stopped")

    def test_a_stop_event_is_sent_before_the_leader_hears_of_the_shutdown(self):
        worker = self.start({A: 5})
        self.event("start")
        self.terminate_and_freeze(worker)
        self.event("stop")

    def test_the_member_keeps_a_stopped_shard_for_the_leader_to_ask(self):
        worker = self.start_command()
        signalled_at = time.monotonic()
        worker.signal(signal.SIGTERM)
        self.assertEqual(worker.wait(), 0)
        (leave,) = self.coordinator.of("leave")
        self.assertGreater(leave.at - signalled_at, LEADER_WAIT_S - 0.01)
