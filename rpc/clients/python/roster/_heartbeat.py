"""Builds the body of a heartbeat. Callers hold the member's lock."""

import json
from collections.abc import Iterable

from ._owned_shard import OwnedShard
from ._transport import Json
lazy from ._member import Member

MAX_ERROR_BYTES = 512  # of one shard
MAX_ERRORS_BYTES = 64 * 1024  # of one heartbeat
MAX_OFFSETS_BYTES = 512 * 1024  # of one heartbeat; a node accepts requests of 1 MiB


def next_batch(shards: Iterable[OwnedShard]) -> tuple[list[OwnedShard], set[str]]:
    """Returns the shards to commit now, and the ids of the uncommitted ones that do not fit."""
    pending = [shard for shard in shards if shard.is_uncommitted() or shard.is_rewritten]
    # Repeats get the room that is left. The least recently sent come first, so each gets its turn.
    pending.sort(key=lambda shard: (not shard.is_uncommitted(), shard.acked_seq))
    size = 0
    for count, shard in enumerate(pending):
        size += len(json.dumps({shard.id: shard.commit_entry()}))
        if count > 0 and size > MAX_OFFSETS_BYTES:
            return pending[:count], {rest.id for rest in pending[count:] if rest.is_uncommitted()}
    return pending, set()


def joins(member: Member, sent_at: float) -> bool:
    """Version 0 asks for the whole assignment, and joins again if the session has expired.

    That must wait until nothing runs, or this member could be given a shard that its old work still
    blocks.
    """
    return sent_at >= member.lease.end and not member.busy


def build(member: Member, sent_at: float, wait_s: float, deferred: set[str]) -> str:
    """`deferred` has the ids of the shards whose offsets wait for a later heartbeat."""
    shards = member.shards.values()
    # A shard may move only when its work and holds have ended, and its last offset is sent.
    held = deferred | member.busy.keys()
    released = {
        shard_id: epoch for shard_id, epoch in member.release.items() if shard_id not in held
    }
    if member.history.is_exiting:
        released = {}  # A child process may still work on them. The DELETE frees them.
    finished = [shard for shard in shards if shard.is_finished and shard.id not in held]
    for shard in finished:
        shard.finish_seq = member.sent_seq

    body = {
        **member.config.join_fields,
        "process": member.process,
        "rejoin": member.is_rejoin,
        "former_cluster": member.history.former_cluster,
        "version": 0 if joins(member, sent_at) else member.version,
        "wait_ms": int(wait_s * 1000),
        # The shards of a worker that will be back must not move.
        "leaving": member.is_leaving and not member.config.restart_timeout_ms,
        "offsets": {shard.id: shard.commit_entry() for shard in member.batch},
        "released": released,
        "finished": {shard.id: shard.owner_epoch for shard in finished},
        "load": {shard.id: shard.load for shard in shards if shard.load is not None},
        "failures": failures(member),
        **member.health.report(),
        **member.standby.report(),
    }
    if member.drain_end:
        body["draining"] = True
    if ready := member.warmup.ready():
        body["ready"] = ready
    return json.dumps(body)


def failures(member: Member) -> Json:
    """A recovery is a count of 0, which is repeated until a response acknowledges it."""
    reported = [
        shard
        for shard in member.shards.values()
        if shard.failures or shard.recovered_seq > member.acked_seq
    ]
    if not reported:
        return {}
    size = min(MAX_ERROR_BYTES, MAX_ERRORS_BYTES // len(reported))
    return {
        shard.id: {
            "owner_epoch": shard.owner_epoch,
            "count": shard.failures,
            "last_error": shard.last_failure[:size].decode(errors="ignore"),
        }
        for shard in reported
    }
