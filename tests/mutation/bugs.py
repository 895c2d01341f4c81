"""The mutations (edits.txt), and the suites that must catch each of them."""

import collections
import os
import re
import subprocess
import sys

from tests.mutation.build import Inconclusive
from tests.mutation.edits import ROOT

# For each bug of edits.txt: what is wrong, which suites must detect it, and which may. A suite only
# may detect a bug that shows rarely, or that needs something the suite seldom does.
Bug = collections.namedtuple("Bug", "what suites also", defaults=((),))

CORE, LOG = ("cluster", "coordinators"), ("cluster", "guard")
OWNERS = ("subscribers", "mixed")

BUGS = {
    1: Bug("OffsetCommit gets its response when it is proposed, not when it is applied", CORE),
    2: Bug("a write to the log counts as done before it is on the disk", LOG),
    3: Bug("term and vote are not written down", LOG),
    4: Bug(
        "OffsetFetch reads this node's state without a barrier", ("coordinators",), ("cluster",)
    ),
    5: Bug("a new leader serves before its barrier has committed", CORE),
    6: Bug("OffsetCommit does not check generation and member", CORE),
    7: Bug("JoinGroup gets its response before the generation is committed", CORE),
    8: Bug("a new leader does not re-arm the sessions", CORE),
    9: Bug("sessions end by the wall clock", ("cluster",)),
    10: Bug("apply depends on an address", CORE),
    11: Bug("a snapshot leaves out a field", CORE),
    12: Bug("a JoinGroup that is sent again makes a second member", CORE),
    13: Bug("SyncGroup responds with somebody else's assignment", CORE),
    14: Bug("an unknown outcome is reported as a failure", CORE),
    15: Bug("a deposed leader forgets its delayed requests", CORE),
    16: Bug("offsets of a group with members expire", CORE),
    17: Bug("a failed write to the log stops nothing", LOG),
    18: Bug("damaged segments are put aside in silence", ("disk",), ("cluster",)),
    19: Bug("guard without G3: acks are not clamped to what is verified", ("guard",), ("cluster",)),
    20: Bug(
        "guard without G4: rejected pre-votes do not tell the real term", ("guard",), ("cluster",)
    ),
    22: Bug('one bad partition of a commit makes all of them "ok"', CORE),
    23: Bug("a partition is handed on before its owner has given it up", OWNERS, ("cluster",)),
    24: Bug("a heartbeat of the epoch before takes the member on (R13)", OWNERS, ("cluster",)),
    25: Bug(
        "a member is rejected by state that may be old",
        ("coordinators", "subscribers"),
        ("cluster",),
    ),
    26: Bug("a member is asked for its partitions while it installs them", OWNERS, ("cluster",)),
    27: Bug("a rejected SyncGroup leaves a cooperative member's joins ignored", ("policy",)),
    28: Bug("a rejected SyncGroup hides a seek from an eager member", ("policy",)),
    29: Bug("a revocation waits for a list that the client has already sent", ("subscribers",)),
    31: Bug("a later leader continues behind a closing entry", ("config_epochs",)),
    32: Bug("an emptied disk passes for the listed one", ("config_epochs",)),
    33: Bug("a node does not save its epoch", ("config_epochs",)),
    34: Bug("the voters of the old epoch stay in the new one", ("config_epochs",)),
    35: Bug("guard without G19: a slow follower gets its backlog many times", ("slow_links",)),
    37: Bug("a message that is held back is sent without its entries", ("slow_links",)),
    38: Bug("no heartbeat follows a full message", ("slow_links",)),
    39: Bug("the timeout of a snapshot includes its transfer", ("slow_links",)),
    40: Bug("the messages to a dead node keep their entries", ("slow_links",)),
    41: Bug("guard without G20: a slow follower gets one snapshot after another", ("slow_links",)),
    60: Bug("a release counts whatever owner epoch it names", ("workers",)),
    61: Bug("a lease counts from the response, not from the heartbeat", ("workers",)),
    62: Bug("a heartbeat gets its response without a proof that the node leads", ("workers",)),
    63: Bug("a removed worker loses its shards at once", ("workers",)),
    64: Bug("a topic that is made again does not wait for the old one's workers", ("workers",)),
    65: Bug("an answer to an earlier request confirms a read", ("reads",)),
    66: Bug("a node of a later term confirms a read", ("reads",)),
    67: Bug("less than a majority confirms a read", ("reads",)),
    70: Bug("a proof of SCRAM is compared by length 0", ("logins",)),
    71: Bug("a follower verifies a login without asking its leader", ("users",)),
    72: Bug("the grandchildren of a reopened shard do not wait", ("streams",)),
    73: Bug("a parent that is listed after its child is not linked", ("streams",)),
    74: Bug("a listing creates a finished and deleted shard again", ("streams",)),
    75: Bug("a deleted ancestor's number is reused at once", ("streams",)),
    76: Bug("a seek erases a cursor without being asked to", ("streams",)),
    77: Bug("a shard without a position lacks its group's start time", ("streams",)),
    78: Bug("a stream shard is deleted although it is listed", ("streams",)),
    90: Bug("TLS has no session id context", ("tls",)),
    # jepsen/mutation.py tests those that have no suite here.
    50: Bug("the commands of a stopped worker continue", ()),
    51: Bug("a removed worker's shards are free at once", ()),
    52: Bug("a worker gets a lease longer than its session", ()),
    53: Bug("an offset that comes with a release is lost", ()),
    54: Bug("a run of --cron starts before it is stored", ()),
    55: Bug("the owner epoch wraps around", ()),
    56: Bug("a node that lags behind tells a watcher what it has", ()),
    57: Bug("a deleted shard is freed while its owner works on it", ()),
    58: Bug("the shards of a worker whose name is taken are free at once", ()),
    59: Bug("the shards of a worker whose release is late are free at once", ()),
    80: Bug("a group that moves in resumes one record too late", ()),
    99: Bug("the raft library as it is, without the guard", LOG),
}

