"""Takes one sample: runs the load generator, and meters the servers, itself and the machine."""

import contextlib
import itertools
import json
import os
import pathlib
import random
import signal
import subprocess
import time

import psutil

from tests.benchmarks.compare.systems import CACHE
from tests.benchmarks.generator import cpu_s
from tests.harness.metrics import Metrics

LOAD = CACHE / "load"
names = (f"run{i}" for i in itertools.count())


def processes(pids):
    parents = [psutil.Process(pid) for pid in pids]
    return parents + [child for parent in parents for child in parent.children()]


def total(of, among):
    """Sums a figure over the processes that still exist."""
    found = 0
    for process in among:
        with contextlib.suppress(OSError, psutil.NoSuchProcess):
            found += of(process)
    return found


def memory_mib(pids):
    """The proportional set size, in which shared pages count once."""
    return total(lambda process: process.memory_full_info().pss, processes(pids)) / 2**20


def compiler_threads(pids):
    """The /proc directories of the threads in which JVMs compile."""
    for pid in pids:
        for thread in pathlib.Path(f"/proc/{pid}/task").iterdir():
            with contextlib.suppress(OSError):
                if " Compiler" in (thread / "comm").read_text():
                    yield thread


def thread_cpu_s(thread):
    user, system = (thread / "stat").read_text().rpartition(")")[2].split()[11:13]
    return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")


class Meter:
    """Measures CPU times from its creation on. Children count also if they start or end later.
    JIT compilation is not charged to the servers, since it ends in a JVM that runs long enough."""

    def __init__(self, pids, generator):
        self.pids, self.generator = pids, generator
        self.compilers = list(compiler_threads(pids))
        self.before = self.read()

    def read(self):
        times = [psutil.Process(pid).cpu_times() for pid in self.pids]
        servers = sum(t.children_user + t.children_system for t in times)
        servers += total(lambda process: cpu_s(process.pid), processes(self.pids))
        jit, machine = sum(map(thread_cpu_s, self.compilers)), psutil.cpu_times()
        return (
            time.monotonic(),
            servers - jit,
            jit,
            cpu_s(self.generator),
            machine.idle + machine.iowait,
        )

    def cores(self):
        seconds, *spent = (now - then for now, then in zip(self.read(), self.before))
        spent.append(max(0, os.cpu_count() * seconds - sum(spent)))
        return {
            f"{who}_cores": cpu / seconds
            for who, cpu in zip(("server", "jit", "generator", "idle", "other"), spent)
        }


class Load(subprocess.Popen):
    """The generator; load/main.go describes its lines."""

    def __init__(self, protocol, ports, **flags):
        addresses = ",".join(f"127.0.0.1:{port}" for port in ports)
        flags = {"protocol": protocol, "addresses": addresses, "name": next(names), **flags}
        super().__init__(
            [LOAD, *(f"-{name}={value}" for name, value in flags.items())],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            bufsize=0,
        )

    def __exit__(self, *error):
        self.kill()
        super().__exit__(*error)

    def line(self):
        if line := self.stdout.readline():
            return line
        raise SystemExit("The load generator has failed; its message is above.")

    def proceed(self):
        self.stdin.write(b"\n")
        return self.line()


def steady(system, flags, during):
    """Measures a load while during() runs, which may return further figures."""
    pids = system.pids.values()
    os.sync()  # or this sample pays for what another system has left in the page cache
    with Load(**flags | system.target(flags.get("renew"))) as load:
        load.line()
        entries, begun = system.log_entries(), time.monotonic()
        meter = Meter(pids, load.pid)
        sample = during() or {}
        sample.update(meter.cores())
        if entries is not None:
            sample["entries"] = (system.log_entries() - entries) / (time.monotonic() - begun)
        load.proceed()
        sample.update(memory_mib=memory_mib(pids), **json.loads(load.proceed()))
    return {**sample, "cpu_us": sample["server_cores"] * 1e6 / sample["rate"]}


def failover(system):
    """Suspends the leader, and measures the time until a commit is acknowledged."""
    name = next(names)
    leader = system.leader(f"{name}-0")
    others = [port for node, port in system.ports.items() if node != leader]
    with Load(system.protocol, others, name=name, failover=True) as load:
        load.line()
        time.sleep(random.uniform(0.5, 1.5))  # at no fixed point between the nodes' heartbeats
        os.kill(system.pids[leader], signal.SIGSTOP)
        try:
            load.proceed()
            return json.loads(load.proceed())
        finally:
            os.kill(system.pids[leader], signal.SIGCONT)


def saturation(cluster, leader, seconds):
    """What the metrics of docs/operations/sizing.md show during the next seconds."""
    before, begun = Metrics(cluster, leader), time.monotonic()
    time.sleep(seconds)
    after, seconds = Metrics(cluster, leader), time.monotonic() - begun

    def increase(name):
        return after(f"roster_{name}") - before(f"roster_{name}")

    def mean_ms(name):
        return 1000 * increase(f"{name}_seconds_sum") / max(1, increase(f"{name}_seconds_count"))

    return {
        "loop_cores": increase("loop_iteration_seconds_sum") / seconds,
        "log_commit_ms": mean_ms("log_commit"),
        "disk_write_ms": mean_ms("disk_write"),
        "state_mib": after("roster_state_bytes") / 2**20,
        "leader_mib": after("process_resident_memory_bytes") / 2**20,
    }
