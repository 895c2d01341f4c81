"""Plays several groups at once, and judges each."""

import asyncio
import collections
import concurrent.futures
import contextlib
import dataclasses
import os
import pathlib
import shutil
import traceback

from tests.compatibility.clients import clients, runner
from tests.compatibility.clients.controls import sites
from tests.compatibility.clients.controls.judge import judge
from tests.compatibility.clients.controls.stage import Play, Stage
from tests.compatibility.clients.controls.variants import VARIANTS
from tests.harness import brokers
from tests.harness.base import Ports
from tests.harness.programs import CRASH_REPORT

# It has a folder for each play.
DIRECTORY = pathlib.Path(os.environ.get("ROSTER_RECORDS", clients.CACHE / "controls")).resolve()
THREADS_PER_LANE = 8


@dataclasses.dataclass
class Result:
    play: Play
    failures: list  # lines of text
    excuses: collections.Counter  # how many violations each has excused


def _site(play, base_port, kafka, direct_lane):
    if direct_lane is not None:
        return sites.Direct(kafka, direct_lane)
    directory = DIRECTORY / play.name / "cluster"
    if play.site == "standalone":
        return sites.Standalone(base_port, directory)
    return sites.Gateway(base_port, directory, kafka, play.site)


def _node_failures(cluster):
    for i in cluster.processes:
        if cluster.processes[i].returncode != 0:
            yield f"node {i} has {cluster.state(i)}"
        if report := CRASH_REPORT.search(cluster.log(i).read_text(errors="replace")):
            yield f"node {i} has logged {report[0]}"
        shutil.rmtree(cluster.node_dir(i) / "data", ignore_errors=True)  # it is large


def _rejections(events):
    """A random control may not apply. A scene tests nothing unless its controls take effect."""
    return [
        f"a control has the outcome {event['status']}: {event.get('text', '')}"
        for event in events
        if event["event"] == "outcome" and event["status"] in ("rejected", "failed")
    ]


async def _perform(play, base_port, kafka, direct_lane):
    directory = DIRECTORY / play.name
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    # pytest would print the logs of all clusters that its own thread has made.
    site = await asyncio.to_thread(_site, play, base_port, kafka, direct_lane)
    stage = Stage(play, site, directory)
    result = Result(play, [], collections.Counter())
    try:
        await stage.run()
    except Exception:  # the other groups go on
        result.failures.append(traceback.format_exc())
    stage.record.save(directory / "record.jsonl")
    if stage.site.cluster:
        result.failures += _node_failures(stage.site.cluster)
    for rule, text, excuse in await asyncio.to_thread(judge, stage.record.events):
        if excuse:
            result.excuses[excuse] += 1
        else:
            result.failures.append(f"{rule}: {text}")
    if play.is_scene:
        result.failures += _rejections(stage.record.events)
    verdict = f"FAILED, {result.failures[0]}" if result.failures else "passed"
    excused = f"; excused: {dict(result.excuses)}" if result.excuses else ""
    seconds = stage.record.events[-1]["t"]
    print(f"{play.name} ({play.site}, {seconds:.0f} s): {verdict}{excused}", flush=True)
    return result


async def _perform_all(plays, kafka, is_direct):
    threads = concurrent.futures.ThreadPoolExecutor(THREADS_PER_LANE * sites.LANES)
    asyncio.get_running_loop().set_default_executor(threads)
    waiting, results = collections.deque(plays), []

    async def work(lane):
        ports = await asyncio.to_thread(Ports)
        with ports.file:
            while waiting:
                play = waiting.popleft()
                results.append(await _perform(play, ports.base, kafka, lane if is_direct else None))

    await asyncio.gather(*map(work, range(min(sites.LANES, len(plays)))))
    return results


def run(plays, is_direct=False):
    """Returns a Result for each play. [is_direct] leaves Roster out, which suits only plays
    without controls and without changes of leader."""
    runner.install([VARIANTS[name].client for play in plays for name in play.variants])
    brokers.install()  # its jar also defines the messages
    print(f"Records and logs: {DIRECTORY}", flush=True)
    with contextlib.ExitStack() as stack:
        kafka = None
        if is_direct or any(play.site != "standalone" for play in plays):
            ports = Ports()
            stack.enter_context(ports.file)
            kafka = stack.enter_context(sites.shared_kafka(ports.base))
        stack.enter_context(runner.high_priority())
        return asyncio.run(_perform_all(plays, kafka, is_direct))
