"""The records that fixtures.py writes. server/core/state/records/records.def describes them.

Every field of every record and snapshot row needs a value other than its default somewhere, and
must differ somewhere from each other field of its type: contents.gaps(). So several groups stop in
the middle of a rebalance, and some records set more fields than a leader would.
"""

import hashlib
import ipaddress
import struct
import types

from tests.compatibility.releases import definitions
from tests.harness import groups

ENUM = types.SimpleNamespace(**definitions.enums())

REBALANCE_IN_PROGRESS, UNSTABLE_OFFSET_COMMIT = 27, 88
PAST_MS = 1_700_000_000_000
THOUSAND_YEARS_MS = 1000 * 365 * 86_400_000
ADDRESS_ACCOUNT, USER_ACCOUNT = 1001, 1002  # server/core/state/usage.h
CLIENT = {
    "client_id": "client",
    "client_host": "/192.0.2.1",
    "session_timeout_ms": 45_000,
    "rebalance_timeout_ms": 300_000,
}


def write_all(log):
    cluster(log)
    security(log)
    jobs = numbered_topics(log)
    named_shards(log)
    stream_shards(log)
    requirements(log)
    offsets(log, jobs)
    seeks(log, jobs)
    classic_groups(log, jobs)
    migrated_groups(log)
    consumer_group(log, jobs)
    worker_handover(log)
    absent_workers(log, jobs)
    policies(log, jobs)
    events = kafka_cluster(log)
    imported_group(log, events)
    group_from_another_cluster(log, events)
    moved_groups(log, events)
    split_proposals(log)


# Parts of records


def uuid_of(name):
    return hashlib.sha256(name.encode()).digest()[:16]


def shards(topic, first, count):
    return [{"topic": topic, "first": first, "count": count}]


def one_offset(topic, partition, offset, **fields):
    return [{"topic": topic, "offsets": [{"partition": partition, "offset": offset, **fields}]}]


def classic_member(member_id, **fields):
    protocols = [{"name": "range", "metadata": groups.subscription(["jobs"])}]
    return {"member_id": member_id, "protocols": protocols, **CLIENT, **fields}


def assignment(member, *partitions):
    return {"member": member, "assignment": groups.assignment([("jobs", p) for p in partitions])}


# Common steps. Each returns the id of what it creates.


def create_topic(log, name, partitions):
    return log.write(
        "topic_created", name=name, uuid=uuid_of(name), partitions=partitions, creator=USER_ACCOUNT
    ).id


def create_named_topic(log, name, names, **fields):
    result = log.write(
        "shards_named",
        topic=name,
        uuid=uuid_of(name),
        creator=USER_ACCOUNT,
        growth=100,
        names=names,
        **fields,
    )
    return result.next_id - 1


def create_group(log, name):
    return log.write("group_created", name=name, creator=ADDRESS_ACCOUNT).id


def create_consumer_group(log, name):
    group = create_group(log, name)
    log.write("group_upgraded", group=group, epoch=1)
    return group


def join(log, group, epoch, member_id, **fields):
    return log.write(
        "consumer_member",
        group=group,
        epoch=epoch,
        cause=ENUM.CAUSE_JOIN,
        member_id=member_id,
        **CLIENT,
        **fields,
    ).id


def join_worker(log, group, epoch, name, topic, **fields):
    return join(
        log,
        group,
        epoch,
        f"{name}-id",
        instance_id=name,
        topics=[topic],
        is_worker=True,
        capacity=8,
        **fields,
    )


def start_generation(log, group, generation, members, **fields):
    """Returns the id of the last new member."""
    return log.write(
        "generation",
        group=group,
        generation=generation,
        protocol_type="consumer",
        protocol_name="range",
        leader="first",
        cause=ENUM.CAUSE_JOIN,
        members=members,
        **fields,
    ).id


# The cluster


