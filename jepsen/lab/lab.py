"""A cluster of real nodes. Each node has its own network namespace, a disk that can lose power,
cgroups and a wall clock. There are also places for clients.

    sandbox.enter()                              # first thing in main()
    with Lab(3, programs, out, seed) as lab:  # starts the nodes, waits for a leader
        lab.kill(2); lab.disks[2].crash(); lab.run(2)
        lab.recovery.wait_back(2)

The lab itself configures, starts and ends the nodes, and connects to them. Its parts do the rest:

    lab.net         drops and delays packets (net.py)
    lab.disks[i]    a node's disk (disk.py)
    lab.cgroups[i]  throttles and freezes a node (cgroup.py)
    lab.clocks[i]   a node's wall clock (clock.py)
    lab.watch       writes what the nodes report into the history (watch.py)
    lab.logs        looks for text in the nodes' logs (logs.py)
    lab.supervisor  restarts nodes that end by themselves (supervisor.py)
    lab.health      says which nodes can be expected to work (health.py)
    lab.recovery    waits until a node or the cluster is back after a fault (recovery.py)

Clients use nodes, client_places and client_command() (see workloads.start()).

After kill() a node stays down until run(). A node that rejects its directory stays down until
recovery.rejoin().

In [out] there are nodes/<name>/log and roster.properties. dump.py adds logdump/<name>.jsonl.
"""

import contextlib
import http.client
import json
import pathlib
import shutil
import signal
import subprocess
import threading

from jepsen.lab import clock, sandbox
from jepsen.lab.cgroup import Cgroup
from jepsen.lab.disk import Disk
from jepsen.lab.health import Health
from jepsen.lab.logs import Logs
from jepsen.lab.net import SELF, Net, address
from jepsen.lab.recovery import Recovery
from jepsen.lab.supervisor import Supervisor
from jepsen.lab.watch import Watch
from tests.harness import groups, timing
from tests.harness.cluster import WITHOUT_DIRECT_IO, Cluster, ClusterError

CLIENT_PORT = 9092
PEER_PORT = 9093
ADMIN_PORT = 9094
WORKERS_PORT = 9095
SETTINGS = {
    "admin.listen": f":{ADMIN_PORT}",
    "group.initial.rebalance.delay.ms": 500,
    "offsets.rewind.policy": "allow",  # the checkers expect every acknowledged commit to be stored
    "raft.snapshot.threshold.bytes": 262144,
    "raft.snapshot.trailing.bytes": 65536,
    "disk.free.min.bytes": 16 << 20,
}
# A sanitizer must be loaded first, and libfaketime does no harm before it.
SANITIZER = {
    "ASAN_OPTIONS": "verify_asan_link_order=0:abort_on_error=1",
    "UBSAN_OPTIONS": "print_stacktrace=1",
}


