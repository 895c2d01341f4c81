"""The named suites: their faults, workloads, clients and the size of their cluster."""

import dataclasses

from jepsen.lab.gateway import GatewayLab
from jepsen.lab.lab import Lab
from jepsen.lab.managed import ManagedLab
from jepsen.lab.proxy import ProxyLab
from jepsen.lab.secure import SecureLab
from jepsen.nemesis import minority

DEFAULT_WORKLOADS = ("probe", "commits", "churn", "idle", "static", "simple")


@dataclasses.dataclass(frozen=True)
class Suite:
    """What `jepsen/run NAME` does. A run whose counts stay below the [floors] proves nothing."""

    name: str
    about: str
    faults: tuple  # names of families of faults, or of single faults (nemesis/)
    workloads: tuple = DEFAULT_WORKLOADS  # of workloads.WORKLOADS
    clients: tuple = ()  # names from clients.KINDS, for the `real_clients` workload
    lab: type = Lab
    nodes: int = 3
    places: int = 4  # namespaces for clients
    commits_per_s: int = 400  # the target rate of the `commits` workload
    settings: dict = dataclasses.field(default_factory=dict)  # of the nodes
    floors: dict = dataclasses.field(default_factory=dict)  # checkers/vacuity.py
    seconds: int = 180  # of the phase with faults
    is_timed: bool = True  # whether the length of an unavailability is checked
    session_ms: int = 6000  # of Kafka clients; at least the shortest that the nodes allow
    # Clients get no faults of their own, and none may be interrupted (checkers/pauses.py).
    checks_each_client: bool = False
    # Each fault comes once, and in full, so [seconds] is only an estimate.
    has_each_fault_once: bool = False

    @property
    def has_kafka(self):
        return "records" in self.workloads


REAL_CLIENTS = ("franz-go", "sarama", "librdkafka", "java")
ACCESS_DECISIONS = (
    "logins_accepted",
    "logins_denied",
    "reads_accepted",
    "reads_denied",
    "writes_accepted",
    "writes_denied",
)
OPERATOR_FLOORS = {"handovers": 50, "pauses": 5, "seeks": 1, "drains": 2, "policy_failovers": 1}
# What must happen at least once even in a short run of a workload.
SHORT_FLOORS = {
    "workers": ("handovers", "offsets_read", "versions_seen"),
    "steady_workers": ("offsets_read",),
    "records": ("output", "moved_to_kafka", "moved_to_roster"),
    "accounts": ("account_changes", *ACCESS_DECISIONS),
    "operated_workers": ("handovers", "pauses"),
    "membership": ("node_changes",),
    "backups": ("backups",),
    "few_workers": ("handovers", "offsets_read", "versions_seen"),
    "services": ("handovers", "offsets_read", "crashed_commands"),
}