def cluster(log):
    def text(value):
        return bytes([len(value) + 1]) + value.encode()

    # "Node registrations" in storage-format.md. A port below 128 takes one byte.
    registration = [
        bytes([0]) + text("rack-a"),
        bytes([1]) + text("INTERNAL") + text("kafka.example.org") + bytes([92, 100, 10]),
        text("admin.example.org") + bytes([94, True]),
        text("workers.example.org") + bytes([95, False]),
        bytes([1]),  # the feature level
        bytes([2, 11, 12]),  # two brokers that it cannot serve
    ]
    state = log.write("node", node=7, registration=b"".join(registration))
    log.write("feature_level", level=state.feature_level)
    log.write("owner_epoch", owner_epoch=state.owner_epoch + 1000)


def security(log):
    def credential(mechanism, key_bytes):
        return {
            "mechanism": mechanism,
            "rounds": 4096,
            "salt": b"salt" * 4,
            "stored_key": b"\1" * key_bytes,
            "server_key": b"\2" * key_bytes,
        }

    both = [credential(ENUM.USER_SHA_256, 32), credential(ENUM.USER_SHA_512, 64)]
    log.write("user", name="operator", must_be_new=True, credentials=both)
    log.write("user", name="reader", credentials=both)
    log.write("user", name="reader", must_exist=True, removed=1 << ENUM.USER_SHA_512)

    acl = {
        "resource_type": 2,  # topic
        "pattern_type": 4,  # prefixed
        "principal": "User:reader",
        "host": "192.0.2.1",
        "operation": 8,  # describe
        "permission_type": 3,  # allow
    }
    log.write("acl", resource_name="job", **acl)
    log.write("acl", resource_name="deleted", **acl)
    log.write("acl", resource_name="deleted", is_deleted=True, **acl)

    user_and_client = 1 << ENUM.QUOTA_USER | 1 << ENUM.QUOTA_CLIENT_ID
    log.write(
        "quota",
        types=user_and_client,
        user="reader",
        client_id="client",
        values=[1024, 2048, 12.5, 30, 0],
    )
    address = ipaddress.ip_address("2001:db8::1").packed
    log.write("quota", types=1 << ENUM.QUOTA_IP, ip=address, values=[0, 0, 0, 0, 50])


# Topics


def numbered_topics(log):
    """Returns the topic "jobs", which most groups read."""
    log.write("topic_deleted", topic=create_topic(log, "deleted", 1))

    topic = create_topic(log, "lineage", 5)
    log.write("ends_reported", topic=topic, shards=[{"partition": 4, "end": 40}])
    log.write("shards_sealed", topic=topic, shards=[{"partition": 0, "end": 5, "is_retired": True}])
    sealed = log.write("shards_sealed", topic=topic, shards=[{"partition": 3, "end": 30}])
    log.write("shards_retired", topic=topic, shards=[{"partition": 3, "version": sealed.index}])
    parents = [{"partition": 1, "end": 10}, {"partition": 2, "end": 20}]
    child = log.write("shards_sealed", topic=topic, shards=parents, children=1).id

    group = create_consumer_group(log, "granted")
    log.write("offsets", group=group, generation=-1, topics=one_offset(topic, 1, 10))
    log.write("offsets", group=group, generation=-1, topics=one_offset(topic, 2, 20))
    join(log, group, 2, "reader", topics=["lineage"])
    log.write("shards_granted", group=group, epoch=3, shards=shards(topic, child, 1))

    jobs = create_topic(log, "jobs", 4)
    log.write("topic_grown", topic=jobs, partitions=40)
    return jobs


def requirements(log):
    lists = [{"labels": "region=eu,gpu"}, {"labels": "disk"}, {}]
    create_named_topic(log, "classes", ["a", "b", "c"], requirements=lists)
    log.write("shards_named", topic="classes", names=["b"], requirements=[{"labels": "gpu"}])
    group = create_consumer_group(log, "labelled")
    join_worker(log, group, 2, "large", "classes", labels="gpu,region=eu")


