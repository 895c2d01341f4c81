"""Labels, standbys and requirements in all five workers, with real nodes. Select one with -k.

The conformance suite has the rarer branches of the rule "standby".
"""

import pytest

from tests.harness import timing
from tests.harness.timing import wait_until
from tests.integration.libraries.relayed import KINDS, TIMEOUT_S, Group, counter_of

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module", params=KINDS)
def counter(request):
    with counter_of(request.param) as command:
        yield command


@pytest.fixture
def group(counter, tmp_path):
    with Group(counter, tmp_path) as made:
        yield made


def test_a_shard_runs_only_on_a_worker_with_its_labels(group):
    group.start_cluster(1, "plain", {"name": "acme", "requires": ["gpu", "region=eu"]})
    bare = group.start_worker()
    partial = group.start_worker("gpu")
    heartbeats = bare.next_heartbeats() + partial.next_heartbeats()
    wait_until(lambda: bare.worked_on() | partial.worked_on(), TIMEOUT_S, "nobody works")
    full = group.start_worker("region=eu;gpu")
    wait_until(lambda: "acme" in full.worked_on(), TIMEOUT_S, "acme has no owner")

    assert bare.worked_on() | partial.worked_on() == {"plain"}
    # An older node would reject these.
    assert not any("labels" in heartbeat for heartbeat in bare.heartbeats)
    assert not any("standby" in field for heartbeat in heartbeats for field in heartbeat)


def test_a_bad_label_is_rejected_before_the_join(group):
    group.start_cluster(1, "a")
    longest = [letter * 127 for letter in "abcdefg"]
    numbers = [str(number) for number in range(65)]
    for labels, phrase in [
        (["a b"], "without a space or a comma"),
        (["a,b"], "without a space or a comma"),
        (["a" * 128], "1 to 127 bytes"),
        (["rack=a"], "comes from"),
        (numbers, "at most 64 labels"),
        ([*longest, "h" * 64, "i" * 64], "1024 bytes"),
    ]:
        worker = group.start_worker(";".join(labels))
        assert worker.process.wait(TIMEOUT_S * timing.TIMEOUT_FACTOR) > 0
        assert phrase in (worker.folder / "log").read_text()
    for labels in numbers[:64], [*longest, "h" * 64, "i" * 63]:
        group.start_worker(";".join(labels)).next_heartbeats()


def test_a_copy_outlasts_a_failover_and_serves_the_takeover(group):
    workers = group.start_one_owner_for_each(3, "a", "b", "c")
    group.set(standbys=1, standby_refresh_ms=0)
    standbys = group.await_copies(a=True, b=True, c=True)
    calls = [worker.calls() for worker in workers]
    versions = [worker.heartbeats[-1]["standby_version"] for worker in workers]

    leader = group.cluster.wait_leader()
    group.cluster.kill(leader)
    for worker, version in zip(workers, versions, strict=True):
        wait_until(
            lambda worker=worker: worker.heartbeats[-1]["standby_version"],
            TIMEOUT_S,
            "the new leader sends no list",
            accept=lambda found, version=version: found != version,
        )

    def is_quiet():
        heartbeats = [each for worker in workers for each in worker.next_heartbeats()]
        return not any(each.keys() & {"standby_ready", "standby_fetch"} for each in heartbeats)

    wait_until(is_quiet, TIMEOUT_S, "the heartbeats stay large")
    assert group.await_copies(a=True, b=True, c=True) == standbys
    assert [worker.calls() for worker in workers] == calls

    victim = workers[0]
    last_step = (victim.folder / "steps").read_text().split("\n")[-2]
    shard = last_step.split()[0].removeprefix("jobs/")
    heir = standbys[shard]
    (heir.folder / "steps").write_text("")
    before = heir.calls(shard)
    assert before[-1] == "loaded"
    victim.process.kill()
    wait_until(lambda: shard in heir.worked_on(), TIMEOUT_S, "the standby does not take over")
    heir.next_heartbeats()
    assert heir.calls(shard) == before


