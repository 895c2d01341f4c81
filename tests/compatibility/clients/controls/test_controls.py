"""Real Kafka clients under controls; see README.md.

--clients selects variants and mixes, --scenarios selects scenes, and ROSTER_SEED lists seeds.
"""

import os

import pytest

from tests.compatibility.clients import table
from tests.compatibility.clients.controls import plans, runner, scenes
from tests.compatibility.clients.controls.variants import MIXES, VARIANTS
from tests.harness.timing import IS_FULL

pytestmark = [pytest.mark.slow, pytest.mark.kafka]

BLESS = os.environ.get("BLESS") == "1"
SEEDS = os.environ.get("ROSTER_SEED", "1").split(",")
ROUNDS = 3 if IS_FULL else 2
GROUPS = {**{name: [name] for name in VARIANTS}, **MIXES}


def check(results):
    assert results, "no play is selected"
    lines = [f"{one.play.name}: {failure}" for one in results for failure in one.failures]
    if lines:
        pytest.fail("\n".join(lines), pytrace=False)


def test_random(pytestconfig):
    names = pytestconfig.option.clients or GROUPS
    plays = [plans.play(name, GROUPS[name], seed, ROUNDS) for seed in SEEDS for name in names]
    results = runner.run(plays)
    if BLESS:
        table.write_controls(
            [
                (VARIANTS[name].client.name, not result.failures)
                for result in results
                for name in result.play.variants
            ]
        )
    check(results)


def test_scenes(pytestconfig):
    option = pytestconfig.option
    pairs = scenes.SENSITIVE
    if IS_FULL or option.clients:
        pairs = [(scene, name) for scene in scenes.SCENES for name in option.clients or VARIANTS]
    plays = [
        scenes.play(scene, variant, seed)
        for seed in SEEDS
        for scene, variant in pairs
        if scene in (option.scenarios or scenes.SCENES) and scenes.is_playable(scene, variant)
    ]
    check(runner.run(plays, option.direct))