def named_shards(log):
    def if_unchanged_since(result):
        return {"is_conditional": True, "if_version": result.topics_version}

    topic = create_named_topic(log, "tenants", ["a", "b", "c", "d", "e"], weight=3)
    group = create_group(log, "cleared")
    last = log.write("offsets", group=group, generation=-1, topics=one_offset(topic, 1, 11))

    last = log.write(
        "shards_named", topic="tenants", growth=1, names=["f"], **if_unchanged_since(last)
    )
    last = log.write("shards_deleted", topic=topic, names=["b"], **if_unchanged_since(last))
    last = log.write(
        "shards_unlisted",
        topic=topic,
        names=["c", "d"],
        leader_time_ms=5000,
        **if_unchanged_since(last),
    )
    log.write(
        "unlisted_expired",
        topic=topic,
        partitions=[2],
        leader_time_ms=6000,
        if_version=last.topics_version,
    )
    log.write("shards_cleared", group=group, topic=topic, partitions=[1])
    log.write("shards_freed", topic=topic, partitions=[1])

    # The freed partition is reusable only after a delay.
    split = {"topic": topic, "shards": [{"partition": 4, "end": 44}], "children": ["e1", "e2"]}
    log.write("shards_resharded", **split, reused=1, expect=REBALANCE_IN_PROGRESS)
    log.write("shards_resharded", **split)


def stream_shards(log):
    declarations = {
        "left": {"is_stream": True},
        "right": {"is_stream": True},
        "merged": {"is_stream": True, "parents": ["left", "right"]},
        "imported": {"is_stream": True, "parent_key": 1111, "other_parent_key": 2222},
        "deleted": {"is_stream": True},
    }
    topic = create_named_topic(
        log, "stream", list(declarations), declarations=list(declarations.values())
    )
    log.write("shards_unlisted", topic=topic, names=["left"], leader_time_ms=7000)
    log.write("shards_deleted", topic=topic, names=["deleted"], is_forced=True)
    log.write("shards_freed", topic=topic, partitions=[4])

    group = create_consumer_group(log, "started")
    log.write("group_start", group=group, at=ENUM.GROUP_START_LATEST)
    skipped = {"partition": 1, "offset": 0, "is_finished": True, "is_skipped": True}
    latest = {"topic": topic, "first": 1, "is_latest": True, "offsets": [skipped]}
    log.write("topics_started", group=group, topics=[latest])

    group = create_group(log, "start-time")
    imported = {"topic": topic, "is_imported": True, "imported_time_ms": PAST_MS}
    log.write("topics_started", group=group, topics=[imported])


# Offsets


def offsets(log, jobs):
    def commit(topics, **fields):
        return log.write("offsets", group=group, generation=-1, topics=topics, **fields)

    created = log.write("group_created", name="offsets", creator=ADDRESS_ACCOUNT)
    group = created.id
    commit(
        one_offset(jobs, 1, 101, leader_epoch=7, commit_ms=PAST_MS, metadata="note"),
        retention_ms=THOUSAND_YEARS_MS,
    )
    commit(one_offset(jobs, 2, 1 << 40, metadata="cursor", kind=ENUM.POSITION_CURSOR))
    commit(one_offset(jobs, 5, 105, is_finished=True))

    expiring = commit(one_offset(jobs, 3, 103))
    expired = {"topic": jobs, "partition": 3, "version": expiring.index}
    log.write("offsets_expired", group=group, version=created.index, offsets=[expired])

    # An entry of this size is compressed.
    commit(one_offset(jobs, 4, 104, metadata="long" * 1024))
    log.write("offsets_deleted", group=group, topic=jobs, partitions=[4], leaves_topic=True)

    log.write("group_claimed", group=group, old_account=ADDRESS_ACCOUNT, account=USER_ACCOUNT)
    log.write("group_deleted", group=create_group(log, "deleted"), only_without_offsets=True)


def seeks(log, jobs):
    group = create_consumer_group(log, "seeks")
    seek = {"group": group, "user": "operator", "timeout_ms": 60_000}
    first = {
        "topic": jobs,
        "partition": 1,
        "offset": 10,
        "metadata": "cursor",
        "kind": ENUM.POSITION_CURSOR,
        "is_finished": True,
    }
    log.write("seek_begun", **seek, id="first", shards=[first])

    second = {
        "topic": jobs,
        "partition": 1,
        "offset": 5,
        "if_offset": 10,
        "metadata": "status",
        "kind": ENUM.POSITION_CRON,
        "may_replace_cursor": True,
    }
    log.write("seek_begun", **seek, id="cancelled", epoch=2, shards=[second])
    log.write("seek_ended", group=group, epoch=3, cancels=True)
    log.write("seek_begun", **seek, id="second", shards=[second], is_import=True)