def test_a_copy_is_retried_refreshed_and_discarded_once(group):
    workers = group.start_one_owner_for_each(1, "a", "b")
    for worker in workers:
        worker.next_heartbeats()
        (worker.folder / "copies").write_text("")  # of the warm-ups
        (worker.folder / "fail").touch()
    group.set(standbys=1, standby_refresh_ms=0)
    standby = group.await_copies(a=False, b=False)["a"]
    wait_until(lambda: standby.calls("a").count("prepare") >= 2, TIMEOUT_S, "no retry")
    for worker in workers:
        (worker.folder / "fail").unlink()
    group.await_copies(a=True, b=True)
    standby.next_heartbeats()
    assert standby.calls("a").count("loaded") == 1

    group.set(standby_refresh_ms=200)
    wait_until(lambda: standby.calls("a").count("loaded") >= 3, TIMEOUT_S, "no refresh")
    assert "discard" not in standby.calls("a")

    group.set(standbys=0)
    wait_until(lambda: "discard" in standby.calls("a"), TIMEOUT_S, "the copy stays")
    standby.next_heartbeats()
    assert standby.calls("a").index("discard") == len(standby.calls("a")) - 1


def test_a_failing_load_does_not_delay_the_takeover(group):
    workers = group.start_one_owner_for_each(1, "a", "b")
    for worker in workers:
        (worker.folder / "fail").touch()
    group.set(standbys=1)
    standbys = group.await_copies(a=False, b=False)
    (standbys["a"].folder / "steps").write_text("")
    standbys["b"].process.kill()
    wait_until(lambda: "a" in standbys["a"].worked_on(), TIMEOUT_S, "the takeover waits")


def test_a_shard_moves_on_from_a_standby_whose_refresh_hangs(group, counter):
    if str(counter[0]).endswith("work_counter"):
        pytest.skip("rosterctl work kills such a load")
    workers = group.start_one_owner_for_each(1, "a", "b", "c")
    group.set(standbys=1, standby_refresh_ms=200)
    heir = group.await_copies(a=True, b=True, c=True)["a"]
    for worker in workers:
        (worker.folder / "steps").write_text("")
    [owner] = wait_until(
        lambda: [each for each in workers if "a" in each.worked_on()], TIMEOUT_S, "nobody works"
    )
    [third] = set(workers) - {owner, heir}
    (heir.folder / "hang").touch()
    try:
        wait_until(lambda: "hanging" in heir.calls("a"), TIMEOUT_S, "no refresh")
        owner.process.kill()
        wait_until(lambda: "a" in third.worked_on(), TIMEOUT_S, "the shard does not move on")
        assert "a" not in heir.worked_on()
        assert any("jobs/a" in each.get("failures", ()) for each in heir.heartbeats)
    finally:
        (heir.folder / "hang").unlink()


def test_a_draining_owner_works_on_while_its_standby_refreshes(group, counter):
    if str(counter[0]).endswith("work_counter"):
        pytest.skip("rosterctl work kills such a load")
    group.start_cluster(1, "a")
    owner = group.start_worker(mode="drain")
    wait_until(owner.worked_on, TIMEOUT_S, "nobody works")
    heir = group.start_worker()
    group.set(standbys=1, standby_refresh_ms=200)
    group.await_copies(a=True)
    (heir.folder / "hang").touch()
    try:
        wait_until(lambda: "hanging" in heir.calls("a"), TIMEOUT_S, "no refresh")
        owner.process.terminate()
        wait_until(lambda: owner.heartbeats[-1].get("draining"), TIMEOUT_S, "no drain")
        for _ in range(3):
            heir.next_heartbeats()
        assert not any(each.get("released") or each.get("leaving") for each in owner.heartbeats)
    finally:
        (heir.folder / "hang").unlink()
    wait_until(heir.worked_on, TIMEOUT_S, "the shard does not move")


def test_a_sync_carries_requirements(group, counter):
    if str(counter[0]).endswith("work_counter"):
        pytest.skip("rosterctl work has no sync")
    needy = [{"name": name, "requires": ["gpu"]} for name in ("kept", "cleared")]
    group.start_cluster(1, *needy)
    worker = group.start_worker(mode="requiring")
    wait_until(lambda: worker.worked_on() >= {"plain", "cleared"}, TIMEOUT_S, "nothing is cleared")
    worker.next_heartbeats()
    assert worker.worked_on() == {"plain", "cleared"}

    created, stream, named = worker.changes[:3]
    assert created == {"create": ["made"], "requires": ["gpu"]}
    assert stream["stream_shards"] == [
        {"name": "parent", "parents": []},
        {"name": "child", "parents": ["parent"], "requires": ["gpu"]},
    ]
    assert named["names"] == [
        "plain",
        "kept",
        {"name": "cleared", "requires": []},
        {"name": "acme", "requires": ["gpu"]},
    ]
