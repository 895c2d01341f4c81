"""The soak reports failures so that they can be replayed, and leaves out no randomized test."""

import json
import pathlib
import re
import subprocess
import sys
import time

from jepsen.suites import SUITES
from tests.harness.programs import BUILD, ROOT
from tests.soak import main, runner, targets

SIMULATION = ROOT / "tests/simulation"
AMPLE_S = 3600  # these tests end when their targets have failed often enough


def shell(command):
    return subprocess.run(
        command, shell=True, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
    )


def soak(folder, name, script, options=""):
    """Runs the target [name], with a shell script in place of its program."""
    _, [kind] = main.parse([name])
    program = folder / "a build" / kind.targets[0].program
    program.parent.mkdir(parents=True, exist_ok=True)
    program.write_text(f"#!/bin/bash\n{script}\n")
    program.chmod(0o755)
    return shell(
        f"tests/soak/run {name} --jobs 1 --build '{folder}/a build' --out {folder}/out {options}"
    )


def assert_failures_replay(output):
    failures = re.findall(r"commit: \S+\n +log: +(.*)\n +replay: (.*)", output)
    assert len(set(failures)) == runner.FAILURES_MAX, output
    for log, replay in failures:
        replayed = shell(replay)
        assert replayed.returncode != 0
        assert replayed.stdout == (ROOT / log).read_text()


def test_it_goes_on_after_a_failure(tmp_path):
    done = soak(tmp_path, "simulation.cluster.streams", 'echo "$@"; exit $(($2 % 2))', "--seed 1")
    assert done.returncode == 1
    assert_failures_replay(done.stdout)
    assert (tmp_path / "out/summary.txt").read_text() == done.stdout


def test_a_failure_of_a_real_simulation_replays(tmp_path, capsys):
    # One simulated cluster after another runs without the rules of the guard, until some fail.
    arguments = "{seed} {seed} 10 3 faults=7ff rules=0"
    target = targets.simulation("unguarded", "raftlog/raftlog_sim", arguments)
    runner.Runner(tmp_path, "commit").run([target], BUILD, 1, AMPLE_S, jobs=1)
    log, replay = re.search(r"log: +(.*)\n +replay: (.*)", capsys.readouterr().out).groups()
    replayed = shell(replay)
    assert replayed.returncode == 1
    totals = (ROOT / log).read_text().splitlines()[-1]
    assert "lives=1" in totals and totals in replayed.stdout


def test_a_fuzzer_replays_the_input_that_it_saved(tmp_path):
    script = 'if [ $# = 2 ]; then cat "$2"; else echo $RANDOM | tee "${4#*=}"; fi; exit 1'
    assert_failures_replay(soak(tmp_path, "fuzz.http", script).stdout)


def test_it_passes_when_the_time_is_over(tmp_path):
    done = soak(tmp_path, "simulation.core", "true", "--minutes 0.005")
    assert done.returncode == 0, done.stdout


def test_an_interrupted_soak_does_not_pass(tmp_path):
    done = soak(tmp_path, "simulation.core", f"kill $PPID; sleep {AMPLE_S}")
    assert done.returncode == 1 and "ABORTED" in done.stdout


def test_a_hang_is_a_failure(tmp_path, capsys):
    target = targets.Target("hangs", "", "sleep 60", timeout_s=0.01)
    runner.Runner(tmp_path, "commit").run([target], BUILD, 1, AMPLE_S, jobs=1)
    assert capsys.readouterr().out.count("hung for") == runner.FAILURES_MAX


def test_the_date_determines_the_seeds(tmp_path, monkeypatch):
    def failures_on(day):
        monkeypatch.setattr(time, "gmtime", lambda: (2030, 1, day, 0, 0, 0, 0, day, 0))
        options, _ = main.parse([])
        daily = runner.Runner(tmp_path, "commit")
        daily.run([targets.Target("fails", "", "false", AMPLE_S)], BUILD, options.seed, AMPLE_S, 1)
        return set(daily.failures)

    assert failures_on(1) == failures_on(1)
    assert failures_on(1).isdisjoint(failures_on(2))


def found_in(paths, pattern):
    found = {match for path in paths for match in re.findall(pattern, path.read_text())}
    assert found
    return found


def test_no_simulation_is_missing():
    defined = found_in(SIMULATION.rglob("CMakeLists.txt"), r"add_executable\((\w+)")
    defined.remove("raftlog_figure8")  # a fixed sequence, without a seed
    assert {pathlib.Path(target.program).name for target in targets.simulations()} == defined


def test_every_simulation_also_runs_with_sanitizers():
    _, [plain, sanitized] = main.parse(["simulation", "sanitized"])
    for plain_target, sanitized_target in zip(plain.targets, sanitized.targets, strict=True):
        assert sanitized_target.command.endswith(plain_target.command)

    presets = json.loads((ROOT / "CMakePresets.json").read_text())["configurePresets"]
    [preset] = [each for each in presets if each["name"] == sanitized.build]
    assert preset["cacheVariables"].get("ROSTER_SANITIZE")
    assert sanitized.prepare.startswith(f"tests/soak/build {sanitized.build} ")


def test_no_workload_is_missing():
    cluster = found_in([SIMULATION / "cluster/world/workloads.c"], r"&workload_(\w+)")
    assert {options.split()[1] for options in targets.CLUSTER_WORKLOADS.values()} == cluster
    core = found_in([SIMULATION / "core/main.c"], r"KIND_(\w+)")
    assert {name.upper() for name in targets.CORE_WORKLOADS} == core
    raftlog = found_in(
        [SIMULATION / "raftlog/CMakeLists.txt"], r"raftlog\.sim\.(\w+)\s+COMMAND \w+ \d+ \d+ (.*)\)"
    )
    assert targets.RAFTLOG_WORKLOADS == dict(raftlog)


def test_no_fuzzer_or_chaos_suite_is_missing():
    expected = {f"chaos.{name}" for name in SUITES}
    expected |= {f"fuzz.{path.name}" for path in ROOT.glob("tests/fuzz/corpus/*")}
    assert set(shell("tests/soak/run --list chaos fuzz").stdout.split()) == expected


def test_no_model_based_test_is_missing():
    files = ROOT.glob("tests/integration/model/test_*.py")
    seeded = " ".join(str(path) for path in files if "ROSTER_SEED" in path.read_text())
    collected = shell(f"{sys.executable} -m pytest --collect-only -q {seeded}").stdout
    tests = {target.command.split()[-1] for target in targets.model_tests()}
    assert tests == set(re.findall(r"\S+::\S+", collected))


def test_each_kind_runs_every_night_or_every_week():
    [nightly] = found_in([ROOT / ".github/workflows/soak.yml"], r"kind: \[(.*)\]")
    weekly = found_in([ROOT / ".github/workflows/weekly.yml"], r"tests/soak/run .* (\w+)")
    scheduled = [*nightly.split(", "), *weekly]
    assert sorted(scheduled) == sorted(kind.name for kind in targets.kinds())