# Groups


def classic_groups(log, jobs):
    group = create_group(log, "classic")
    log.write("member_pending", group=group, member_id="pending", session_timeout_ms=30_000)
    log.write("member_pending", group=group, member_id="expired", session_timeout_ms=30_000)
    log.write("pending_removed", group=group, member_ids=["expired"])

    first = start_generation(log, group, 1, [classic_member("first", joined_without_id=True)])
    log.write("assignment", group=group, generation=1, assignments=[assignment(first, *range(40))])

    members = [
        {"id": first, "is_kept": True},
        classic_member("leaving"),
        classic_member("second", instance_id="static"),
    ]
    second = start_generation(
        log,
        group,
        2,
        members,
        cause_member="second",
        took_ms=250,
        reason="started",
        awaited_member=first,
    )
    leaving = second - 1

    # The rebalance history lists only some of this many moves.
    assignments = [assignment(leaving, *range(0, 40, 2)), assignment(second, *range(1, 40, 2))]
    log.write("assignment", group=group, generation=2, assignments=assignments)
    log.write(
        "offsets",
        group=group,
        member=first,
        generation=2,
        topics=one_offset(jobs, 2, 202),
        rewind_policy=ENUM.REWIND_REJECT,
    )

    restarted = classic_member("restarted", instance_id="static")
    log.write("member_replaced", group=group, old=second, members=[restarted])
    log.write("members_removed", group=group, members=[leaving], cause=ENUM.CAUSE_LEAVE)
    log.write("members_late", group=group, generation=2, members=[first], waited_ms=1500)

    group = create_group(log, "opaque")
    member = start_generation(log, group, 1, [classic_member("first")])
    log.write(
        "assignment",
        group=group,
        generation=1,
        assignments=[{"member": member, "assignment": b"?"}],
    )
    log.write("generation", group=group, generation=2, cause=ENUM.CAUSE_SESSION)


def migrated_groups(log):
    group = create_group(log, "upgraded")
    member = start_generation(log, group, 1, [classic_member("first")])
    log.write("assignment", group=group, generation=1, assignments=[assignment(member, 1, 2)])
    log.write("group_upgraded", group=group, epoch=2)

    for name in "mixed", "downgraded":
        group = create_consumer_group(log, name)
        log.write(
            "consumer_member",
            group=group,
            epoch=2,
            topics=["jobs"],
            is_classic=True,
            reason="started",
            **classic_member("first"),
        )
        log.write("consumer_target", group=group, epoch=2, assignor="range")
    log.write(
        "group_downgraded",
        group=group,
        generation=3,
        protocol_name="range",
        leader="first",
        is_changed=True,
    )


def consumer_group(log, jobs):
    group = create_consumer_group(log, "consumers")
    subscription = {"rack_id": "rack-a", "regex": "jo.*", "server_assignor": "range"}
    member = join(log, group, 2, "first", **subscription)
    member = join(log, group, 3, "first", member=member, is_rejoin=True, **subscription)
    away = join(log, group, 4, "away", instance_id="static", topics=["jobs"])
    expired = join(log, group, 5, "expired", topics=["jobs"])
    state = log.write(
        "consumer_removed", group=group, members=[expired], epoch=6, cause=ENUM.CAUSE_SESSION
    )

    common = {"group": group, "topics_version": state.topics_version}
    head = {"regex": "jo.*", "topics": [jobs], "to": jobs + 1}
    tail = {"regex": "jo.*", "from": jobs + 1}
    log.write("consumer_patterns", **common, seen_epoch=6, epoch=7, patterns=[head])
    log.write("consumer_patterns", **common, seen_epoch=7, epoch=7, patterns=[tail])

    target = {"member": member, "ranges": shards(jobs, 1, 5)}
    log.write("consumer_target", **common, epoch=7, assignor="range", targets=[target])
    current = {"group": group, "epoch": 7, "previous_epoch": 3}
    log.write("consumer_current", **current, member=member, owned=shards(jobs, 1, 5))
    log.write("consumer_current", **current, member=away, is_away=True)

    log.write("consumer_rebalance", group=group, epoch=8, cause=ENUM.CAUSE_LOAD, member=member)
    target = {"member": member, "ranges": shards(jobs, 1, 2), "former": shards(jobs, 3, 1)}
    log.write(
        "consumer_target",
        **common,
        epoch=8,
        assignor="range",
        targets=[target],
        pending_cause=ENUM.CAUSE_DELAY,
    )
    log.write(
        "consumer_current",
        **current,
        member=member,
        state=ENUM.CONSUMER_UNREVOKED,
        owned=shards(jobs, 1, 2),
        revoking=shards(jobs, 3, 3),
    )


