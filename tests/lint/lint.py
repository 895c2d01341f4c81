"""Checks the rules of the tree that a compiler does not check.

    lint.py ROOT

Prints a line per offence, `file:line: what; what to do instead`, and exits with 1 if there is any.
docs/internals/contributing.md has the reasons. citations.py checks what comments cite.
"""

import os
import re
import sys

import citations
import links
import output

# The headers of ours that a layer may include. The layer with the longest matching path counts.
LAYERS = {
    "rpc/": ("rpc/",),
    "server/core/": ("rpc/", "server/core/"),
    "raftlog/": ("rpc/base/", "raftlog/"),
    "server/": ("rpc/", "server/", "raftlog/raftlog.h", "raftlog/security.h", "raftlog/channel.h"),
}

# The folders within a layer, the highest first. A file may include headers of its own folder and of
# folders further down. Folders on one line may not include each other. "*" stands for all files
# that are in no folder, "" for all that no other line names, and a file can also have a line of its
# own. architecture.md explains the folders.
FOLDERS = {
    "server/core/": (
        ("*",),
        ("gateway/", "view/"),
        ("group/policy/",),
        ("group/worker/",),
        ("group/migration/",),
        (
            "group/consumer/",
            "group/classic/",
            "group/admin/",
            "offsets/",
            "topics/",
            "access/",
            "cluster/",
        ),
        ("group/runtime/",),
        ("handlers.h",),
        ("request/",),
        ("state/apply/",),
        ("state/snapshot/",),
        ("state/",),
        ("assignor/",),
        ("state/records/",),
        ("containers/",),
        ("limits.h", "handlers.def"),
    ),
    "server/gateway/": (
        ("*",),
        ("proxy/",),
        ("listener/",),
        ("offsets/",),
        ("metadata/",),
        ("client/",),
        ("rewrite/",),
        ("limits.h",),
    ),
    "raftlog/": (
        ("",),
        ("peer/", "guard/"),
        ("disk/",),
        ("batch.h", "bytes.h", "crc32c.h", "config_epoch.h", "report.h"),
        ("raftlog.h",),
        ("security.h",),
    ),
    "server/": (
        ("main.c",),
        ("service/",),
        ("workers/",),
        ("admin/",),
        ("gateway/",),
        ("*",),
        ("kafka/",),
        ("http/",),
        ("backup/", "auth/"),
        ("driver/", "net/", "ctl/"),
        ("config/",),
        ("system/",),
        ("core/",),
    ),
}

# The core's public headers. The rest of server/ may include no others, and neither may these
# themselves. A folder stands for all its headers. To read more of the leader's data, extend view/
# rather than this list.
CORE = "server/core/"
CORE_PUBLIC = (
    # The coordinator's inputs and outputs.
    "coordinator.h",
    "compute_job.h",
    "limits.h",
    "request/audit_event.h",
    "request/counters.h",
    "request/effect.h",
    "request/request.h",
    "request/reservation.h",
    "request/response.h",
    # The authorizer, which the listeners also use for requests that they serve themselves.
    "request/access.h",
    "request/principal.h",
    # Read-only views of what is not replicated.
    "view/",
    "group/admin/group_state.h",
    "group/runtime/standby_copies.h",
    "offsets/offset_history.h",
    "request/rejected_commits.h",
    "topics/shard_returns.h",
    # The keys, bodies and responses of requests that are not part of Kafka's protocol.
    "access/change_users.h",
    "cluster/raise_epoch.h",
    "cluster/raise_level.h",
    "gateway/group_move.h",
    "gateway/kafka_requests.h",
    "gateway/offset_sync_requests.h",
    "group/admin/linearizable_read.h",
    "group/consumer/target/group_plan.h",
    "group/worker/shard_id.h",
    "group/worker/worker_requests.h",
    "topics/shard_requests.h",
    # The gateway runs the imports, and empties Kafka's groups by the same rule as the leader.
    "gateway/import_queue.h",
    "gateway/leaving_group.h",
    # Data structures that know nothing of the coordinator.
    "containers/",
    # The replicated state, which any node may read, and its stored form for backups. The headers
    # that apply records and make the state writable are private.
    "state/group_routes.h",
    "state/kafka_cluster.h",
    "state/ledger_prefix.h",
    "state/node.h",
    "state/restore_fence.h",
    "state/state.h",
    "state/state_size.h",
    "state/usage.h",
    "state/consumer/consumer_assignment.h",
    "state/consumer/consumer_group.h",
    "state/consumer/consumer_owners.h",
    "state/consumer/consumer_protocol.h",
    "state/consumer/consumer_subscription.h",
    "state/consumer/mixed_subscriptions.h",
    "state/consumer/owner_epoch.h",
    "state/group/group.h",
    "state/group/group_cutover.h",
    "state/group/group_origin.h",
    "state/group/group_policy.h",
    "state/group/group_requirements.h",
    "state/group/group_seek.h",
    "state/group/group_settings.def",
    "state/group/group_shards.h",
    "state/group/group_start.h",
    "state/group/lost_offsets.h",
    "state/group/member.h",
    "state/group/position.h",
    "state/group/member_label.h",
    "state/group/owner_history.h",
    "state/group/rebalance_history.h",
    "state/group/standalone_commits.h",
    "state/offsets/offset_metadata.h",
    "state/offsets/offsets.h",
    "state/ranges/",
    "state/records/",
    "state/security/acl.h",
    "state/security/acl_host.h",
    "state/security/acls.h",
    "state/security/quota_entity.h",
    "state/security/quotas.h",
    "state/security/user.h",
    "state/snapshot/snapshot.h",
    "state/topic/label_list.h",
    "state/topic/lineage.h",
    "state/topic/requirements.h",
    "state/topic/lineage_walk.h",
    "state/topic/parent_key.h",
    "state/topic/shard_names.h",
    "state/topic/topic.h",
)

