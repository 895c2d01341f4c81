"""A cluster of real nodes. Each node has its own network namespace, a disk that can lose power,
cgroups and a wall clock. There are also places for clients.

    sandbox.enter()                              # first thing in main()
    with Lab(3, programs, out, seed) as lab:  # starts the nodes, waits for a leader
        lab.kill(2); lab.disks[2].crash(); lab.run(2)

Clients use nodes, client_places and client_command() (see workloads.start()).

If a node ends by itself, it is started again after RESTART_S, as a service manager would do.
After kill() it stays down until run(). A node that rejects its directory stays down, and is
`damaged` until rejoin().

In [out] there are nodes/<name>/log and roster.properties, and logdump/<name>.jsonl after stop().
"""

import contextlib
import http.client
import json
import os
import pathlib
import shutil
import signal
import subprocess
import threading
import time

from jepsen.lab import archive, clock, health, sandbox
from jepsen.lab.cgroup import Cgroup
from jepsen.lab.disk import Disk
from jepsen.lab.net import SELF, Net, address
from jepsen.lab.watch import Watch
from tests.harness import groups, timing
from tests.harness.cluster import WITHOUT_DIRECT_IO, Cluster, ClusterError

CLIENT_PORT = 9092
PEER_PORT = 9093
ADMIN_PORT = 9094
WORKERS_PORT = 9095
RESTART_S = 1.0
REJOIN_S = 60.0
PIECES_TRIED_MAX = 4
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


def snapshot_of(path):
    """The line of a dump that describes its snapshot, or None."""
    with open(path, "rb") as file:
        file.readline()  # describes the node
        second = file.readline()
    line = json.loads(second) if second else {}
    return line if line.get("kind") == "snapshot" else None


def leads_to(path, goal):
    """Whether a dump passes through the state of a snapshot."""
    key = b'"index":%d,' % goal["index"]
    with open(path, "rb") as file:
        for text in file:
            # Dumps are large, so only lines that can match are parsed.
            if text.startswith(b'{"kind":"entry"') and key in text:
                line = json.loads(text)
                if line.get("index") == goal["index"] and line.get("hash") == goal["hash"]:
                    return True
    return False


