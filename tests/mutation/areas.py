"""The files that mutants.py changes, and the tests that must detect it."""

from collections import namedtuple

# Tests are patterns for ctest. [programs] are those that they need besides PROGRAMS.
Area = namedtuple("Area", "files tests long_tests programs", defaults=((),))

PROGRAMS = ["run_scenarios", "test_apply", "sim_random", "rosterd", "rosterctl"]
CORE_TESTS = r"^scenario|^core\.apply$"
WORKER_TESTS = CORE_TESTS + r"|^core\.worker|^core\.random\.(subscribers|policy)$"
WORKER_PROGRAMS = ["test_worker", "check_worker_heartbeats", "check_worker_fleet", "sim"]

AREAS = {
    # Commits, owners, votes and the order of responses.
    "core": Area(
        [
            "server/core/state/apply/apply_consumer_current.c",
            "server/core/state/apply/apply_generation.c",
            "server/core/state/apply/apply_offsets.c",
            "server/core/request/read_barrier.c",
            "server/core/group/classic/rebalance_advance.c",
            "server/core/group/classic/sync_group.c",
            "server/core/group/consumer/member/consumer_heartbeat.c",
            "server/core/group/consumer/member/reconcile.c",
            "server/core/group/runtime/pending_write.c",
            "server/core/offsets/commit_check.c",
            "server/net/conn_pipeline.c",
            "raftlog/guard/guard_acks.c",
            "raftlog/guard/guard_transitions.c",
            "raftlog/guard/guard_verified.c",
            "raftlog/guard/guard_votes.c",
            "raftlog/startup/startup.c",
            "raftlog/replication/submission.c",
        ],
        CORE_TESTS + r"|^core\.(consumer|consumer\.patterns|limits|classic\.large_group)$"
        r"|^core\.random|^raftlog\.(unit|fault|sim)|^server\.unit",
        r"^admin\.offsets|^random\.",
        [
            "test_consumer",
            "check_patterns",
            "check_limits",
            "check_large_group",
            "sim_sliced",
            "test_raftlog",
            "raftlog_sim",
            "raftlog_figure8",
            "test_server",
        ],
    ),
    "leases": Area(
        [
            "server/core/group/consumer/member/consumer_session.c",
            "server/core/group/consumer/member/fencing.c",
            "server/core/group/worker/worker_heartbeat.c",
            "server/core/group/worker/worker_join.c",
            "server/core/group/worker/worker_leave.c",
            "server/core/group/worker/worker_offsets.c",
            "server/core/group/worker/worker_poll.c",
            "server/core/group/worker/worker_reconcile.c",
            "server/core/state/apply/apply_worker.c",
            "server/core/state/apply/worker_step.c",
        ],
        WORKER_TESTS,
        r"^sim\.workers",
        WORKER_PROGRAMS,
    ),
    # Seek, pause, drain and pin.
    "controls": Area(
        [
            "server/core/group/consumer/seek_end.c",
            "server/core/group/consumer/placement/placement.c",
            "server/core/group/consumer/placement/placement_assign.c",
            "server/core/group/consumer/placement/placement_pause.c",
            "server/core/group/consumer/placement/placement_roles.c",
            "server/core/group/consumer/placement/placement_shards.c",
            "server/core/group/policy/policy_progress.c",
            "server/core/group/policy/policy_request.c",
            "server/core/group/policy/policy_select.c",
            "server/core/group/policy/seek_request.c",
            "server/core/group/policy/seek_select.c",
            "server/core/state/apply/apply_group_policy.c",
            "server/core/state/apply/apply_seek.c",
            "server/core/state/group/group_pause.c",
            "server/core/state/group/group_seek.c",
        ],
        WORKER_TESTS,
        r"^random\.policy|^gateway\.moves",
        WORKER_PROGRAMS,
    ),
    "backoff": Area(
        [
            "server/core/group/consumer/failures/ejection.c",
            "server/core/group/consumer/failures/failure_destinations.c",
            "server/core/group/consumer/failures/failure_move.c",
            "server/core/group/consumer/failures/failures.c",
            "server/core/group/consumer/placement/placement_avoid.c",
            "server/core/group/consumer/failures/strikes.c",
        ],
        WORKER_TESTS + r"|^core\.crash_loops",
        r"^sim\.workers",
        [*WORKER_PROGRAMS, "test_crash_loops"],
    ),
    "health": Area(
        [
            "server/admin/health/backlog.c",
            "server/admin/health/check_ejected.c",
            "server/admin/health/check_group.c",
            "server/admin/health/check_history.c",
            "server/admin/health/check_members.c",
            "server/admin/health/check_progress.c",
            "server/admin/health/check_shards.c",
            "server/admin/health/shard_status.c",
        ],
        r"^admin\.unit",
        r"^workers\.health",
        ["test_admin"],
    ),
    "authorization": Area(
        [
            "server/core/group/consumer/subscription/regex_acl.c",
            "server/core/group/runtime/member_principal.c",
            "server/core/request/access.c",
            "server/core/request/authorize.c",
            "server/core/state/security/acls.c",
            "server/gateway/listener/kafka_authz.c",
            "server/gateway/listener/txn_authz.c",
            "server/http/auth/authz.c",
        ],
        CORE_TESTS + r"|^core\.(state|request)$",
        r"^gateway\.permissions|^security\.http_permissions",
        ["test_state", "test_request"],
    ),
    "gateway_offsets": Area(
        [
            "server/core/gateway/import_waits.c",
            "server/core/gateway/offset_sync_requests.c",
            "server/core/state/apply/apply_offset_sync.c",
            "server/gateway/offsets/import.c",
            "server/gateway/offsets/ledger.c",
            "server/gateway/offsets/mirror.c",
            "server/gateway/offsets/txn_commit.c",
            "server/gateway/offsets/txn_outcome.c",
        ],
        CORE_TESTS + r"|^metadata_sync\.unit",
        r"^gateway\.(offsets|moves)",
        ["test_metadata_sync"],
    ),
}