# Pure layers, and the system headers that they must not include. These layers have no clock,
# socket, file, thread or random number.
PURE = ("rpc/", "server/core/")
IMPURE_HEADERS = re.compile(
    r"<(uv|raft|raft/.*|time|sys/(?!queue).*|unistd|pthread|fcntl|signal|netdb|arpa/.*|netinet/.*"
    r"|openssl/.*|threads)\.h>"
)
IMPURE_CALLS = re.compile(
    r"\b(time|clock|clock_gettime|gettimeofday|rand|random|srand|getrandom|getenv|setenv|socket"
    r"|open|fopen|read|write|printf|fprintf|exit|_exit|uv_\w+)\s*\("
)

# The code that only observes. It asserts with soft_ensure(), which a release outlives.
OBSERVERS = (
    "server/admin/health/",
    "server/admin/metrics/",
    "server/admin/nodes/",
    "server/admin/cron_status.",
    "server/admin/gateway_status.",
    "server/admin/lag.",
    "server/system/exposition.",
)
ABORTING_CALL = re.compile(r"\b(ensure|abort)\s*\(")

BANNED = {
    "strcpy": "memcpy with a length",
    "strcat": "struct buf",
    "sprintf": "snprintf",
    "vsprintf": "vsnprintf",
    "gets": "fgets",
    "strtok": "a cursor",
    "atoi": "strtol with its errors",
    "atol": "strtol with its errors",
    "alloca": "an arena",
    "rand": "the entropy of the call",
    "gettimeofday": "server/system/clock.h",
    "localtime": "gmtime_r",
}
BANNED_CALL = re.compile(r"\b(" + "|".join(BANNED) + r")\s*\(")

UNFINISHED = re.compile(r"\b(TO" + "DO|FIX" + "ME|X" + "XX|HA" + r"CK)\b")

COLUMNS_MAX = 100
FILE_LINES_MAX = 800
FUNCTION_LINES_MAX = 70
TEXT = (".c", ".h", ".def", ".txt", ".md", ".py", ".sh", ".java", ".js", ".go", ".cmake")


def allowed(path):
    best = max((p for p in LAYERS if path.startswith(p)), key=len, default=None)
    return LAYERS[best] if best else None


def folder_of(layer, path):
    """Returns (line, folder) of a path of [layer] in FOLDERS. The longest match counts."""
    inside, found = path[len(layer) :], None
    for line, folders in enumerate(FOLDERS[layer]):
        for folder in folders:
            fits = "/" not in inside if folder == "*" else inside.startswith(folder)
            if fits and (found is None or len(folder) > len(found[1])):
                found = line, folder
    return found


def runs_up(path, header):
    """Whether the file includes a header of a folder that is not below its own."""
    layer = max((name for name in FOLDERS if path.startswith(name)), key=len, default=None)
    if layer is None or not header.startswith(layer):
        return False
    here, there = folder_of(layer, path), folder_of(layer, header)
    return here is None or there is None or (here != there and there[0] <= here[0])


def is_core_private(path):
    """Whether the file belongs to the core, and is not one of its public headers."""
    if not path.startswith(CORE):
        return False
    return path.endswith(".c") or not path[len(CORE) :].startswith(CORE_PUBLIC)


def exposes_core(path, header):
    """Whether the include makes a private header of the core visible to the rest of the server."""
    return path.startswith("server/") and is_core_private(header) and not is_core_private(path)


def without_comments(text):
    """Returns the same lines, with blanks in place of comments and the contents of strings."""

    def blank(match):
        word = match.group(0)
        if word.startswith("/"):
            return re.sub(r"[^\n]", " ", word)
        return word[0] + " " * (len(word) - 2) + word[-1]

    return re.sub(
        r"/\*.*?\*/|//[^\n]*|\"(?:\\.|[^\"\\\n])*\"|'(?:\\.|[^'\\\n])+'", blank, text, flags=re.S
    )