class Programs:
    """The programs of one build."""

    def __init__(self, build, rosterd=None, rosterctl=None):
        build = pathlib.Path(build).resolve()
        self.rosterd = pathlib.Path(rosterd or build / "server/rosterd").resolve()
        self.rosterctl = pathlib.Path(rosterctl or build / "server/rosterctl").resolve()
        self.shard_command = build / "jepsen/shard_command"
        self.chaosnet = build / "jepsen/chaosnet"
        self.lossfs = build / "jepsen/disk/lossfs"
        self.logdump = build / "jepsen/logdump/logdump"

    def missing(self):
        return [str(path) for path in vars(self).values() if not path.exists()]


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
        self.lock = threading.RLock()
        self.should_run = set()  # ids of the nodes that are restarted if they exit
        self.damaged = set()  # ids of the nodes that reject their directories
        self.impairments = {}  # id -> the names of the faults that keep the node from working
        self.ended = {}  # id -> its last process whose exit is in the history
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
            except (OSError, http.client.HTTPException):
                return None, None

    # Processes

    def observe(self, name, event, **more):
        """Writes an `observed` event about the node [name] into the history."""
        if self.writer is not None:
            self.writer.write("lab", "info", "observed", {"node": name, "event": event, **more})

    def spawn(self, i):
        """Starts the node in its namespace and cgroups and with its clock, unless it runs."""
        with self.lock:
            self.should_run.add(i)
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
                self.should_run.discard(i)
            if not self.is_alive(i):
                self._record_exit(i)
                return self.processes[i].returncode
            self.processes[i].send_signal(sig)
        if only_pauses_or_resumes:
            return None
        try:
            status = self.processes[i].wait(timeout_s * timing.TIMEOUT_FACTOR)
        except subprocess.TimeoutExpired:
            raise ClusterError(f"node {i} still runs {timeout_s} s after signal {sig}") from None
        with self.lock:
            self._record_exit(i)
        return status

    def power_off(self, ids, rng=None):
        """These nodes lose power at the same moment. What was not synced is lost or, with a source
        of randomness, torn. Returns {name: what was lost}. Afterwards the nodes are down, and their
        disks work."""
        with self.lock:
            self.should_run.difference_update(ids)
        # All disks are cut before any node is killed, so that no node writes after another's end.
        lost = {}
        for i in ids:
            torn_seed = None if rng is None else rng.getrandbits(32)
            lost[self.names[i]] = self.disks[i].cut(torn_seed)
        for i in ids:
            self.kill(i)
            self.disks[i].heal()
        return lost

    def _record_exit(self, i):
        """Writes the exit into the history, unless it is there already. The lock is held."""
        process = self.processes[i]
        if self.ended.get(i) is process:
            return
        self.ended[i] = process
        code = process.returncode
        self.observe(
            self.names[i],
            "exited",
            status=code if code >= 0 else None,
            signal=-code if code < 0 else None,
            expected=i not in self.should_run,
        )

    def supervise(self):
        """The watch calls this all the time. Starts processes that have ended by themselves."""
        for i in self.ids:
            with self.lock:
                if i not in self.processes or self.is_alive(i):
                    continue
                self._record_exit(i)
                if i in self.should_run and i in self.damaged:
                    self.should_run.discard(i)
                if i in self.should_run and self.watch.down_for_s(i) >= RESTART_S:
                    self.spawn(i)

    def rejoin(self, i):
        """Follows failures.md: all other nodes are up, the rest of the directory is removed,
        and the node is started. It has a vote again when it says so. Raises if this does not
        happen."""
        self._wait(
            lambda: all(self._serves(j) for j in self.ids if j != i),
            REJOIN_S,
            "a node is to rejoin, and others are not up",
        )
        self.kill(i)
        self.disks[i].heal()
        self.disks[i].remove("data")
        since = self.log(i).stat().st_size
        self.damaged.discard(i)
        self.run(i)
        for line in ("raftlog_rejoining", "raftlog_rejoined"):
            self.wait_line(i, line, since)
        self.observe(self.names[i], "rejoined")

    def wait_back(self, i, timeout_s=REJOIN_S):
        """Waits until a node serves. If it rejects its directory, it rejoins."""

        def is_back():
            return i in self.damaged or self._serves(i)

        self._wait(is_back, timeout_s, f"node {i} does not come back")
        if i in self.damaged:
            self.rejoin(i)
            self._wait(lambda: self._serves(i), timeout_s, f"node {i} does not come back")

    def wait_whole(self):
        """Waits until all nodes follow one leader and have their votes, and the watch has seen that
        leader."""

        def is_rejoining(i):
            text = self.log(i).read_bytes()
            lost_vote_at = text.rfind(b"join_state=rejoining")
            got_vote_at = max(text.rfind(b"join_state=voter"), text.rfind(b"raftlog_rejoined"))
            return lost_vote_at > got_vote_at

        def is_whole():
            leader = self.wait_agreed(self.ids)
            return leader == self.watch.last_leader and not any(map(is_rejoining, self.ids))

        self._wait(is_whole, REJOIN_S, "the cluster is not whole")

    def wait_line(self, i, text, since, timeout_s=REJOIN_S):
        """Waits until the node's log has [text] after the byte [since]."""
        self._wait(lambda: self.says(i, text, since), timeout_s, f"node {i} does not say {text}")

    def says(self, i, text, since=0):
        """Whether the node's log has [text] after the byte [since]."""
        with open(self.log(i), "rb") as log:
            log.seek(since)
            return text.encode() in log.read()

    # Which nodes can be expected to work

    def impair(self, i, what):
        """The node cannot be expected to work because of [what], until relieve()."""
        with self.lock:
            self.impairments.setdefault(i, set()).add(what)

    def relieve(self, i, what):
        with self.lock:
            self.impairments.get(i, set()).discard(what)

    def is_healthy(self, i):
        return self.is_alive(i) and not self.impairments.get(i)

    def core(self):
        """The names of a healthy majority whose nodes are all connected, or [] (health.py)."""

        def are_connected(a, b):
            return self.net.is_clear(self.names[a], self.names[b])

        return [self.names[i] for i in health.core(self.ids, self.is_healthy, are_connected)]

    def reaches_clients(self, names):
        """Whether every place of clients is connected with each of these nodes."""
        return all(self.net.is_clear(place, name) for place in self.client_places for name in names)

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
        with self.lock:
            self.impairments.clear()
        for i in self.ids:
            if i not in self.damaged:
                self.spawn(i)
        for i in sorted(self.damaged):
            self.rejoin(i)

    def compare_states(self, timeout_s=30.0):
        """Waits until all nodes have applied the same entries. Their states must then be equal.
        Returns problems."""
        try:
            self._wait(self._have_same_index, timeout_s, "the nodes do not come to the same index")
        except ClusterError as problem:
            return [str(problem).splitlines()[0] + f": {self.watch.states}"]
        hashes = {state_hash for _, state_hash in self.watch.states.values()}
        return [] if len(hashes) == 1 else [f"states differ at one index: {self.watch.states}"]

    def _have_same_index(self):
        if len(self.alive()) < len(self.ids):
            return False
        self.watch.request_states()
        time.sleep(0.5)  # for the nodes to log their states, and for the watch to read them
        have_all_reported = len(self.watch.states) == len(self.ids)
        indexes = {index for index, _ in self.watch.states.values()}
        return have_all_reported and len(indexes) == 1

    def stop(self):
        with self.lock:
            self.should_run.clear()
        codes = super().stop()
        with self.lock:
            for i in self.processes:
                self._record_exit(i)
        self.watch.stop()
        return codes

    def dump(self):
        """Decodes the directories of the stopped nodes and, if needed and possible, earlier parts
        of their logs. Returns the names of nodes whose directory could not be decoded."""
        target = self.out / "logdump"
        (target / "earlier").mkdir(parents=True, exist_ok=True)
        failed = []
        for i, name in self.names.items():
            is_decoded = self._decode(self.data(i), target / f"{name}.jsonl")
            if not is_decoded:
                failed.append(name)
        if not failed:
            self._dump_earlier(target)
        return failed

    def _decode(self, data, path):
        """Dumps the directory [data] into the file [path]. Returns whether that has succeeded."""
        with open(path, "wb") as lines, open(path.with_suffix(".err"), "wb") as errors:
            done = subprocess.run(
                [str(self.programs.logdump), str(data), "--state"],
                stdout=lines,
                stderr=errors,
                check=False,
                env={**os.environ, "TMPDIR": str(self.scratch)},
            )
        return done.returncode == 0

    def _dump_earlier(self, target):
        """earlier/1.jsonl leads to the snapshot with which the longest of the nodes' dumps begins,
        2.jsonl to that of 1.jsonl, and so on. Ends when no piece leads on."""
        snapshots = [snapshot_of(target / f"{name}.jsonl") for name in self.names.values()]
        if None in snapshots:
            return  # one of the dumps begins with the first entry
        goal = min(snapshots, key=lambda snapshot: snapshot["raft_index"])
        pieces = [
            piece for i in self.ids for piece in archive.pieces(self.data(i), self.disks[i].kept)
        ]
        number = 0
        while goal is not None:
            number += 1
            path = target / "earlier" / f"{number}.jsonl"
            is_dumped = self._dump_piece(pieces, path, goal)
            if not is_dumped:
                path.unlink(missing_ok=True)
                return
            goal = snapshot_of(path)

    def _dump_piece(self, pieces, path, goal):
        """Dumps one of [pieces] that leads to the snapshot [goal] into [path]. Returns whether
        there is one."""
        copy = self.scratch / "piece"
        for piece in archive.before(pieces, goal["raft_index"])[:PIECES_TRIED_MAX]:
            shutil.rmtree(copy, ignore_errors=True)
            piece.assemble(copy)
            is_decoded = self._decode(copy, path)
            if is_decoded and leads_to(path, goal):
                return True
        return False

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
