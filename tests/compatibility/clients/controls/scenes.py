"""Directed plays, for races that random steps seldom hit. Each takes the name of any variant."""

from tests.compatibility.clients.controls.stage import Play
from tests.compatibility.clients.controls.variants import KIP_848, VARIANTS

SLOW_S = 12  # many heartbeats, and less than a session
ALL_OF_A = ["a:0", "a:1", "a:2", "a:3"]


def _pair(variant, topics="a"):
    return [("join", "m1", variant, topics), ("join", "m2", variant, topics), ("settle",)]


def _slow_first_member(variant):
    return [("slow", "m1", "assign", SLOW_S), ("join", "m1", variant, "a"), ("await_slow", "m1")]


def _joined_while_slow(variant):
    joining = [("join", "m2", variant, "a"), ("sleep", 2)]
    return [*_slow_first_member(variant), *joining]


def slow_assign(variant):
    """A member joins while the first one's on_assign runs."""
    return {"steps": _joined_while_slow(variant)}


def slow_assign_seek(variant):
    """A seek comes while on_assign runs, which has asked for its positions if it is Java's."""
    steps = [*_slow_first_member(variant), ("seek", ALL_OF_A, 5)]
    return {"steps": steps, "args": {"position": "true"}}


def slow_assign_gateway(variant):
    """As slow_assign, but Kafka coordinates, and the slow member's idle connection closes."""
    return {"steps": [*_joined_while_slow(variant), ("cut_idle", "m1")], "site": "kafka"}


def slow_assign_cut(variant):
    """As slow_assign, and the slow member loses the response to a heartbeat."""
    api = "ConsumerGroupHeartbeat" if VARIANTS[variant].protocol == KIP_848 else "Heartbeat"
    return {"steps": [*_joined_while_slow(variant), ("lose_response", "m1", api)]}


def slow_assign_transfer(variant):
    """As slow_assign, and the leader changes."""
    return {"steps": [*_joined_while_slow(variant), ("transfer_leader",)]}


def removed_while_slow(variant):
    """An operator removes a member in the middle of a long job."""
    steps = [*_pair(variant), ("slow", "m1", "poll", SLOW_S - 4), ("await_slow", "m1")]
    return {"steps": [*steps, ("remove", "m1")]}


def seek(variant):
    """Seeks back in a settled group. The first seek waits for on_revoke for longer than the
    assignment interval, so the next assignment follows the release within one round trip."""
    steps = [
        *_pair(variant),
        ("slow", "m1", "revoke", 2),
        ("seek", ALL_OF_A, 10),
        ("settle",),
        ("seek", ["a:0"], 5),
        ("settle",),
        ("close", "m1"),
    ]
    return {"steps": steps, "delay_ms": (20, 20)}


def lost_sync(variant):
    """In a server-assigned group, a successful SyncGroup's response is lost as a member joins."""
    steps = [
        *_pair(variant),
        ("lose_response", "m1", "SyncGroup", 5),
        ("pause", "a:0"),
        ("await_loss", "m1"),
        ("join", "m3", variant, "a"),
    ]
    return {"steps": steps, "delay_ms": (20, 20)}


def lost_sync_in_seek(variant):
    """The response that takes the partitions away for a seek is lost."""
    steps = [*_pair(variant), ("lose_response", "m1", "SyncGroup", 3), ("seek", ALL_OF_A, 10)]
    return {"steps": [*steps, ("await_loss", "m1")]}


def control_in_rebalance(variant):
    """The group's first control comes while a JoinGroup waits for a slow member."""
    steps = [
        *_pair(variant),
        ("slow", "m1", "revoke", SLOW_S),
        ("join", "m3", variant, "a"),
        ("sleep", 2),
        ("pause", "a:0"),
    ]
    return {"steps": steps}


def growth_in_pause(variant):
    """The topics grow during a pause of one of the second member's partitions. That member gets
    the new ones, so the first member's metadata still lack them at the resume."""
    steps = [
        *_pair(variant, "ab"),
        ("pause", "a:3"),
        ("grow", 1),
        ("sleep", 3),
        ("resume", "a:3"),
    ]
    return {"steps": steps}


def failed_offset_fetch(variant):
    """A new owner's OffsetFetch reaches a node that has just ceased to lead."""
    return {"steps": [("transfer_before", "m1", "OffsetFetch"), ("join", "m1", variant, "a")]}


def cancelled_move(variant):
    """A move to Roster is cancelled while it waits for a slow member."""
    steps = [
        *_pair(variant),
        ("slow", "m1", "revoke", SLOW_S),
        ("move", "roster"),
        ("sleep", 4),
        ("move", "kafka"),
    ]
    return {"steps": steps, "site": "kafka"}


SCENES = {
    scene.__name__: scene
    for scene in (
        slow_assign,
        slow_assign_seek,
        slow_assign_gateway,
        slow_assign_cut,
        slow_assign_transfer,
        removed_while_slow,
        seek,
        lost_sync,
        lost_sync_in_seek,
        control_in_rebalance,
        growth_in_pause,
        failed_offset_fetch,
        cancelled_move,
    )
}

# The short form plays each scene with the variants that are most sensitive to it.
SENSITIVE = [
    ("slow_assign", "confluent-kafka-new"),
    ("slow_assign_seek", "java-new"),
    ("slow_assign_transfer", "confluent-kafka-new"),
    ("slow_assign_transfer", "java-new"),
    ("removed_while_slow", "confluent-kafka"),
    ("slow_assign_gateway", "confluent-kafka-new"),
    ("seek", "confluent-kafka-cooperative"),
    ("seek", "kafka-python"),
    ("lost_sync", "confluent-kafka-cooperative"),
    ("lost_sync_in_seek", "kafka-python"),
    ("control_in_rebalance", "aiokafka"),
    ("growth_in_pause", "java-cooperative"),
    ("growth_in_pause", "franz-go"),
    ("failed_offset_fetch", "aiokafka"),
    ("failed_offset_fetch", "confluent-kafka"),
]


def is_playable(scene, variant):
    """Whether the variant's program can do what the scene waits for."""
    waits = {name for name, *_ in SCENES[scene](variant)["steps"]}
    if "await_slow" in waits:
        return "assign" in VARIANTS[variant].can
    return "await_loss" not in waits or VARIANTS[variant].protocol != KIP_848


def play(scene, variant, seed):
    """The seed selects only the delays."""
    fields = SCENES[scene](variant)
    fields["steps"].append(("settle",))
    return Play(f"{scene}-{variant}-{seed}", [variant], is_scene=True, **fields)