def check_includes(path, lines):
    may = allowed(path)
    for number, line in enumerate(lines, 1):
        ours = re.match(r'\s*#\s*include\s+"([^"]+)"', line)
        if ours and may is not None and not ours.group(1).startswith(may):
            yield number, f"includes {ours.group(1)}: a layer sees only those below it"
        elif ours and runs_up(path, ours.group(1)):
            yield number, f"includes {ours.group(1)}: a folder sees only those below it (FOLDERS)"
        elif ours and exposes_core(path, ours.group(1)):
            yield number, f"includes {ours.group(1)}: it is private to the core (CORE_PUBLIC)"
        system = re.match(r"\s*#\s*include\s+(<[^>]+>)", line)
        if not system:
            continue
        if path.startswith(PURE) and IMPURE_HEADERS.match(system.group(1)):
            yield number, f"includes {system.group(1)}: the layer is pure; make it an input"
        if system.group(1).startswith("<raft") and not path.startswith(
            ("raftlog/", "tests/unit/raftlog/", "tests/simulation/raftlog/", "tests/mutation/")
        ):
            yield number, "includes <raft.h>: only raftlog/ may"


def check_calls(path, code):
    for number, line in enumerate(code, 1):
        banned = BANNED_CALL.search(line)
        if banned:
            yield number, f"calls {banned.group(1)}; use {BANNED[banned.group(1)]}"
        if path.startswith(OBSERVERS) and ABORTING_CALL.search(line):
            yield number, "a diagnosis must not end the node; use soft_ensure()"
        if path.startswith(PURE) and "soft_ensure(" in line and "soft_ensure." not in path:
            yield number, "the core must not continue after a broken invariant; use ensure()"
        if path.startswith(PURE) and not line.startswith("#"):
            impure = IMPURE_CALLS.search(line)
            if impure:
                yield number, f"calls {impure.group(1)}: the layer is pure; make it an input"


def check_functions(code):
    start = None
    for number, line in enumerate(code, 1):
        if line.startswith("{"):
            start = number
        elif line.startswith("}") and start is not None:
            if number - start > FUNCTION_LINES_MAX:
                yield start, f"function of {number - start} lines; at most {FUNCTION_LINES_MAX}"
            start = None


def check_file(path, text):
    """Yields all offences of one file as (line, what). [path] is relative to the root."""
    lines = text.split("\n")
    for number, line in enumerate(lines, 1):
        if UNFINISHED.search(line):
            yield number, "unfinished mark; finish it or say it in an issue"
        if path.endswith((".c", ".h", ".py")) and len(line) > COLUMNS_MAX:
            yield number, f"line of {len(line)} columns; at most {COLUMNS_MAX}"
    if not path.endswith((".c", ".h")):
        return
    if len(lines) > FILE_LINES_MAX:
        yield FILE_LINES_MAX, f"file of {len(lines)} lines; at most {FILE_LINES_MAX}"
    code = without_comments(text).split("\n")
    yield from check_includes(path, lines)
    yield from check_calls(path, code)
    yield from output.check(path, text, code)
    if not path.startswith("tests/"):
        yield from check_functions(code)


def check_listed(path, cmake):
    """Every source file is compiled."""
    if path.endswith(".c") and os.path.basename(path) not in cmake:
        yield 1, "not in any CMakeLists.txt: dead file"


def tree(root):
    for folder, folders, files in os.walk(root):
        folders[:] = sorted(
            f
            for f in folders
            if not f.startswith(".") and f not in ("__pycache__", "node_modules", "corpus")
        )
        for name in sorted(files):
            if name.endswith(TEXT) or name == os.path.basename(links.ALERTS):
                yield os.path.relpath(os.path.join(folder, name), root).replace(os.sep, "/")


def main(root):
    paths = list(tree(root))
    texts = {}
    for path in paths:
        with open(os.path.join(root, path), encoding="utf-8", errors="replace") as f:
            texts[path] = f.read()
    cmake = "\n".join(t for p, t in texts.items() if p.endswith("CMakeLists.txt"))
    rules = texts[citations.RULE_PAGE]
    documents = citations.Documents(rules, texts["docs/reference/protocol.md"], paths)
    bad = 0
    for path in paths:
        found = [
            *check_file(path, texts[path]),
            *check_listed(path, cmake),
            *citations.check(path, texts[path], documents),
            *links.check(root, path, texts),
        ]
        for number, what in found:
            print(f"{path}:{number}: {what}")
            bad += 1
    print(f"{len(paths)} files, {bad} offences")
    return 1 if bad else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