# Suites that test very different layers, each with the program that is fastest there.
SHORT = (
    (3, "guard"),
    (6, "coordinators"),
    (9, "cluster"),
    (11, "coordinators"),
    (18, "disk"),
    (19, "guard"),
    (23, "subscribers"),
    (37, "slow_links"),
    (40, "slow_links"),
)


class Suite:
    """Runs one seed of a build with a bug. Returns None, or the message with which it failed."""

    def __init__(self, what, folder, program, arguments, failure, seeds_max=None):
        self.what = what
        self.folder = folder  # the folder in which the program is built
        self.program = program  # also the target's name
        self.arguments = arguments  # of a seed
        self.failure = re.compile(failure, re.M)
        self.seeds_max = seeds_max

    def programs(self, build):
        return [path for path in (build / self.folder).rglob(self.program) if path.is_file()]

    def command(self, build, seed):
        [program] = self.programs(build)
        return [program, *self.arguments(seed)]

    def run(self, build, seed, timeout_s):
        environment = {
            **os.environ,
            "ROSTERD": str(build / "server/rosterd"),
        }
        try:
            done = subprocess.run(
                self.command(build, seed),
                capture_output=True,
                text=True,
                errors="replace",
                timeout=timeout_s,
                env=environment,
                cwd=ROOT / "tests/integration",
            )
        except subprocess.TimeoutExpired:
            return "timed out"
        if done.returncode == 0:
            return None
        output = done.stdout + "\n" + done.stderr
        found = self.failure.search(output)
        if found is None and done.returncode < 0:
            return f"ended by signal {-done.returncode}"
        if found is None:
            raise Inconclusive(
                f"{self.what}, seed {seed}: status {done.returncode} without a "
                f"verdict:\n{output[-2000:]}"
            )
        return " ".join(found.group(1).split())


class Pytest(Suite):
    def command(self, build, seed):
        return [sys.executable, "-m", "pytest", *self.arguments(seed)]


