"""What a soak runs. A target is a command that takes a seed, and each target belongs to a kind.

The simulations are listed here, and test_soak.py checks that none is missing. The other targets
are read from where they are defined.
"""

import dataclasses
import re

from jepsen.suites import SUITES
from tests.harness.programs import ROOT
from tests.harness.timing import IS_FULL


@dataclasses.dataclass(frozen=True)
class Target:
    """Commands start in the root of the tree. They may contain these fields:

    {seed}      the seed of the run
    {build}     the build tree
    {results}   a path that does not exist yet, for a file or folder that the run writes
    {corpus}    a folder that all runs of the target share
    """

    name: str  # begins with its kind and a dot
    program: str  # in the build tree
    command: str
    timeout_s: float  # a run that takes longer has hung
    replay: str = ""  # replaces [command] to repeat a failure, if the run has written {results}


@dataclasses.dataclass(frozen=True)
class Kind:
    name: str
    targets: list[Target]
    build: str  # the folder of .build that [prepare] makes
    prepare: str  # a command that installs and builds; {programs} are the targets'
    is_parallel: bool = True


CLUSTER_WORKLOADS = {
    "kafka": "--workload kafka",
    "membership": "--workload kafka changes_ms=1000 segment_kb=128",
    "repeatable": "--workload kafka --twice",
    "workers": "--workload workers segment_kb=128",
    "serving": "--workload serving segment_kb=128",
    "streams": "--workload streams segment_kb=128",
    "smoke": "--workload smoke --twice",
    "slow_disks": "--workload slow_disks",
    "slow_links": "--workload slow_links",
    "reads": "--workload reads",
    "disk": "--workload disk",
    "network": "--workload network",
}
CORE_WORKLOADS = ("classic", "subscribers", "mixed", "latest", "policy", "streams")
RAFTLOG_WORKLOADS = {
    "three": "30 3 faults=7ff one=1 chunk=16",
    "cut": "20 3 faults=bb one=1 chunk=8",
    "slow": "20 3 faults=bb one=1 chunk=4 link=2000",
    "paced": "30 3 faults=7ff one=1 pace=2",
    "five": "30 5 faults=7ff one=1 hostile=2",
}
SANITIZER_OPTIONS = "ASAN_OPTIONS=detect_stack_use_after_return=1 UBSAN_OPTIONS=print_stacktrace=1"


def simulation(name, program, arguments):
    path = f"tests/simulation/{program}"
    return Target(f"simulation.{name}", path, f"{{build}}/{path} {arguments}", timeout_s=600)


def simulations():
    for name, options in CLUSTER_WORKLOADS.items():
        yield simulation(f"cluster.{name}", "cluster/sim", "--seed {seed} " + options)
    for name in CORE_WORKLOADS:
        option = "" if name == "classic" else f"--{name}"
        yield simulation(f"core.{name}", "core/sim_random", option + " --seed {seed}")
        yield simulation(f"sliced.{name}", "core/sim_sliced", option + " --seed {seed}")
        rejected = option + " --rejected-inputs --seed {seed}"
        yield simulation(f"rejected.{name}", "core/sim_random", rejected)
    for name, options in RAFTLOG_WORKLOADS.items():
        yield simulation(f"raftlog.{name}", "raftlog/raftlog_sim", "{seed} {seed} " + options)
    # It fails unless it also detects each missing rule, which can take thousands of seeds.
    yield simulation("raftlog.epochs", "raftlog/config_epoch_model", "{seed} 50000")


def sanitized_simulations():
    """Their names differ from those of the plain ones, so they get other seeds."""
    for target in simulations():
        yield dataclasses.replace(
            target,
            name=target.name.replace("simulation.", "sanitized."),
            command=f"env {SANITIZER_OPTIONS} {target.command}",
        )


def model_tests():
    path = "tests/integration/model/test_random.py"
    pytest = "env ROSTER_BUILD={build} ROSTER_FULL=1 ROSTER_SEED={seed} deploy/python -m pytest"
    for name in re.findall(r"def test_(\w+)", (ROOT / path).read_text()):
        command = f"{pytest} {path}::Random::test_{name}"
        yield Target(f"model.{name}", "server/rosterd", command, timeout_s=3600)


def controls():
    env = "env ROSTER_BUILD={build} ROSTER_FULL=1 ROSTER_SEED={seed}"
    test = "deploy/python -m pytest -s -m slow tests/compatibility/clients/controls -k test_random"
    # The replay does not overwrite the records of the failure.
    command = f"{env} ROSTER_RECORDS={{results}} {test}"
    return Target("controls.random", "server/rosterd", command, 3600, f"{env} {test}")


def chaos_suites(options):
    for suite in SUITES.values():
        # A shortened run asserts no times, so that a busy machine does not make it fail.
        seconds = suite.seconds if IS_FULL else suite.seconds // 2
        seconds = options.get("time") or seconds
        replay = f"jepsen/run {suite.name} --seed {{seed}} --time {seconds} --build {{build}}"
        if options.get("commits"):
            replay += f" --commits {options['commits']}"
        # The replay has no --out, which would overwrite the history of the failure.
        command = replay + " --out {results}"
        yield Target(f"chaos.{suite.name}", "server/rosterd", command, seconds + 1200, replay)


def fuzzers():
    for path in sorted(ROOT.glob("tests/fuzz/*/CMakeLists.txt")):
        for name in re.findall(r"roster_fuzz\((\w+)", path.read_text()):
            program = f"tests/fuzz/{path.parent.name}/fuzz_{name}"
            fuzzer = f"{{build}}/{program} -timeout=60"
            # libFuzzer adds new inputs to the first folder, so the tree's corpus stays as it is.
            command = (
                f"{fuzzer} -seed={{seed}} -max_total_time=30 -exact_artifact_path={{results}} "
                f"{{corpus}} tests/fuzz/corpus/{name}"
            )
            yield Target(f"fuzz.{name}", program, command, 600, fuzzer + " {results}")


def kinds(**chaos_options):
    """[chaos_options] may have `time` and `commits`, which are passed to jepsen/run."""
    shipped = "tests/soak/build shipped {programs}"
    chaos = list(chaos_suites(chaos_options))
    return [
        Kind("simulation", list(simulations()), "shipped", shipped),
        Kind("sanitized", list(sanitized_simulations()), "dev", "tests/soak/build dev {programs}"),
        Kind("model", list(model_tests()), "shipped", shipped + " server/rosterctl"),
        Kind("controls", [controls()], "shipped", shipped, is_parallel=False),
        Kind("fuzz", list(fuzzers()), "fuzz", "tests/soak/build fuzz {programs}"),
        Kind("chaos", chaos, "jepsen", "jepsen/run --prepare", is_parallel=False),
    ]