SUITES = {
    suite.name: suite
    for suite in (
        Suite("calm", "no faults: the run must be busy and valid", (), seconds=60),
        Suite("partition", "network partitions", ("partition",), nodes=5),
        Suite("flaky", "packet loss, delays and connection resets", ("flaky", "connections")),
        Suite(
            "mtu",
            "a node's network drops large packets, while the log has only small entries",
            ("mtu",),
            workloads=("probe", "few_workers"),
            floors={"leader_changes": 1},
        ),
        Suite(
            "crash",
            "processes are killed, or lose power",
            ("crash",),
            floors={"restarts": 3, "leader_changes": 1},
        ),
        Suite(
            "pause",
            "processes are paused or starved of CPU",
            ("pause", "cpu"),
            floors={"leader_changes": 1},
        ),
        Suite(
            "disk",
            "disks fail, fill up, ignore fsync, and flip bits on a minority of nodes",
            ("disks", "corruption", "power-one"),
            floors={"restarts": 2},
        ),
        Suite("clock", "wall clocks are wrong", ("clocks", "kill-leader")),
        Suite(
            "churn",
            "members come and go while nodes fail",
            ("clients", "kill-leader", "isolate-leader", "kill-in-rebalance", "rolling-restart"),
            workloads=(
                "probe",
                "commits",
                "churn",
                "idle",
                "many_groups",
                "static",
                "simple",
                "abuse",
            ),
        ),
        Suite(
            "clients",
            "real clients of four languages under kills, partitions and pauses",
            ("kill-leader", "isolate-leader", "pause-leader", "rolling-restart", "clients"),
            workloads=("probe", "commits", "real_clients"),
            clients=REAL_CLIENTS,
        ),
        Suite(
            "workers",
            "rosterctl work is killed, stopped, removed and watched while nodes fail",
            (
                "kill-leader",
                "isolate-leader",
                "partition-with-clients",
                "partition-one-way",
                "pause-leader",
                "flaky-mixed",
                "mtu-leader",
                "reset-storm",
                "power-all",
                "rolling-restart",
            ),
            workloads=("probe", "workers"),
            floors={
                "leader_changes": 1,
                "worker_faults": 50,
                "handovers": 100,
                "cron_runs": 100,
                "fenced_workers": 20,
                "offsets_read": 1000,
                "deletions": 10,
                "versions_seen": 100,
                "duplicates": 10,
                "withheld": 5,
            },
        ),
        Suite(
            "services",
            "the commands of rosterctl work crash, freeze and fail, while nodes fail",
            ("kill-leader", "isolate-leader", "partition-with-clients", "pause-leader"),
            workloads=("probe", "services"),
            settings={"group.shard.backoff.max.ms": 4000},  # the other suites have no strikes
            floors={
                "leader_changes": 1,
                "handovers": 50,
                "offsets_read": 500,
                "crashed_commands": 20,
                "frozen_commands": 5,
                "failed_loads": 5,
                "failed_work": 20,
            },
        ),
        Suite(
            "minority",
            "one node is impaired for longer than a session, and no client may be interrupted",
            ("minority",),
            workloads=("real_clients", "steady_workers"),
            clients=REAL_CLIENTS,
            floors={"ok_per_s_calm": 10, "leader_changes": 1, "offsets_read": 1000},
            seconds=1500,
            session_ms=minority.SESSION_S * 1000,
            checks_each_client=True,
            has_each_fault_once=True,
        ),
        Suite(
            "backlog",
            "commits wait for a follower that catches up over a slow link or with little CPU",
            ("backlog",),
            workloads=("probe", "commits"),
            commits_per_s=50,
            # The log keeps the whole backlog, so that the follower gets no snapshot instead.
            settings={
                "raft.snapshot.threshold.bytes": 64 << 20,
                "raft.snapshot.trailing.bytes": 64 << 20,
            },
            seconds=60,
            has_each_fault_once=True,
        ),
        Suite(
            "deposed",
            "a leader that was replaced gets reads, and no write that they would wait for",
            ("deposed",),
            workloads=("probe",),
            floors={"leader_changes": 1},
            seconds=60,
        ),
        Suite(
            "security",
            "all clients log in, while users and ACLs change and nodes fail",
            (
                "kill-leader",
                "restart-storm",
                "power-all",
                "lose-directory",
                "isolate-one",
                "isolate-leader",
                "partition-one-way",
                "pause-leader",
                "flaky-mixed",
                "rolling-restart",
            ),
            workloads=("probe", "commits", "accounts", "operated_workers"),
            lab=SecureLab,
            places=2,
            commits_per_s=100,
            settings={
                "raft.snapshot.threshold.bytes": 65536,
                "raft.snapshot.trailing.bytes": 16384,
            },
            floors={
                "restarts": 3,
                "snapshot_installs": 1,
                "account_changes": 50,
                **dict.fromkeys(ACCESS_DECISIONS, 30),
                **OPERATOR_FLOORS,
            },
            seconds=240,
            is_timed=False,
        ),
        Suite(
            "proxy",
            "workers are paused and drained, while their proxies and the nodes fail",
            (
                "proxy",
                "kill-leader",
                "isolate-leader",
                "partition-with-clients",
                "pause-one",
                "power-all",
                "rolling-restart",
            ),
            workloads=("probe", "operated_workers"),
            lab=ProxyLab,
            floors=OPERATOR_FLOORS,
            seconds=240,
        ),
        Suite(
            "gateway",
            "real records, while groups move and nodes and Kafka's brokers fail",
            (
                "kafka",
                "kill-one",
                "kill-leader",
                "power-all",
                "pause-one",
                "pause-leader",
                "isolate-one",
                "isolate-leader",
                "partition-with-clients",
            ),
            workloads=("probe", "records"),
            places=2,
            settings={"raft.election.timeout.ms": 1000},
            floors={
                "ok_per_s_calm": 1,
                "leader_changes": 1,
                "output": 1000,
                "fetched": 100,
                "aborted": 5,
                "moved_to_kafka": 4,
                "moved_to_roster": 4,
                "moved_running": 6,
            },
            lab=GatewayLab,
            seconds=300,
            is_timed=False,
        ),
        Suite(
            "membership",
            "nodes are removed, added and replaced, and backups taken, during faults",
            (
                "changes",
                "kill-one",
                "kill-majority",
                "power-one",
                "power-majority",
                "isolate-leader",
                "partition-one-way",
                "partition-bridge",
                "partition-random",
            ),
            workloads=(*DEFAULT_WORKLOADS, "membership", "backups", "few_workers"),
            floors={
                "node_changes": 15,
                "node_changes_in_faults": 5,
                "leaders_removed": 2,
                "transfers": 2,
                "backups_in_faults": 5,
                "handovers": 20,
            },
            lab=ManagedLab,
            nodes=5,
            is_timed=False,
        ),
        Suite(
            "restore",
            "the cluster is lost, and restored or recovered, while its clients run",
            ("disaster", "kill-leader", "power-all", "isolate-leader", "partition-one-way"),
            workloads=(*DEFAULT_WORKLOADS, "backups", "few_workers"),
            floors={"restores": 2, "recoveries": 1, "backups_in_faults": 3, "handovers": 20},
            lab=ManagedLab,
            is_timed=False,
        ),
        Suite(
            "everything",
            "all faults, one or two at a time",
            (
                "partition",
                "flaky",
                "mtu",
                "connections",
                "crash",
                "pause",
                "cpu",
                "disks",
                "corruption",
                "clocks",
                "clients",
                "restart",
            ),
            nodes=5,
            seconds=600,
        ),
        Suite("operator", "operator mistakes", ("operator",)),
        Suite(
            "smoke",
            "one of each family, for every change",
            (
                "isolate-leader",
                "partition-with-clients",
                "flaky-mixed",
                "reset-once",
                "kill-leader",
                "power-all",
                "pause-leader",
                "disk-write-error",
                "clock-step",
                "client-churn",
            ),
            seconds=100,
            floors={"leader_changes": 1, "restarts": 1},
        ),
    )
}