SUITES = {
    "cluster": Suite(
        "whole nodes over a simulated machine each",
        "tests/simulation/cluster",
        "sim",
        lambda seed: ["--seed", str(seed)],
        r"^FAILED seed=\d+[^:]*: (.+)$",
    ),
    "config_epochs": Suite(
        "the same with few clients, and changes of the nodes in every run",
        "tests/simulation/cluster",
        "sim",
        lambda seed: ["--seed", str(seed), "changes_ms=1000", "members=3", "off=subscribers,large"],
        r"^FAILED seed=\d+[^:]*: (.+)$",
    ),
    "slow_links": Suite(
        "the same with followers that catch up slowly",
        "tests/simulation/cluster",
        "sim",
        lambda seed: ["--seed", str(seed), "--workload", "slow_links"],
        r"^FAILED seed=\d+[^:]*: (.+)$",
    ),
    "reads": Suite(
        "the same with deposed leaders that are asked for reads",
        "tests/simulation/cluster",
        "sim",
        lambda seed: ["--seed", str(seed), "--workload", "reads"],
        r"^FAILED seed=\d+[^:]*: (.+)$",
    ),
    "workers": Suite(
        "the same with workers whose heartbeats are lost, duplicated and delayed",
        "tests/simulation/cluster",
        "sim",
        lambda seed: ["--seed", str(seed), "--workload", "workers", "segment_kb=128"],
        r"^FAILED seed=\d+[^:]*: (.+)$",
    ),
    "coordinators": Suite(
        "coordinators alone over a log in memory",
        "tests/simulation/core",
        "sim_random",
        lambda seed: ["--seed", str(seed)],
        r"^seed \d+ at \d+ ms: (.+)$",
    ),
    "subscribers": Suite(
        "the same with consumer groups",
        "tests/simulation/core",
        "sim_random",
        lambda seed: ["--subscribers", "--seed", str(seed)],
        r"^seed \d+ at \d+ ms: (.+)$",
    ),
    "mixed": Suite(
        "... with members of both protocols in them, and shards with lineage",
        "tests/simulation/core",
        "sim_random",
        lambda seed: ["--mixed", "--seed", str(seed)],
        r"^seed \d+ at \d+ ms: (.+)$",
    ),
    "policy": Suite(
        "... and with settings, pauses, seeks, pins and drains",
        "tests/simulation/core",
        "sim_random",
        lambda seed: ["--policy", "--seed", str(seed)],
        r"^seed \d+ at \d+ ms: (.+)$",
    ),
    "streams": Suite(
        "coordinators alone, with workers that read a stream",
        "tests/simulation/core",
        "sim_random",
        lambda seed: ["--streams", "--seed", str(seed)],
        r"^seed \d+ at \d+ ms: (.+)$",
    ),
    "guard": Suite(
        "raft and guard over a simulated disk and network",
        "tests/simulation/raftlog",
        "raftlog_sim",
        lambda seed: [str(seed), str(seed), "60", "3", "faults=3f", "one=1", "hostile=2"],
        r"^seed \d+(?: t=[\d.]+ |: )(.+)$",
    ),
    "logins": Pytest(
        "one real node and wrong proofs, security/test_sasl.py",
        "server",
        "rosterd",
        lambda seed: ["security/test_sasl.py", "-k", "every_check"],
        r"^FAILED (.+)$",
        seeds_max=1,
    ),
    "users": Pytest(
        "three real nodes and new passwords, security/test_users.py",
        "server",
        "rosterd",
        lambda seed: ["security/test_users.py", "-k", "at_once"],
        r"^FAILED (.+)$",
        seeds_max=1,
    ),
    "tls": Pytest(
        "one real node and a client that resumes, security/test_tls.py",
        "server",
        "rosterd",
        lambda seed: ["security/test_tls.py", "-k", "resumed"],
        r"^FAILED (.+)$",
        seeds_max=1,
    ),
    "disk": Pytest(
        "one real node and a flipped bit, cluster/test_disk.py",
        "server",
        "rosterd",
        lambda seed: ["cluster/test_disk.py::Damage::test_closed_segment"],
        r"^FAILED (.+)$",
        seeds_max=1,
    ),
}
