"""Builds the schedulers of deploy/examples, with the commands of docs/guides/records.md.

Each function of SCHEDULERS gets an empty directory, and returns two commands that run there. The
first starts the program as it is. The second starts it with other jobs in place of the example's:
$JOBS maps their names to schedules that begin with the second, and each run requests
$RUNS_URL/NAME/UNIX_TIME/PID. The job `endless` then goes on until it is told to stop.
"""

import shutil
import subprocess

from tests.harness import pins
from tests.harness.programs import ROOT
from tests.integration.deploy.commands import listing
from tests.integration.libraries.projects import GO_MODULE

GUIDE = (ROOT / "docs/guides/records.md").read_text()

PYTHON_JOBS = """
import json
import os
import urllib.request

import roster
from apscheduler.triggers.cron import CronTrigger


def run(shard, scheduled):
    url = f"{os.environ['RUNS_URL']}/{shard.name}/{int(scheduled.timestamp())}/{os.getpid()}"
    urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url).close()
    if shard.name == "endless" and not shard.sleep(3600):
        raise roster.ShardLostError("the job was told to stop")


def trigger(schedule):
    second, minute, hour, *_ = schedule.split()
    return CronTrigger(second=second, minute=minute, hour=hour, timezone="UTC")


SCHEDULES = json.loads(os.environ["JOBS"])
JOBS = [(name, trigger(schedule), run) for name, schedule in SCHEDULES.items()]
"""

GO_JOBS = """
package main

import (
    "context"
    "encoding/json"
    "errors"
    "fmt"
    "net/http"
    "os"
    "time"

    "GO_MODULE"
)

var jobs []*job

func init() {
    var schedules map[string]string
    json.Unmarshal([]byte(os.Getenv("JOBS")), &schedules)
    for name, schedule := range schedules {
        jobs = append(jobs, &job{name: name, crontab: schedule, run: request})
    }
}

func request(shard roster.Shard, scheduled time.Time) error {
    path := fmt.Sprintf("/%s/%d/%d", shard.Name(), scheduled.Unix(), os.Getpid())
    response, err := http.Get(os.Getenv("RUNS_URL") + path)
    if err != nil {
        return err
    }
    response.Body.Close()
    if response.StatusCode != http.StatusOK {
        return errors.New(response.Status)
    }
    if shard.Name() == "endless" {
        return shard.Sleep(context.Background(), time.Hour)
    }
    return nil
}
"""


def shell(script, directory):
    subprocess.run(["bash", "-ec", script], cwd=directory, check=True, timeout=300)


def copy_example(name, directory):
    shutil.copytree(ROOT / "deploy/examples" / name, directory, dirs_exist_ok=True)


def commands_of(beginning):
    """Returns a listing's commands that build the program, as a script, and the last command."""
    *build, start = listing(GUIDE, beginning).strip().splitlines()
    return "\n".join(build), start.split()


def apscheduler(directory):
    copy_example("apscheduler", directory)
    build, (python, program) = commands_of("pip install")
    shutil.copytree(ROOT / "rpc/clients/python", directory / "library")  # pip builds in place
    build = build.replace("../../../rpc/clients/python", "./library")
    pinned = f"PIP_CONSTRAINT={pins.requirements('python-guides')} {build}"
    shell(f"{pins.MAKE_VENV} venv; . venv/bin/activate; {pinned}", directory)

    (directory / "tested").mkdir()
    shutil.copy(directory / program, directory / "tested")
    (directory / "tested/jobs.py").write_text(PYTHON_JOBS)
    return [f"venv/bin/{python}", program], [f"venv/bin/{python}", f"tested/{program}"]


def gocron(directory):
    copy_example("gocron", directory)
    build, start = commands_of("go build")
    shell(f"go mod edit -replace {GO_MODULE}={ROOT}/rpc/clients/go\n{build}", directory)

    (directory / "jobs.go").write_text(GO_JOBS.replace("GO_MODULE", GO_MODULE))
    shell("go build -o tested", directory)
    return start, ["./tested"]


SCHEDULERS = {"apscheduler": apscheduler, "gocron": gocron}
