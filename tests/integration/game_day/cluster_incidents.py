"""Each function causes, diagnoses and cures an incident. All healthy groups must then recover."""

import shutil
import signal

from tests.integration.game_day.environment import Group


def follower_dies(day):
    node = day.roster.wait_leader() % 3 + 1
    day.roster.kill(node)
    assert day.diagnose("node_down")["name"] == str(node)
    day.roster.restart(node)


def leader_changes_during_a_hang(day):
    with Group(day, "hung") as group:
        group.consumer()
        group.settles()
        group.inject("hang")
        day.verdict("unhealthy", group.name)
        day.shell(f"rosterctl cluster transfer {day.roster.wait_leader() % 3 + 1}")
        report = day.poll(lambda: day.doctor(group.name), lambda r: r["health"] != "unknown")
        assert report["health"] == "unhealthy", report
        group.diagnose("stalled")
        group.repair("hang")
        group.recovers()


def majority_dies(day):
    day.is_outage = True
    leader = day.roster.wait_leader()
    for node in leader, leader % 3 + 1:
        day.roster.kill(node)
    day.diagnose("node_down")
    day.poll(day.alarms, lambda alarms: "no_leader" in [alarm["code"] for alarm in alarms])
    day.roster.start()


def all_disks_fill_up(day):
    day.is_outage = True
    fillers = [disk / "lost+found" for disk in day.roster.disks]
    for filler in fillers:
        filler.write_bytes(bytes(shutil.disk_usage(filler.parent).free - (24 << 20)))
    day.diagnose("disk_full")
    for filler in fillers:
        filler.unlink()


def kafka_hangs(day):
    day.is_outage = True
    day.kafka.kill(1, signal.SIGSTOP)
    day.diagnose("kafka_unreachable")
    day.kafka.kill(1, signal.SIGCONT)
