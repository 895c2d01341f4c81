"""Runs targets with one seed after another, and reports their failures."""

import concurrent.futures
import contextlib
import os
import random
import shlex
import shutil
import signal
import subprocess
import threading
import time

from tests.harness.programs import ROOT

SEED_MAX = 2**31 - 1  # the largest that every program accepts
FAILURES_MAX = 5  # of one target; then it stops, so that its logs do not fill the disk
CLEANUP_S = 30  # between SIGTERM and SIGKILL
KEPT_RESULTS = ("results.json", "options.json", "lab.json")  # for jepsen/checkers/total.py


class Progress:
    """A target's seeds, and the totals of its runs."""

    def __init__(self, target, seed):
        self.target = target
        self.seeds = random.Random(f"{seed} {target.name}")
        self.running = 0
        self.passed = 0
        self.failed = 0
        self.seconds = 0.0


def from_root(path):
    """Makes a path in the tree relative, so that a printed command works in any clone."""
    return path.relative_to(ROOT) if path.is_relative_to(ROOT) else path


def expand(command, fields):
    return [word.format(**fields) for word in command.split()]


def end_process_group(process):
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGTERM)
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(CLEANUP_S)
        os.killpg(process.pid, signal.SIGKILL)
    process.wait()


def remove_details(results):
    for path in results.glob("*"):
        if path.name in KEPT_RESULTS:
            continue
        if path.is_dir():
            shutil.rmtree(path)
        else:
            path.unlink()


class Runner:
    """Writes its logs to the folder [out]. Setting [stop] ends all runs, without a verdict."""

    def __init__(self, out, commit):
        self.out = out
        self.commit = commit
        self.stop = threading.Event()
        self.failures = []
        self.lock = threading.Lock()  # guards [failures], the output and each Progress

    def say(self, text):
        print(text, flush=True)
        with open(self.out / "summary.txt", "a", encoding="utf-8") as summary:
            print(text, file=summary)

    def report_failure(self, title, log, replay):
        self.failures.append(title)
        self.say(
            f"FAILED {title}\n"
            f"    commit: {self.commit}\n"
            f"    log:    {from_root(log)}\n"
            f"    replay: {shlex.join(replay)}"
        )

    def execute(self, command, log, timeout_s):
        """Returns why the command failed, or None if it passed."""
        deadline = time.monotonic() + timeout_s
        try:
            with open(log, "wb") as output:
                process = subprocess.Popen(
                    command,
                    cwd=ROOT,
                    stdin=subprocess.DEVNULL,
                    stdout=output,
                    stderr=output,
                    start_new_session=True,
                )
        except OSError as error:
            return str(error)
        while process.poll() is None and time.monotonic() < deadline and not self.stop.is_set():
            time.sleep(0.005)
        status = process.poll()
        end_process_group(process)
        if status is None:
            return f"hung for {timeout_s} s"
        if status < 0:
            return f"signal {-status}"
        return f"exit status {status}" if status != 0 else None

    def run_seed(self, progress, seed, build):
        target = progress.target
        log = self.out / f"{target.name}-{seed}.log"
        results = log.with_suffix("")
        corpus = self.out / "corpus" / target.name
        if "{corpus}" in target.command:
            corpus.mkdir(parents=True, exist_ok=True)
        fields = {
            "seed": seed,
            "build": from_root(build),
            "results": from_root(results),
            "corpus": from_root(corpus),
        }
        began = time.monotonic()
        failure = self.execute(expand(target.command, fields), log, target.timeout_s)
        if self.stop.is_set():
            return
        with self.lock:
            progress.running -= 1
            progress.seconds += time.monotonic() - began
            if failure is None:
                progress.passed += 1
                log.replace(self.out / f"{target.name}-last-passed.log")
                remove_details(results)
            else:
                progress.failed += 1
                replay = target.replay if target.replay and results.exists() else target.command
                title = f"{target.name}, seed {seed}: {failure}"
                self.report_failure(title, log, expand(replay, fields))

    def work(self, progresses, build, deadline):
        while time.monotonic() < deadline and not self.stop.is_set():
            with self.lock:
                candidates = [each for each in progresses if each.failed < FAILURES_MAX]
                if not candidates:
                    return
                # Each target gets the same time, however long one of its seeds takes.
                progress = min(candidates, key=lambda each: (each.running, each.seconds))
                progress.running += 1
                seed = progress.seeds.randint(1, SEED_MAX)
            self.run_seed(progress, seed, build)

    def run(self, targets, build, seed, seconds, jobs):
        """Starts runs for [seconds], and waits for the last ones. Returns each target's
        Progress."""
        progresses = [Progress(target, seed) for target in targets]
        # If the time does not suffice for all targets, another day begins with others.
        shuffled = random.Random(seed).sample(progresses, len(progresses))
        deadline = time.monotonic() + seconds
        with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
            workers = [pool.submit(self.work, shuffled, build, deadline) for _ in range(jobs)]
            # Python runs a signal's handler only in this thread, and only when it wakes. A signal
            # that another thread has received would not end a wait without a timeout.
            while concurrent.futures.wait(workers, timeout=0.1).not_done:
                pass
        for worker in workers:
            worker.result()
        return progresses
