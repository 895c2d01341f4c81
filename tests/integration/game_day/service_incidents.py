"""Like group_incidents.py, for incidents in which a worker is healthy but its command is not."""

import contextlib
import os
import signal
import time

TENANTS = 12
HOSTS = "host-a", "host-b", "host-c"
STUCK = "the main loop is stuck"
MAILER = """
echo $$ >$0.pid
while echo $0 >>journal; do
    [ -e freeze ] && case $0 in $(cat freeze)) kill -STOP $$ ;; esac
    sleep 0.5
done
"""


def _check(name, start_timeout):
    """It looks at the state of the process, so that a busy machine cannot make it fail."""
    is_frozen = f"grep -qs '^State:.T' /proc/$(cat {name}.pid)/status"
    check = f"if {is_frozen}; then echo {STUCK}; exit 1; fi"
    times = "--check-interval=1s", f"--check-start-timeout={start_timeout}", "--stop-timeout=1s"
    return "--check", check, *times


def _start(group, hosts=HOSTS, check_start_timeout=None):
    """Several hosts get standbys. The services get a check if it has a timeout."""
    group.create_shards(TENANTS)
    if len(hosts) > 1:
        group.ctl("set", "--standbys 1")
    for name in hosts:
        group.service(name, *(_check(name, check_start_timeout) if check_start_timeout else ()))
    group.settles()
    if len(hosts) > 1:
        _await_standbys(group)


def _await_standbys(group):
    def count_ready():
        return sum(member["ready_standby_count"] for member in group.ctl("members")["members"])

    group.day.poll(count_ready, lambda count: count == TENANTS)


def _await_finding(group, words):
    """Waits until the first finding has these words."""
    group.day.poll(
        lambda: str(group.day.doctor(group.name)["findings"][:1]), lambda first: words in first
    )


def _thaw(group):
    group.repair("freeze")
    for path in group.directory.glob("*.pid"):
        with contextlib.suppress(ProcessLookupError, ValueError):  # it is being restarted
            os.kill(int(path.read_text()), signal.SIGCONT)


@contextlib.contextmanager
def _served_warm(group):
    cold = group.directory / "cold"
    cold.write_text("")
    yield
    group.catches_up()
    assert cold.read_text() == ""


def _lose_a_host(group, fault):
    """Its service dies again after each restart."""
    with _served_warm(group):
        group.inject(fault, "host-b")
        _await_finding(group, "frequent_rebalances")
        group.diagnose("frequent_rebalances", "host-b", "`crash`")


# Crashes


def service_crashes_on_one_host(group):
    _start(group)
    _lose_a_host(group, "no_memory")
    group.repair("no_memory")


def all_services_crash_together(group):
    _start(group)
    group.inject("crash")
    finding = group.diagnose("backing_off")
    group.repair("crash")
    group.day.shell(finding["command"])


@contextlib.contextmanager
def _poisoned(group):
    """Yields a shard that crashes its service. Meanwhile only the others have to catch up."""
    shard = f"{group.name}/t3"
    group.inject("crash", f"{shard} *")
    group.shards.remove(shard)
    yield shard
    group.shards.add(shard)
    group.repair("crash")
    group.ctl("resume", "--all")


def tenant_crashes_each_service(group):
    _start(group)
    with _poisoned(group) as shard:
        _await_finding(group, " pause ")  # its neighbors share the first crashes
        group.catches_up()
        finding = group.diagnose("backing_off", " pause ")
        assert finding["shards"] == [shard]
        group.run_command(finding)


def tenant_crashes_a_lone_service(group):
    _start(group, HOSTS[:1])
    with _poisoned(group):
        _await_finding(group, "backing_off")  # the first restart is in place
        group.diagnose("backing_off", "Read the logs")
        group.catches_up()


# Freezes


def service_freezes_on_one_host(group):
    _start(group, check_start_timeout="1s")
    _lose_a_host(group, "freeze")
    _thaw(group)


def lone_service_freezes(group):
    """It is restarted in place, and then stays frozen in its start."""
    _start(group, HOSTS[:1], check_start_timeout="1h")
    log = group.day.directory / f"{group.name}.log"
    group.day.poll(lambda: " check_passed " in log.read_text())
    group.inject("freeze")
    group.diagnose("failing", STUCK)
    _thaw(group)


def _start_mailers(group):
    """Returns the host of the one that runs."""
    for name in HOSTS[:2]:
        single = "rosterctl", "work", "--single", group.name, "--name", name
        group.spawn(*single, *_check(name, "1s"), "--", "sh", "-c", MAILER, name)
    group.settles()
    return _next_mailer(group)


def _next_mailer(group):
    (group.directory / "journal").write_text("")
    return group.day.poll(group.processed, lambda hosts: len(hosts) == 1).pop()


def singleton_freezes_on_one_host(group):
    frozen = _start_mailers(group)
    group.inject("freeze", frozen)
    _await_finding(group, "ejected")
    finding = group.diagnose("ejected", STUCK)
    assert finding["members"] == [frozen]
    assert _next_mailer(group) != frozen
    group.repair("freeze")
    group.run_command(finding)


def singleton_freezes_on_each_host(group):
    group.ctl("set", "--health-threshold 1m")  # the finding must outlast each restart
    _start_mailers(group)
    group.inject("freeze")
    _await_finding(group, "on 2 workers")
    group.diagnose("failing", STUCK)
    _thaw(group)
    _next_mailer(group)


# Failures


def release_cannot_load(group):
    _start(group, HOSTS[:2])
    group.inject("broken", "release-2")
    release = group.service("release-2", "--prepare-timeout=15s")
    _await_finding(group, "ejected")
    assert group.diagnose("ejected", "no such table")["members"] == ["release-2"]
    group.catches_up()
    group.stop(release)


def lone_release_cannot_load(group):
    _start(group, HOSTS[:1])
    group.inject("broken", "release-2")
    group.stop()
    group.service("release-2")
    _await_finding(group, "failing")  # the group was empty in between
    group.diagnose("failing", "no such table")
    group.stop()
    group.service("release-1")


def all_work_fails_for_a_while(group):
    _start(group)
    group.inject("error")
    group.diagnose("failing", "token expired", "A service that it uses")
    group.repair("error")
    group.recovers()
    _await_standbys(group)
    with _served_warm(group):
        os.kill(int((group.directory / "host-b.pid").read_text()), signal.SIGKILL)
        time.sleep(2)  # for records that arrive after the crash