def worker_handover(log):
    def step(member, **fields):
        return log.write("worker_heartbeat", group=group, member=member, is_step=True, **fields)

    topic = create_named_topic(log, "tasks", ["a", "b", "c"])
    group = create_consumer_group(log, "workers")
    old = join_worker(
        log,
        group,
        2,
        "old",
        "tasks",
        address="192.0.2.1:8080",
        user="reader",
        process="process-1",
        prepare_ms=2500,
    )
    targets = [{"member": old, "ranges": shards(topic, 0, 3)}]
    log.write("consumer_target", group=group, epoch=2, assignor="uniform", targets=targets)
    granted = step(old, gained=shards(topic, 0, 3))

    new = join_worker(log, group, 3, "new", "tasks", starts_latest=True)
    targets = [
        {"member": old, "ranges": shards(topic, 0, 1)},
        {"member": new, "ranges": shards(topic, 1, 2)},
    ]
    log.write("consumer_target", group=group, epoch=3, assignor="uniform", targets=targets)
    step(old, revoked=shards(topic, 1, 2))
    saved = {
        "topic": topic,
        "partition": 1,
        "owner_epoch": granted.owner_epoch,
        "offset": 301,
        "metadata": "cursor",
        "is_finished": True,
        "text_kind": ENUM.POSITION_CURSOR,
    }
    step(old, offsets=[saved], released=shards(topic, 1, 1))
    step(new, gained=shards(topic, 1, 1), lacks_some=True)


def absent_workers(log, jobs):
    group = create_consumer_group(log, "absent")
    away = join_worker(log, group, 2, "away", "jobs")
    replaced = join_worker(log, group, 3, "replaced", "jobs")
    owned = shards(jobs, 2, 1)
    targets = [{"member": replaced, "ranges": owned}]
    log.write("consumer_target", group=group, epoch=3, assignor="uniform", targets=targets)
    log.write("worker_heartbeat", group=group, member=replaced, is_step=True, gained=owned)
    log.write("worker_heartbeat", group=group, member=away, is_step=True, back_ms=20_000)
    log.write(
        "consumer_fenced",
        group=group,
        members=[replaced],
        epoch=4,
        cause=ENUM.CAUSE_OPERATOR,
        is_replaced=True,
    )


def policies(log, jobs):
    group = create_consumer_group(log, "policy")
    worker = join_worker(log, group, 2, "worker", "jobs")
    pause = {"kind": ENUM.POLICY_PAUSE, "subject": jobs, "value": PAST_MS}
    rules = [
        {"kind": ENUM.POLICY_SETTING, "subject": ENUM.GROUP_SETTING_MAX_SHARDS, "value": 12},
        {**pause, "partition": 1, "text": "maintenance", "user": "operator"},
        {**pause, "partition": 2},
        {"kind": ENUM.POLICY_PIN, "subject": jobs, "partition": 3, "text": "worker"},
        {"kind": ENUM.POLICY_DRAIN, "subject": worker, "value": PAST_MS},
    ]
    log.write("group_policy", group=group, epoch=3, rules=rules)
    resume = {**pause, "partition": 2, "is_removed": True}
    log.write("group_policy", group=group, epoch=4, rules=[resume])
    targets = [{"member": worker, "is_retained": True}]
    log.write("consumer_target", group=group, epoch=4, assignor="uniform", targets=targets)

    # This seek still waits in the snapshot, but has expired before any leader can complete it.
    shard = {"topic": jobs, "partition": 5, "offset": 55}
    log.write(
        "seek_begun",
        group=group,
        epoch=5,
        id="waiting",
        timeout_ms=1,
        shards=[shard],
        removes_owner=True,
    )

    group = create_consumer_group(log, "lost-offsets")
    loss = {"kind": ENUM.POLICY_PAUSE, "value": PAST_MS, "is_for_loss": True}
    log.write("group_policy", group=group, epoch=2, rules=[loss])


