"""The lifecycle of a command under `rosterctl work`: what it is given, what it reports, and how it
ends.
"""

import hashlib
import signal
import socket
import subprocess
import time

from tests.harness import timing
from tests.integration.work import fixtures
from tests.integration.work.coordinator import Coordinator

ENV = "env | grep ^ROSTER_ | sort >$T/env.tmp; mv $T/env.tmp $T/env;"
FOREVER = "while :; do sleep 0.05; done"
# A command that reports its offset when it is instructed to end.
FAREWELL = (
    "trap 'echo $ROSTER_CONTROL offset 77; exit 0' TERM; echo >$T/started$ROSTER_SHARD; " + FOREVER
)


def member_id(secret):
    return hashlib.sha256(secret.encode()).hexdigest()[:32]


class Lifecycle(fixtures.WorkTest):
    session_ms = 45_000  # no session ends here

    def test_environment_and_progress(self):
        """The command gets the shard, the committed offset with its metadata and the owner
        epoch in its environment. Progress is committed with its text. All other output is passed
        on with the shard in front, on the stream from which it came."""
        self.coordinator.offsets["jobs/3"] = 40
        self.coordinator.texts["jobs/3"] = "half of it"
        self.coordinator.assign({"jobs/3": 17})
        worker = self.work(
            ENV + "echo hello; echo oops >&2; "
            "echo $ROSTER_CONTROL offset 41 ts=1700000000005 and more; "
            "echo offset x; echo $ROSTER_CONTROL >$T/prefix; "
            'echo " $ROSTER_CONTROL offset 9"; printf "$ROSTER_CONTROL offset 9999"; '
            "echo >$T/printed; sleep 60"
        )
        worker.wait_trace("printed")
        prefix = worker.trace("prefix")
        self.wait(lambda: self.coordinator.offsets["jobs/3"] == 41, "no commit")
        self.assertEqual(
            worker.wait_trace("env").splitlines(),
            [
                f"ROSTER_CONTROL={prefix}",
                "ROSTER_CURSOR=half of it",
                "ROSTER_GROUP=g",
                "ROSTER_OFFSET=40",
                "ROSTER_OWNER_EPOCH=17",
                "ROSTER_SHARD=3",
                "ROSTER_TEXT=half of it",
                "ROSTER_TOPIC=jobs",
            ],
        )
        self.assertEqual(self.coordinator.texts["jobs/3"], "and more")
        self.assertEqual(self.coordinator.times["jobs/3"], 1700000000005)
        worker.signal(signal.SIGTERM)
        self.assertEqual(worker.wait(), 0)
        self.assertEqual(self.coordinator.offsets["jobs/3"], 41, "half of a line was taken for all")
        self.assertEqual(
            worker.out.read_text().splitlines(),
            [
                "jobs/3: hello",
                "jobs/3: offset x",
                f"jobs/3:  {prefix} offset 9",
                f"jobs/3: {prefix} offset 9999",
            ],
        )
        self.assertIn("jobs/3: oops\n", worker.log())

    def test_the_way_to_the_leader(self):
        """The first node is dead, and the second one names a leader that is not in the list."""
        leader = Coordinator(self.coordinator.valid_ms)
        self.addCleanup(leader.close)
        self.coordinator.deny, self.coordinator.leader = 307, f"127.0.0.1:{leader.server_port}"
        self.work(FOREVER, host="127.0.0.1:1,127.0.0.1").wait_log("joined group=g")

    def test_what_a_worker_reports_about_itself(self):
        self.coordinator.assign({"jobs/alice": 1})
        worker = self.work(
            "echo $ROSTER_CONTROL load 2.5; " + FOREVER,
            "--start-from=latest",
            "--address=a:1",
            "--name=n",
            "--capacity=3",
            "--rack=r",
        )
        self.wait(
            lambda: any(
                heartbeat.body.get("load") == {"jobs/alice": 2.5}
                for heartbeat in self.coordinator.of("heartbeat")
            ),
            "no load",
        )
        self.assertEqual(
            self.coordinator.of("heartbeat")[0].body,
            {
                "version": 0,
                "wait_ms": 0,
                "leaving": False,
                "topics": ["jobs"],
                "start_from": "latest",
                "address": "a:1",
                "name": "n",
                "capacity": 3,
                "rack": "r",
                "process": f"{socket.gethostname()}:{worker.process.pid}",
                "session_timeout_ms": self.session_ms,
                "release_timeout_ms": 25000 + self.session_ms,
            },
        )

    def test_progress_overtakes_a_held_heartbeat(self):
        """The offset counts though its text is no UTF-8, and a lower one does not replace it."""
        self.coordinator.valid_ms, self.coordinator.hold_s = 3600_000, 3600
        self.coordinator.assign({"jobs/0": 1})
        worker = self.work(
            "until [ -e $T/go ]; do sleep 0.05; done; "
            r'printf "$ROSTER_CONTROL offset 5\n$ROSTER_CONTROL offset 4\n"; ' + FOREVER
        )
        self.wait(
            lambda: any(e.body["wait_ms"] for e in self.coordinator.of("heartbeat")), "none held"
        )
        (worker.traces / "go").touch()
        self.wait(lambda: self.coordinator.offsets == {"jobs/0": 5}, "it is not saved")
        worker.wait_log("offset_ignored shard=jobs/0 offset=4")

    def test_a_lower_offset_is_sent_once_and_after_the_higher_one_is_saved(self):
        def sent():
            offsets = [e.body.get("offsets") for e in self.coordinator.of("heartbeat")]
            return [one["jobs/0"]["offset"] for one in offsets if one]

        self.coordinator.hold_s = 0.02
        self.coordinator.rejection = "over quota"
        self.coordinator.assign({"jobs/0": 1})
        worker = self.work(
            r'printf "$ROSTER_CONTROL offset 5\n$ROSTER_CONTROL offset 4\n"; ' + FOREVER
        )
        self.wait(lambda: len(sent()) >= 3, "the offset is not sent again")
        self.assertEqual(set(sent()), {5})

        self.coordinator.rejection = None
        self.wait(lambda: 4 in sent(), "the lower offset is not sent")
        goal = len(self.coordinator.of("heartbeat")) + 3
        self.wait(lambda: len(self.coordinator.of("heartbeat")) >= goal, "no heartbeats")
        self.assertEqual(sent()[-2:], [5, 4])

        self.coordinator.assign({})
        worker.wait_log("released shard=jobs/0 owner_epoch=1 saved=5")

    def test_final_offsets_need_retries_and_several_heartbeats(self):
        shards = {f"jobs/{i}": 1 for i in range(16)}
        self.coordinator.valid_ms = 3600_000
        self.coordinator.assign(shards)
        text = "\x01" * 4000  # six times as long in JSON
        worker = self.work(
            f"trap 'until [ -e $T/go ]; do sleep 0.05; done; echo $ROSTER_CONTROL offset 7 {text}; "
            "exit' TERM; echo x >$T/started$ROSTER_SHARD; " + FOREVER,
            "--stop-timeout",
            "30s",
        )
        for i in range(len(shards)):
            worker.wait_trace(f"started{i}")
        self.coordinator.deny = 410
        worker.wait_log("fenced group=g")
        self.coordinator.deny = 429
        (worker.traces / "go").touch()
        self.wait(
            lambda: any("offsets" in event.body for event in self.coordinator.of("denied")),
            "no final commit",
        )
        with self.coordinator.lock:
            self.coordinator.deny, self.coordinator.events = 410, []
        self.wait(lambda: self.coordinator.of("leave"), "it does not leave")
        self.assertEqual(
            {
                shard
                for event in self.coordinator.of("denied")
                for shard in event.body.get("offsets", ())
            },
            shards.keys(),
        )

    def test_full_heartbeats(self):
        """The worker never saw these shards. One heartbeat releases 5,000, or 256 KiB of them."""
        for count, width, most in ((5000, 4, 5000), (5001, 4, 5000), (1025, 250, 1024)):
            self.coordinator.held = {f"jobs/{i:0{width}}": 7 for i in range(count)}
            worker = self.work(FOREVER)
            self.wait(lambda: not self.coordinator.held, "they are not released")
            worker.signal(signal.SIGTERM)
            self.assertEqual(worker.wait(), 0)
            self.assertNotIn("started", worker.log())
            self.assertEqual(
                most,
                max(
                    len(heartbeat.body.get("released", ()))
                    for heartbeat in self.coordinator.of("heartbeat")
                    if member_id(heartbeat.member) in worker.log()
                ),
            )
            for heartbeat in self.coordinator.of("heartbeat"):
                self.assertNotIn(heartbeat.member, worker.log())

    def test_failing_command_is_started_again_with_growing_pauses(self):
        """Each pause is twice as long as the one before, up to the limit. After progress the pauses
        start over. The command goes on where it was."""
        self.coordinator.assign({"jobs/0": 1})
        worker = self.work(
            "date +%s.%N >>$T/starts; echo $ROSTER_OFFSET >>$T/offsets; "
            "[ $(wc -l <$T/starts) != 5 ] || echo $ROSTER_CONTROL offset 8; exit 3",
            "--restart-backoff-max",
            "1500ms",
        )
        worker.wait_log("ended shard=jobs/0 status=3", 7, seconds=20)
        starts = list(map(float, worker.trace("starts").split()))
        pauses = [round(b - a, 1) for a, b in zip(starts, starts[1:])]
        for pause, wanted in zip(pauses, (0.5, 1.0, 1.5, 1.5, 0.5, 1.0)):
            self.assertGreaterEqual(pause, wanted - 0.1, pauses)
            timing.at_most(self, f"longer than a pause of {wanted} s", pause - wanted, 0.45)
        self.assertEqual(worker.trace("offsets").split()[:7], ["0"] * 5 + ["8"] * 2)
        self.wait(lambda: self.coordinator.offsets.get("jobs/0") == 8, "no commit")

    def test_command_that_cannot_be_executed(self):
        """A command that does not exist fails like any other, with the status that a shell
        gives."""
        self.coordinator.assign({"jobs/0": 1})
        worker = self.work("exec /nowhere/at/all")
        worker.wait_log("ended shard=jobs/0 status=127")

    def test_what_a_command_leaves_behind_ends_with_it(self):
        """Everything that the command has started ends before the restart. Otherwise two processes
        would work on the shard."""
        self.coordinator.assign({"jobs/0": 1})
        worker = self.work(
            "[ -e $T/pid ] && { kill -0 $(cat $T/pid); echo $? >$T/gone; "
            "exec sleep 60; }; setsid sleep 60 & echo $! >$T/pid; sleep 0.2; exit 0"
        )
        worker.wait_log("ended shard=jobs/0 status=0")
        self.assertEqual(worker.wait_trace("gone"), "1")

    def test_more_commands_than_files(self):
        """Each command takes three descriptors. The worker raises its soft limit for this, and the
        commands keep the old one."""
        count = 30
        self.coordinator.assign({f"jobs/{p}": 1 for p in range(count)})
        worker = self.work(
            "echo $(ulimit -Sn) $(ulimit -Hn) >>$T/limits; " + FOREVER,
            under=("/bin/sh", "-c", 'ulimit -Sn 64 && ulimit -Hn 500 && exec "$@"', "sh"),
        )
        self.wait(lambda: (worker.trace("limits") or "").count("\n") == count - 1, "not all run")
        self.assertEqual(set(worker.trace("limits").splitlines()), {"64 500"})

    def test_revocation(self):
        """The command is asked to stop, and what it then reports is saved when the shard is
        released. The other command does not notice."""
        self.coordinator.assign({"jobs/0": 1, "jobs/1": 2})
        worker = self.work(
            "trap 'sleep 0.5; echo $ROSTER_CONTROL offset 77; exit 0' TERM; "
            "echo $$ >$T/pid$ROSTER_SHARD; " + FOREVER
        )
        kept, taken = worker.wait_trace("pid0"), worker.wait_trace("pid1")
        self.coordinator.assign({"jobs/0": 1})
        self.wait(lambda: self.coordinator.held == {"jobs/0": 1}, "it is not given back")
        heartbeat = next(e.body for e in self.coordinator.of("heartbeat") if "released" in e.body)
        self.assertEqual(heartbeat["released"], {"jobs/1": 2})
        self.assertEqual(self.coordinator.offsets, {"jobs/1": 77})
        self.assertFalse(fixtures.alive(int(taken)))
        self.assertTrue(fixtures.alive(int(kept)))
        self.assertNotIn("ended shard=jobs/0", worker.log())

    def test_stubborn_command_is_killed(self):
        """Stopping takes no longer than --stop-timeout, and the worker sends heartbeats
        meanwhile."""
        self.coordinator.assign({"jobs/0": 1})
        worker = self.work("trap '' TERM; echo $$ >$T/pid; " + FOREVER, "--stop-timeout", "3s")
        pid = worker.wait_trace("pid")
        before, heartbeats = time.monotonic(), len(self.coordinator.of("heartbeat"))
        self.coordinator.assign({})
        self.wait_dead(pid)
        self.assertGreater(time.monotonic() - before, 2.9)
        timing.at_most(self, "end of a stubborn command", time.monotonic() - before, 4.5)
        self.assertGreater(len(self.coordinator.of("heartbeat")) - heartbeats, 3)
        worker.wait_log("stopped shard=jobs/0 signal=9")

    def test_given_again_while_it_stops(self):
        """A shard comes back before it was released. The command goes on where it ended."""
        self.coordinator.assign({"jobs/0": 1})
        worker = self.work(
            "trap 'until [ -e $T/go ]; do sleep 0.05; done; "
            "echo $ROSTER_CONTROL offset 77; exit 0' "
            "TERM; echo $ROSTER_OFFSET >>$T/offsets; " + FOREVER
        )
        worker.wait_trace("offsets")
        self.coordinator.assign({})
        worker.wait_log("revoked shard=jobs/0")
        self.coordinator.assign({"jobs/0": 1})
        version = self.coordinator.version
        self.wait(
            lambda: self.coordinator.of("heartbeat")[-1].body["version"] == version,
            "the worker has not heard of it",
        )
        (worker.traces / "go").touch()
        self.wait(lambda: worker.trace("offsets") == "0\n77", "it is not started again")
        worker.wait_log("offset=77 owner_epoch=2")

    def test_a_new_owner_epoch_waits_for_the_old_command(self):
        self.coordinator.assign({"jobs/0": 1})
        worker = self.work(
            "trap 'sleep 0.3; echo end >>$T/runs; exit' TERM; "
            "echo $ROSTER_OWNER_EPOCH >>$T/runs; " + FOREVER
        )
        worker.wait_trace("runs")
        self.coordinator.assign({"jobs/0": 5})
        self.wait(lambda: "5" in worker.trace("runs"), "it is not started again")
        self.assertEqual(worker.trace("runs").split(), ["1", "end", "5"])

    def test_handing_back(self):
        """After SIGTERM the commands are stopped, their last offset is committed, the worker
        leaves, and the status is 0."""
        self.coordinator.assign({"jobs/0": 1, "jobs/1": 1})
        worker = self.work(FAREWELL)
        worker.wait_trace("started0")
        worker.wait_trace("started1")
        worker.signal(signal.SIGTERM)
        self.assertEqual(worker.wait(), 0)
        self.assertEqual(self.coordinator.offsets, {"jobs/0": 77, "jobs/1": 77})
        self.assertEqual({e.query for e in self.coordinator.of("leave")}, {"restart_timeout_ms=0"})

    def test_handing_back_one_after_the_other(self):
        """One shard was given back, and another command still ends. The worker does not take
        the first shard again meanwhile."""
        self.coordinator.assign({"jobs/0": 1, "jobs/1": 1})
        worker = self.work(
            "trap 'sleep $ROSTER_SHARD; exit 0' TERM; echo >$T/ready$ROSTER_SHARD; " + FOREVER
        )
        worker.wait_trace("ready0")
        worker.wait_trace("ready1")
        before, heartbeats = time.monotonic(), len(self.coordinator.of("heartbeat"))
        worker.signal(signal.SIGTERM)
        self.assertEqual(worker.wait(), 0)
        regular = (time.monotonic() - before) / self.coordinator.hold_s
        self.assertLess(len(self.coordinator.of("heartbeat")), heartbeats + regular + 10)
        self.assertEqual(worker.log().count("assigned shard=jobs/0"), 1)

    def test_handing_back_of_a_static_member(self):
        """With --restart-timeout the worker saves, gives nothing away, and says that it returns."""
        self.coordinator.assign({"jobs/0": 1})
        worker = self.work(FAREWELL, "--name=i", "--restart-timeout=45s")
        worker.wait_trace("started0")
        watchdog = self.wait(worker.watchdog, "no watchdog")
        worker.signal(signal.SIGINT)
        self.assertEqual(worker.wait(), 0)
        self.wait_dead(watchdog)
        self.assertEqual(
            {e.query for e in self.coordinator.of("leave")}, {"restart_timeout_ms=45000"}
        )
        self.assertEqual(self.coordinator.offsets, {"jobs/0": 77})
        for heartbeat in self.coordinator.of("heartbeat"):
            self.assertFalse(heartbeat.body["leaving"] or "released" in heartbeat.body)

    def test_the_last_heartbeat_is_tried_again(self):
        """No node leads for a while. The worker leaves only when its offset is saved."""
        self.coordinator.assign({"jobs/0": 1})
        worker = self.work(FAREWELL)
        worker.wait_trace("started0")
        self.coordinator.deny = 503
        worker.signal(signal.SIGTERM)
        self.wait(
            lambda: sum("released" in e.body for e in self.coordinator.of("denied")) > 1,
            "no second try",
        )
        self.assertEqual(self.coordinator.of("leave"), [])
        self.coordinator.deny = 0
        self.assertEqual((worker.wait(), self.coordinator.offsets), (0, {"jobs/0": 77}))

    def test_output_that_nobody_reads(self):
        """The reader of the output is slow. The command waits for it, as it would without the
        worker, and the worker itself goes on. When the command is stopped, its last offset
        counts."""
        self.coordinator.assign({"jobs/0": 1})
        worker = self.work(
            "trap 'echo $ROSTER_CONTROL offset 77; exit 0' TERM; while :; do n=$((n + 1)); "
            "echo $n >$T/n; printf 'a line of some length %04000d\\n' $n; done",
            stdout=subprocess.PIPE,
        )
        worker.wait_trace("n")
        self.wait(lambda: self.is_still(worker), "it does not wait")
        heartbeats = len(self.coordinator.of("heartbeat"))
        self.wait(
            lambda: len(self.coordinator.of("heartbeat")) > heartbeats + 2, "no heartbeats", 1
        )
        worker.signal(signal.SIGTERM)
        self.assertEqual(worker.wait(), 0)
        self.assertEqual(self.coordinator.offsets, {"jobs/0": 77})
        self.assertIn(b"\njobs/0: a line of some length 000", worker.process.stdout.read())
        worker.process.stdout.close()

    @staticmethod
    def is_still(worker):
        before = worker.trace("n")
        time.sleep(0.7)
        return before is not None and worker.trace("n") == before

    def test_exit_statuses(self):
        """The status is 2 for a wrong command line, 1 if the cluster rejects, and 4 if progress is
        lost."""
        worker = self.work("true", "--start-from", "somewhere", name="usage")
        self.assertEqual(worker.wait(), 2)
        self.coordinator.deny = 400
        self.coordinator.message = "You may not join this group. " * 3 + "Ask somebody."
        worker = self.work("true", name="refused")
        self.assertEqual(worker.wait(), 1)
        self.assertIn(f'status=400 reason="{self.coordinator.message}"', worker.log())
        self.coordinator.deny, self.coordinator.rejection = 0, "the state is full"
        self.coordinator.assign({"jobs/0": 1})
        worker = self.work(FAREWELL, "--name=i", "--restart-timeout=45s", name="lost")
        worker.wait_trace("started0")
        worker.signal(signal.SIGTERM)
        self.assertEqual(worker.wait(), 4)
        self.assertIn("not_saved shard=jobs/0 offset=77", worker.log())

    def test_topic_is_not_there_yet(self):
        """The worker says what to do, and waits. It says it again only if something changes."""
        self.coordinator.error, self.coordinator.deny = "UNKNOWN_TOPIC_OR_PARTITION", 404
        worker = self.work("true")
        worker.wait_log('advice="create it with rosterctl topic create')
        self.wait(lambda: len(self.coordinator.of("denied")) > 3, "the worker has given up")
        self.assertEqual(worker.log().count("WARN waiting"), 1)
        self.coordinator.message = "another reason"
        worker.wait_log("another reason")
        self.coordinator.deny = 0
        worker.wait_log("joined group=g")
        self.coordinator.deny = 404
        worker.wait_log("another reason", 2, seconds=3)

    def test_each_node_that_fails_is_named_once(self):
        self.coordinator.deny = 503
        worker = self.work("true", host="127.0.0.1:1,127.0.0.1")
        self.wait(lambda: len(self.coordinator.of("denied")) > 3, "the worker has given up")
        self.assertIn("request_failed node=127.0.0.1:1 ", worker.log())
        self.assertEqual(worker.log().count('reason="no"'), 1)
        self.coordinator.deny = 0
        worker.wait_log("joined group=g")
        self.coordinator.deny = 503
        worker.wait_log('reason="no"', 2, seconds=3)

    def test_topic_is_deleted(self):
        """The topic was deleted, so nobody needs the progress, and nothing is lost. The status is
        0."""
        self.coordinator.assign({"jobs/0": 1})
        self.coordinator.rejection = "no such shard"
        worker = self.work("echo $ROSTER_CONTROL offset 5; " + FOREVER)
        worker.wait_log("offset_rejected shard=jobs/0")
        self.coordinator.assign({})
        worker.wait_log("released shard=jobs/0")
        worker.signal(signal.SIGTERM)
        self.assertEqual(worker.wait(), 0)
