"""No command outlives its worker or its session, whatever is killed or stopped."""

import os
import signal
import time
import unittest

import rig
from coordinator import FENCED_MEMBER_EPOCH, NOT_COORDINATOR, UNKNOWN_MEMBER_ID
import timing

# A command with three children: one in its process group, one in a session of its own, and one that
# has lost its parent and left the session. A shell can do no more.
FAMILY = ("sleep 600 & echo $! >$T/near; setsid sleep 600 & echo $! >$T/far; "
          "( ( setsid sh -c 'echo $$ >$T/orphan; exec sleep 600' & ) & ); "
          "echo $$ >$T/self; trap '' TERM; while :; do date +%s.%N >>$T/clock; sleep 0.02; done")
MEMBERS = ("near", "far", "orphan", "self")
SESSION_S = rig.SESSION_MS / 1000


class Death(rig.WorkTest):
    def family(self, *options):
        self.coordinator.assign({("jobs", 0): 1})
        worker = self.work(FAMILY, *options)
        pids = [int(worker.wait_trace(name)) for name in MEMBERS]
        for pid in pids:
            self.assertTrue(rig.alive(pid))
        worker.wait_trace("clock")  # from now on it ignores SIGTERM
        return worker, pids

    def guard(self, worker):
        worker.wait_log("started partition=jobs-0 guard=")
        return int(worker.log().split("guard=")[-1].split()[0])

    @staticmethod
    def last_sign(worker):
        """The last time at which the command was alive, by time.monotonic()."""
        seen = float(worker.trace("clock").split()[-1])
        return time.monotonic() - (time.time() - seen)

    def ended_in_time(self, worker, accepted):
        """The command ended within the session that began with the heartbeat at [accepted]. On a
        busy machine every process may be late, so there it has twice that time."""
        limit_s = SESSION_S if timing.PATIENCE == 1 else 2 * SESSION_S
        self.assertLess(self.last_sign(worker) - accepted, limit_s)

    def test_worker_is_killed(self):
        """The worker is killed. All its processes end at once."""
        worker, pids = self.family()
        worker.signal(signal.SIGKILL)
        for pid in pids:
            self.wait_dead(pid, 1)

    def test_process_group_is_killed(self):
        """All processes in the shell's reach are killed, and all that are called rosterctl."""
        worker, pids = self.family()
        with open(f"/proc/{self.guard(worker)}/comm", encoding="ascii") as comm:
            self.assertEqual(comm.read(), "roster-guard\n")
        os.killpg(worker.process.pid, signal.SIGKILL)
        for pid in pids:
            self.wait_dead(pid, 1)

    def test_guard_is_killed(self):
        """The guard is killed. All processes below it end, and the command is started again."""
        worker, pids = self.family()
        os.kill(self.guard(worker), signal.SIGKILL)
        for pid in pids:
            self.wait_dead(pid, 2)
        worker.wait_log("started partition=jobs-0", 2)
        self.assertIn("guard_died partition=jobs-0", worker.log())

    def test_worker_and_guard_are_killed(self):
        """The worker and the guard are killed at the same moment. The kernel kills the command
        itself, but not what the command has started."""
        worker, pids = self.family()
        os.kill(self.guard(worker), signal.SIGKILL)
        worker.signal(signal.SIGKILL)
        self.wait_dead(worker.trace("self"), 1)
        for pid in pids:
            try:
                os.kill(pid, signal.SIGKILL)
            except ProcessLookupError:
                pass

    def test_guard_is_stopped(self):
        """A guard stands still when it should end its command. The worker does not wait for it, and
        the session ends."""
        worker, pids = self.family("--stop-timeout", "500")
        os.kill(self.guard(worker), signal.SIGSTOP)
        self.coordinator.mute = True
        for pid in pids:
            self.wait_dead(pid)
        self.ended_in_time(worker, self.coordinator.last_accepted())

    def test_worker_is_stopped(self):
        """A worker stands still. Its commands end before its session does. When the worker goes on,
        it finds out that it is no member any more, joins, and works again."""
        worker, pids = self.family("--stop-timeout", "500")
        worker.signal(signal.SIGSTOP)
        for pid in pids:
            self.wait_dead(pid)
        accepted = self.coordinator.last_accepted()
        self.ended_in_time(worker, accepted)
        self.assertGreater(self.last_sign(worker), accepted + SESSION_S / 2)
        self.coordinator.member_id = "expired"
        worker.signal(signal.SIGCONT)
        worker.wait_log("joined group=g", 2)
        worker.wait_log("started partition=jobs-0", 2)

    def test_everything_is_stopped(self):
        """The worker, the guard and the command stand still for longer than the session and go on
        together, as on a machine that has slept. The command ends as soon as its guard has
        looked at the clock."""
        worker, pids = self.family()
        everybody = [*pids, self.guard(worker), worker.process.pid]
        for pid in everybody:
            os.kill(pid, signal.SIGSTOP)
        time.sleep(SESSION_S + 0.5)
        for pid in everybody:
            os.kill(pid, signal.SIGCONT)
        began = time.monotonic()
        for pid in pids:
            self.wait_dead(pid, 1)
        timing.at_most(self, "the command after a sleep", self.last_sign(worker) - began, 0.5)

    def check_lost_contact(self, lose, restore):
        """All commands end before the session can end. Afterwards the work goes on. Progress that
        was reported is committed if the worker is still a member."""
        worker, pids = self.family("--stop-timeout", "500")
        lose()
        for pid in pids:
            self.wait_dead(pid)
        accepted = self.coordinator.last_accepted()
        self.ended_in_time(worker, accepted)
        self.assertGreater(self.last_sign(worker), accepted + SESSION_S / 2)
        worker.wait_log("contact_lost group=g")
        restore()
        worker.wait_log("contact_is_back group=g")
        worker.wait_log("started partition=jobs-0", 2)
        self.assertEqual(len(self.coordinator.of("join")), 1)

    def set(self, **values):
        for name, value in values.items():
            setattr(self.coordinator, name, value)

    def test_silence(self):
        self.check_lost_contact(lambda: self.set(mute=True), lambda: self.set(mute=False))

    def test_no_connection(self):
        def lose():
            self.set(closed=True)
            self.coordinator.hang_up()

        self.check_lost_contact(lose, lambda: self.set(closed=False))

    def test_nobody_coordinates(self):
        self.check_lost_contact(lambda: self.set(deny=NOT_COORDINATOR), lambda: self.set(deny=0))

    def test_last_progress_survives_lost_contact(self):
        """The command reports its position when it is stopped. This is committed when the
        coordinator is back and still knows the member."""
        self.coordinator.assign({("jobs", 0): 1})
        worker = self.work("trap 'echo offset 77; exit 0' TERM; echo $ROSTER_OFFSET >>$T/offsets; "
                           "while :; do sleep 0.05; done")
        worker.wait_trace("offsets")
        self.coordinator.mute = True
        worker.wait_log("stopped partition=jobs-0")
        self.coordinator.mute = False
        self.wait(lambda: self.coordinator.offsets.get(("jobs", 0)) == 77, "no commit")
        self.wait(lambda: worker.trace("offsets") == "0\n77", "it is not started again")

    def check_fenced(self, error):
        worker, pids = self.family()
        self.coordinator.deny = error
        for pid in pids:
            self.wait_dead(pid, 2)
        worker.wait_log("fenced group=g")
        self.coordinator.deny = 0
        worker.wait_log("joined group=g", 2)
        worker.wait_log("started partition=jobs-0", 2)
        joins = self.coordinator.of("join")
        self.assertEqual({e.request["member"] for e in joins}, {self.coordinator.member_id})

    def test_fenced(self):
        """A worker that is no member any more kills its commands at once, whatever --stop-timeout
        says, and joins again with the same id."""
        self.check_fenced(FENCED_MEMBER_EPOCH)

    def test_unknown(self):
        self.check_fenced(UNKNOWN_MEMBER_ID)

    def test_fenced_by_a_commit(self):
        """A commit is refused because the worker is no member any more. This is no progress, and
        the worker understands the error."""
        self.coordinator.assign({("jobs", 0): 1})
        self.coordinator.deny_commit = UNKNOWN_MEMBER_ID
        worker = self.work("echo $ROSTER_OFFSET >>$T/offsets; sleep 0.5; echo offset 5; sleep 60")
        worker.wait_log("fenced group=g")
        self.coordinator.deny_commit = 0
        self.wait(lambda: worker.trace("offsets").startswith("0\n0"), "it went on at 5")
        self.assertIn("not_committed partition=jobs-0 offset=5", worker.log())
        again = self.coordinator.of("join")[1].at - self.coordinator.of("commit")[0].at
        timing.at_most(self, "joined again after a refused commit", again, 3)

    def test_second_signal(self):
        """The worker ends at once, with all processes below it. A signal that comes within a second
        of the first one is not a second request: timeout(1) signals its child and then the
        group, and a terminal may hang up twice."""
        worker, pids = self.family("--stop-timeout", "60000")
        worker.signal(signal.SIGTERM)
        worker.wait_log("ending group=g")
        worker.signal(signal.SIGTERM)
        time.sleep(1.1)
        worker.signal(signal.SIGHUP)
        time.sleep(0.3)
        self.assertIsNone(worker.process.poll(), worker.log())
        worker.signal(signal.SIGTERM)
        self.assertEqual(worker.wait(2), 4)
        for pid in pids:
            self.wait_dead(pid, 1)


if __name__ == "__main__":
    unittest.main()
