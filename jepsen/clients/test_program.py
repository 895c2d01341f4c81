"""Tests how a client program gets into the history. The program says what the test wants."""

import sys
import unittest

from jepsen.clients.program import Program, completion_of
from jepsen.workloads.fake import FakeHistory, unpaired
from jepsen.workloads.recorder import Recorder
from tests.harness import timing

PRELUDE = """
import sys, json
def say(event, **more): print(json.dumps({"event": event, "who": "a-1", **more}), flush=True)
def wait(): return sys.stdin.readline().strip()
"""
COMMIT = 'say("invoke", op=1, f="commit", parts=[["t",0,5,-1,"a-1/1"]], member="m", gen=3, ack=1)\n'


class ProgramTest(unittest.TestCase):
    def run_program(self, script, kind="sarama"):
        self.history = FakeHistory()
        argv = [sys.executable, "-c", PRELUDE + script]
        program = Program(Recorder(self.history), kind, ["a-1"], {"a-1": "g"}, argv, "/dev/null")
        program.start()
        self.addCleanup(program.process.stdin.close)
        self.addCleanup(program.process.stdout.close)
        self.addCleanup(program.kill)
        return program

    def assert_ends(self, program):
        program.reader.join(timing.RESPONSE_S)
        self.assertFalse(program.reader.is_alive())
        self.assertEqual(unpaired(self.history.events), [])

    def events(self, *functions):
        return [event for event in self.history.events if event["f"] in functions]

    def test_a_commit(self):
        self.assert_ends(
            self.run_program(
                COMMIT
                + 'assert wait() == "ack 1"\nsay("done", op=1, error=None, parts=[["t",0,0]])'
            )
        )
        invoke, ok = self.events("commit")
        self.assertEqual(
            invoke["value"],
            {
                "group": "g",
                "gen": 3,
                "member": "m",
                "instance": None,
                "parts": [["t", 0, 5, -1, "a-1/1"]],
            },
        )
        self.assertEqual((ok["type"], ok["value"]), ("ok", {"parts": [["t", 0, 0]]}))

    def test_the_ack_follows_the_event(self):
        """What the program does after an ack comes after the event in the history."""
        self.assert_ends(
            self.run_program(
                'say("revoked", parts=[["t",[0]]], member="m", gen=3, ack=1)\nwait()\n'
                'say("processed", rows=[["t",0,1]], ack=2)\nwait()'
            )
        )
        self.assertEqual(
            [event["f"] for event in self.events("revoked", "processed")], ["revoked", "processed"]
        )

    def test_killed_in_the_middle(self):
        program = self.run_program(COMMIT + "wait(); wait()")
        timing.wait_until(lambda: self.events("commit"), 10, "the commit is not recorded")
        program.kill()
        self.assert_ends(program)
        self.assertEqual(
            [(event["type"], event.get("error")) for event in self.events("commit")],
            [("invoke", None), ("info", "closed")],
        )
        self.assertEqual(
            [event["value"]["what"] for event in self.events("life")], ["start", "kill"]
        )

    def test_a_pause_is_recorded(self):
        program = self.run_program("wait()")
        program.pause()
        program.pause()
        program.resume()
        program.kill()
        self.assertEqual(
            [event["value"]["what"] for event in self.events("life")],
            ["start", "pause", "resume", "kill"],
        )

    def test_close(self):
        program = self.run_program('assert wait() == "close a-1"\nsay("closed")')
        program.close()
        self.assert_ends(program)
        self.assertEqual(
            [event["value"]["what"] for event in self.events("life")], ["start", "close"]
        )

    def test_life_names_the_member_once_it_is_known(self):
        program = self.run_program('say("assigned", parts=[], member="m", gen=1, ack=1)\nwait()')
        self.assert_ends(program)
        self.assertEqual(
            [event["value"]["members"] for event in self.events("life")], [["a-1"], ["m"]]
        )

    def test_noise_is_no_event(self):
        program = self.run_program(
            'print("hello"); print("{}"); print("[]"); print(1, flush=True)\n' + COMMIT + "wait()"
        )
        timing.wait_until(lambda: self.events("commit"), 10, "the commit is not recorded")
        self.assert_ends(program)
        self.assertIsNone(program.failure)

    def test_a_fault_of_ours_is_kept(self):
        program = self.run_program('say("no-such-event")\nwait()')
        program.reader.join(timing.RESPONSE_S)
        self.assertIsInstance(program.failure, AttributeError)


class EndingTest(unittest.TestCase):
    def end(self, is_sent_once=True, **report):
        kind, error, _ = completion_of(report, is_sent_once)
        return kind, error

    def test_success(self):
        self.assertEqual(self.end(error=None, parts=[["t", 0, 22], ["t", 1, 0]]), ("ok", None))
        self.assertEqual(self.end(error=None, parts=[["t", 0, 5, -1, "", 0]]), ("ok", None))

    def test_definite(self):
        self.assertEqual(self.end(error=None, parts=[["t", 0, 22]]), ("fail", 22))
        self.assertEqual(self.end(error=25, parts=None), ("fail", 25))

    def test_a_library_that_repeats_requests_leaves_it_open(self):
        self.assertEqual(self.end(False, error=22, parts=None), ("info", 22))
        self.assertEqual(self.end(False, error=None, parts=[["t", 0, 22]]), ("info", 22))

    def test_open(self):
        self.assertEqual(self.end(error="timeout", parts=None), ("info", "timeout"))
        self.assertEqual(self.end(error=None, parts=[["t", 0, 16], ["t", 1, 22]]), ("info", 16))
        self.assertEqual(self.end(error=None, parts=None), ("info", "exception"))