class Lab(Cluster):
    """[n] nodes, and [clients] places for clients. A place is a network namespace. Methods take a
    node's id [i]; the network and the history use its name. [writer]: a history.Writer for what the
    lab observes, or None."""

    kafka = None  # see gateway.py
    login = None  # see secure.py
    proxies = ()  # see proxy.py
    other_places = ()  # namespaces besides those of nodes and clients
    packages = ()  # Debian packages that only this kind of lab needs

    def __init__(self, n, programs, out, seed, writer=None, clients=4, settings=None):
        self.programs = programs
        self.writer = writer
        self.out = pathlib.Path(out)
        self.scratch = sandbox.scratch()
        self.lock = threading.RLock()  # guards self.processes, and which of them should run
        # Every second start is without direct I/O. The seed makes runs differ in which ones.
        self.starts = seed
        self.names = {i: f"n{i}" for i in range(1, n + 1)}
        self.ids_by_name = {name: i for i, name in self.names.items()}
        self.client_places = [f"c{i}" for i in range(1, clients + 1)]
        self.nodes = {name: (name, CLIENT_PORT) for name in self.names.values()}
        self.net = Net(
            programs.chaosnet,
            [*self.nodes, *self.client_places, *self.other_places],
            self.scratch / "net",
            self.scratch / "hosts",
            seed,
        )
        self.disks = {
            i: Disk(programs.lossfs, self.scratch / name) for i, name in self.names.items()
        }
        for disk in self.disks.values():
            disk.keep()
        self.cgroups = {i: Cgroup(sandbox.name(), name) for i, name in self.names.items()}
        self.clocks = {
            i: clock.Clock(self.scratch / f"{name}.clock") for i, name in self.names.items()
        }
        super().__init__(
            n,
            programs.rosterd,
            base_port=0,
            directory=out,
            settings={**SETTINGS, **(settings or {})},
            advertised={i: self.nodes[name] for i, name in self.names.items()},
        )
        self.ports = {i: CLIENT_PORT for i in self.ids}
        self.watch = Watch(self)
        self.logs = Logs(self)
        self.supervisor = Supervisor(self)
        self.health = Health(self)
        self.recovery = Recovery(self)

    # Files

    def node_dir(self, i):
        return self.out / "nodes" / self.names[i]

    def data(self, i):
        return self.disks[i].mount / "data"

    def settings_of(self, i):
        return {
            **self.settings,
            "cluster.nodes": ",".join(f"{j}@{name}:{PEER_PORT}" for j, name in self.names.items()),
            "data.dir": self.data(i),
            "listeners": f"PLAINTEXT://{address(self.names[i])}:{CLIENT_PORT}",
            "workers.listen": f"{address(self.names[i])}:{WORKERS_PORT}",
            "group.shard.backoff.max.ms": 0,
            "workers.advertised": f"{self.names[i]}:{WORKERS_PORT}",
            "peer.listen": address(self.names[i]),
        }

    def tails(self):
        """The end of every node's log, without the lines of metrics."""
        parts = []
        for i in self.ids:
            path = self.log(i)
            lines = path.read_text(errors="replace").splitlines() if path.exists() else []
            relevant = [line for line in lines if " status role=" not in line]
            parts.append(f"--- node {i}, {self.state(i)}:\n" + "\n".join(relevant[-8:]))
        return "\n".join(parts)

    # What clients need

    def worker_options(self, rng):
        """The options with which `rosterctl work` reaches the cluster."""
        return ["-b", ",".join(rng.sample(list(self.nodes), len(self.nodes)))]

    def client_command(self, place, argv):
        """The command that runs [argv] in the network namespace [place]."""
        return [*Net.inside(place or SELF), *argv]

    def connect(self, i, timeout_s=5.0):
        return groups.Client(address(self.names[i]), CLIENT_PORT, timeout_s)

    def http_connection(self, host, port, timeout_s):
        return http.client.HTTPConnection(host, port, timeout=timeout_s)

    def http(self, host, port, method, path, body=None, timeout_s=1.5, **headers):
        """Tries a request for /v1/[path] once. Returns the status and the JSON, or (None, None)."""
        if body:
            headers["Content-Type"] = "application/json"
        with contextlib.closing(self.http_connection(host, port, timeout_s)) as link:
            try:
                link.request(method, f"/v1/{path}", body and json.dumps(body), headers)
                response = link.getresponse()
                return response.status, json.loads(response.read() or "{}")
            except OSError, http.client.HTTPException:
                return None, None

    # Processes

    def observe(self, name, event, **more):
        """Writes an `observed` event about the node [name] into the history."""
        if self.writer is not None:
            self.writer.write("lab", "info", "observed", {"node": name, "event": event, **more})

    def spawn(self, i):
        """Starts the node in its namespace and cgroups and with its clock, unless it runs."""
        with self.lock:
            self.supervisor.should_run.add(i)
            if self.is_alive(i):
                return
            variables = {**SANITIZER, **self.clocks[i].environment()}
            self.starts += 1
            fallback = [WITHOUT_DIRECT_IO] if self.starts % 2 else []
            command = [
                *Net.inside(self.names[i]),
                *self.cgroups[i].command_prefix(),
                *fallback,
                "env",
                *(f"{key}={value}" for key, value in variables.items()),
                self.binary,
                "--config",
                str(self.config(i)),
            ]
            self.watch.begin(i)
            with open(self.log(i), "ab") as log:
                self.processes[i] = subprocess.Popen(
                    command, stdin=subprocess.DEVNULL, stdout=log, stderr=log
                )
            self.observe(self.names[i], "started", pid=self.processes[i].pid)

    def run(self, i):
        """Starts a node that is down, without waiting."""
        self.spawn(i)

    def kill(self, i, sig=signal.SIGKILL, timeout_s=20.0):
        """Ends the node, which then stays down. SIGSTOP and SIGCONT are only sent."""
        only_pauses_or_resumes = sig in (signal.SIGSTOP, signal.SIGCONT)
        with self.lock:
            if not only_pauses_or_resumes:
                self.supervisor.should_run.discard(i)
            if not self.is_alive(i):
                self.supervisor.record_exit(i)
                return self.processes[i].returncode
            self.processes[i].send_signal(sig)
        if only_pauses_or_resumes:
            return None
        try:
            status = self.processes[i].wait(timeout_s * timing.TIMEOUT_FACTOR)
        except subprocess.TimeoutExpired:
            raise ClusterError(f"node {i} still runs {timeout_s} s after signal {sig}") from None
        with self.lock:
            self.supervisor.record_exit(i)
        return status

    def power_off(self, ids, rng=None):
        """These nodes lose power at the same moment. What was not synced is lost or, with a source
        of randomness, torn. Returns {name: what was lost}. Afterwards the nodes are down, and their
        disks work."""
        with self.lock:
            self.supervisor.should_run.difference_update(ids)
        # All disks are cut before any node is killed, so that no node writes after another's end.
        lost = {}
        for i in ids:
            torn_seed = None if rng is None else rng.getrandbits(32)
            lost[self.names[i]] = self.disks[i].cut(torn_seed)
        for i in ids:
            self.kill(i)
            self.disks[i].heal()
        return lost

    # Start and end

    def start(self, timeout_s=20.0):
        self.watch.start()
        return super().start(timeout_s)

    def heal(self):
        """Ends all faults of the lab, and starts the nodes that are down."""
        self.net.clear()
        for i in self.ids:
            self.disks[i].heal()
            self.cgroups[i].heal()
            self.clocks[i].set(0)
            if self.is_alive(i):
                self.processes[i].send_signal(signal.SIGCONT)
        self.health.relieve_all()
        for i in self.ids:
            if i not in self.supervisor.damaged:
                self.spawn(i)
        for i in sorted(self.supervisor.damaged):
            self.recovery.rejoin(i)

    def stop(self):
        with self.lock:
            self.supervisor.should_run.clear()
        codes = super().stop()
        with self.lock:
            for i in self.processes:
                self.supervisor.record_exit(i)
        self.watch.stop()
        return codes

    def keep_data(self):
        """Copies the nodes' directories to the folder of their logs."""
        for i in self.ids:
            shutil.copytree(
                self.data(i),
                self.node_dir(i) / "data",
                dirs_exist_ok=True,
                ignore=shutil.ignore_patterns("lock"),
            )

    def close(self):
        for disk in self.disks.values():
            disk.close()
        self.net.close()

    def __exit__(self, *_):
        self.stop()
        self.close()