def split_proposals(log):
    group = create_group(log, "split")
    record = log.record("group_start", group=group, at=ENUM.GROUP_START_EARLIEST)
    log.write("part", group=group, is_first=True, is_last=True, bytes=record)
    log.write("part", group=group, is_first=True, bytes=record)


# The gateway


def kafka_cluster(log):
    """Returns a topic of Kafka."""
    description = {
        "apis": [{"key": 3, "min_version": 1, "max_version": 12}],
        "features": [
            {"name": "metadata.version", "min_version": 7, "max_version": 25, "level": 21}
        ],
        "features_epoch": 77,
        "brokers": [
            {
                "id": 11,
                "slot": 2,
                "host": "broker.example.org",
                "port": 9092,
                "rack": "rack-b",
                "is_listed": True,
            }
        ],
        "groups": "*",
    }
    log.write("kafka_cluster", cluster_id="forgotten", **description)
    log.write("kafka_forgotten", cluster_id="forgotten")
    log.write("kafka_cluster", cluster_id="upstream", **description)
    return log.write("kafka_topic", name="events", uuid=uuid_of("events"), partitions=6).id


def imported_group(log, events):
    group = create_group(log, "imported")
    log.write("offsets_copied", group=group, is_final=True, topics=one_offset(events, 1, 401))
    log.write("outage_ended", node=1)
    log.write(
        "offsets_copied", group=group, is_final=True, merges=True, topics=one_offset(events, 2, 402)
    )
    log.write("offsets_deleted", group=group, topic=events, partitions=[2])
    log.write("offsets", group=group, generation=-1, topics=one_offset(events, 1, 400))

    member = start_generation(log, group, 3, [classic_member("first")])
    log.write("assignment", group=group, generation=3)
    committer = {"group": group, "member": member, "generation": 3}
    mirrored = log.write("offsets", **committer, topics=one_offset(events, 3, 403))
    log.write("group_mirrored", group=group, index=mirrored.index)
    log.write("offsets", **committer, topics=one_offset(events, 3, 413))

    transaction = [{"topic": events, "partitions": [{"partition": 4}, {"partition": 5}]}]
    pending = log.write("offsets_pending", **committer, topics=transaction)
    log.write(
        "offsets_resolved",
        group=group,
        index=pending.index,
        is_stable=True,
        topics=one_offset(events, 4, 404),
    )
    other_series = [{"topic": events, "partitions": [{"partition": 4, "series": 99}]}]
    log.write("offsets_pending", **committer, topics=other_series, expect=UNSTABLE_OFFSET_COMMIT)


def group_from_another_cluster(log, events):
    group = create_consumer_group(log, "followed")
    log.write("offsets_copied", group=group, is_final=True, topics=one_offset(events, 1, 451))
    join_worker(log, group, 2, "survivor", "events", origin=4343)


def moved_groups(log, events):
    group = create_group(log, "released")
    copied = log.write(
        "offsets_copied", group=group, is_final=True, topics=one_offset(events, 1, 501)
    )
    log.write("group_released", group=group, index=copied.index, deletes=True)

    # server/gateway/offsets/move_starts.h
    starts = struct.pack(">BQiq", ENUM.GROUP_START_LATEST, events, 2, 502)
    log.write(
        "group_routed",
        name="moving",
        kind=ENUM.GROUP_ROUTE_LEAVING_KAFKA,
        index=copied.index,
        starts=starts,
    )
