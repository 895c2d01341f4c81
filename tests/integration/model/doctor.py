"""Holds what the doctor says of a group against the model, which knows what must run.

The property: each shard that does not run has a reason, which says truly whether the shard will run
again by itself. If it will not, and nobody has chosen that, the group has a finding.
"""

from tests.harness.timing import wait_until
from tests.integration.model.model import ACTIVE
from tests.integration.model.node import POLL_S, WAIT_S

EXAMPLES = 10  # of the shards with one reason


def check(node, model, send_heartbeats):
    """The node checks its groups periodically, so this waits until it agrees."""

    def problems():
        send_heartbeats()
        return [
            f"group {name}: {problem}"
            for name, group in model.groups.items()
            if group.had_members
            for problem in problems_of(model, group, node.call("GET", f"/v1/groups/{name}/health"))
        ]

    wait_until(lambda: not problems(), WAIT_S, lambda: "\n".join(problems()), interval_s=POLL_S)


def problems_of(model, group, health):
    reasons = {shard: entry for entry in health["not_running"] for shard in entry["shards"]}
    has_all_shards = all(entry["count"] <= EXAMPLES for entry in health["not_running"])
    findings = {finding["code"] for finding in health["findings"]}

    for shard in model.shards():
        if not (group.subscribers(shard.topic) or group.offsets_in(shard.topic)):
            continue
        entry = reasons.get(shard.id)
        if group.must_run(shard):
            if entry:
                yield f"{shard.id} runs, but has the reason {entry['reason']}"
            continue

        if entry:
            model.events[f"not running: {entry['reason']}"] += 1
            if entry["resumes"] != will_run(group, shard):
                yield f"{shard.id} has the reason {entry['reason']}, and `resumes` is wrong"
        elif has_all_shards:
            yield f"{shard.id} does not run, and has no reason"

        # With a threshold of its own, the group would get the finding only after ten minutes.
        is_due = "health_threshold_ms" not in group.settings
        expected = findings_for(group, shard)
        if is_due and expected and not expected & findings:
            yield f"{shard.id} has stopped by accident, but the findings are {findings}"


def is_runnable(group, shard):
    """Whether only subscribers or ancestors may be missing for the shard to run."""
    is_held = shard.is_deleted or shard.is_stopped or group.is_paused(shard)
    return not is_held and not group.has_consumed(shard)


def will_run(group, shard):
    """Whether the shard runs sooner or later, if the members go on and nothing else happens."""
    if not is_runnable(group, shard) or not group.subscribers(shard.topic):
        return False
    return will_be_granted(group, shard)


def will_be_granted(group, shard):
    if not group.waits_for_parents(shard):
        return True
    return all(will_be_finished(group, parent) for parent in shard.parents)


def will_be_finished(group, parent):
    if group.is_paused_parent(parent):
        return False
    if group.has_consumed(parent):
        return will_be_granted(group, parent)
    return will_run(group, parent)


def findings_for(group, shard):
    """The findings of which one must explain a shard that does not run; none if it needs none."""
    is_open_in_stream = shard.is_stream and not shard.is_unlisted and shard.state == ACTIVE
    if is_open_in_stream and group.bookmark(shard).is_finished:
        return {"finished_open"} if group.subscribers(shard.topic) else set()

    lacks_only_members = is_runnable(group, shard) and not group.waits_for_parents(shard)
    may_have_records = shard.end is None or group.position(shard) < shard.end
    if lacks_only_members and may_have_records:
        return {"no_members", "no_subscriber"}
    return set()
