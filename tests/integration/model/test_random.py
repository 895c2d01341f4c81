"""Random sequences of operations: docs/internals/testing.md, "The model-based test".

ROSTER_FULL=1 runs the long form. ROSTER_SEED is the seed: by default 1, or a random one in the long
form.
"""

import os
import random

import hypothesis
from hypothesis import stateful

from tests.harness import timing
from tests.integration.model import node
from tests.integration.model.machine import Machine
from tests.integration.model.model import Model
from tests.integration.model.stream_machine import StreamMachine

# Hypothesis begins with ten or more examples of only a few steps.
SHORT = {"max_examples": 17, "stateful_step_count": 40, "phases": [hypothesis.Phase.generate]}
LONG = {
    "max_examples": 140,
    "stateful_step_count": 80,
    "phases": [hypothesis.Phase.generate, hypothesis.Phase.shrink],
}


class Random(node.Case):
    def test_the_node_agrees_with_the_model(self):
        self.run_sequences(Machine)

    def test_the_node_agrees_with_the_model_of_a_stream(self):
        self.run_sequences(StreamMachine)

    def run_sequences(self, machine_class):
        Model.events.clear()
        default_seed = random.randrange(2**32) if timing.IS_FULL else 1
        seed = int(os.environ.get("ROSTER_SEED", default_seed))
        variables = f"ROSTER_FULL={int(timing.IS_FULL)} ROSTER_SEED={seed}"
        print(f"To repeat this run: {variables} deploy/python -m pytest {__file__}")

        @hypothesis.seed(seed)
        def new_machine():
            return machine_class(self.node)

        settings = hypothesis.settings(
            **(LONG if timing.IS_FULL else SHORT),
            database=None,
            deadline=None,
            report_multiple_bugs=False,
            suppress_health_check=list(hypothesis.HealthCheck),
        )
        stateful.run_state_machine_as_test(new_machine, settings=settings)
        print("What has occurred:", dict(sorted(Model.events.items())))
