"""Runs the `sh` listings of guides/recipes.md as printed, with PostgreSQL, Redis and Celery from
Debian and SeaweedFS from conda-forge. Takes a minute or two, and needs micromamba.
"""

import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import unittest

import pytest

from tests.harness.machine import free_ports
from tests.harness.programs import ROOT, ROSTERD, need
from tests.harness.timing import wait_until
from tests.integration.deploy import commands

pytestmark = pytest.mark.slow


# {heading: its listings}
LISTINGS = {
    part.partition("\n")[0]: re.findall(r"```\w+\n(.*?)```", part, re.S)
    for part in re.split(r"\n##+ ", (ROOT / "docs/guides/recipes.md").read_text())
}
KEY = "job/single.job/leader"
RIVALS = 8
# An application with a daily task. Its clock is $LATER_DAYS ahead. It notes what beat decides.
# A library's output comes between any two writes, as that of a thread may.
CELERY_APP = """
import os, sys, celery, celery.schedules, celery.signals
from datetime import timedelta

def write_beside_a_library(text, write=sys.__stdout__.write):
    write(text)
    os.write(1, b"200 OK\\n")

sys.__stdout__.write = write_beside_a_library

class App(celery.Celery):
    def now(self):
        return super().now() + timedelta(days=int(os.environ["LATER_DAYS"]))

def note(line):
    with open("../notes", "a") as notes:
        print(line, file=notes)

class Daily(celery.schedules.schedule):
    def is_due(self, last_run_at):
        state = super().is_due(last_run_at)
        if not state.is_due:
            note("idle")
        return state

app = App(broker="memory://")
app.conf.beat_schedule = {"report": {"task": "report", "schedule": Daily(86400, nowfun=app.now)}}
celery.signals.after_task_publish.connect(lambda **_: note("sent"), weak=False)
"""


def setUpModule():
    need("postgresql", "redis-server", "curl", "celery")


class Recipes(unittest.TestCase):
    def setUp(self):
        self.place = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        path = f"{os.path.dirname(ROSTERD)}:/usr/bin:{os.environ['PATH']}"  # for Debian's celery
        self.env = {**os.environ, "PATH": path, "no_proxy": "*"}
        node = self.start("rosterd --throwaway", stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        ports = json.loads(node.stdout.readline())
        self.env.update(ROSTER_WORKERS=ports["workers"], ROSTER_BOOTSTRAP=ports["admin"])

    def start(self, line, ends_by=signal.SIGTERM, **more):
        log = self.enterContext(open(self.place / "log", "ab"))
        process = self.enterContext(
            subprocess.Popen(
                f"exec {line}",
                shell=True,
                cwd=self.place,
                env=self.env,
                **{"stdout": log, "stderr": log, **more},
            )
        )
        self.addCleanup(process.send_signal, ends_by)
        return process

    def sh(self, line):
        return subprocess.run(
            line,
            shell=True,
            cwd=self.place,
            env=self.env,
            text=True,
            capture_output=True,
            check=False,
            timeout=120,
        )

    def out(self, line):
        done = self.sh(line)
        self.assertEqual(done.returncode, 0, done)
        return done.stdout.strip()

    def wait_succeeds(self, line):
        """Repeats a shell command until it succeeds, and returns its output."""
        done = wait_until(
            lambda: self.sh(line),
            90,
            lambda: self.out("tail -n 20 log"),
            accept=lambda done: done.returncode == 0,
            interval_s=0.1,
            factor=1,
        )
        return done.stdout.strip()

    def script(self, name, text):
        (self.place / name).write_text(f"#!/bin/sh\n{text}\n")
        (self.place / name).chmod(0o755)

    def take_over(self, line, command, first="true"):
        """Starts two workers, and kills the one that works. Returns both owner epochs."""
        self.script(command, f"{first} && echo $ROSTER_OWNER_EPOCH >>terms && exec sleep 600")
        owner = self.start(line)
        self.wait_succeeds("test -s terms")
        self.start(line)
        self.wait_succeeds("test $(grep -c 'INFO joined' log) = 2")
        old = int(self.out("cat terms"))
        owner.kill()
        new = int(self.wait_succeeds("sed -n 2p terms | grep ."))
        self.assertGreater(new, old)
        return old, new

    def test_election(self):
        work, request = LISTINGS["Election with a term"]
        _, term = self.take_over(work, "scheduler")
        [owner] = json.loads(self.out(request))["owners"].values()
        self.assertEqual(
            (owner["owner_epoch"], owner["address"]), (term, f"{socket.gethostname()}:8080")
        )

    def test_cron(self):
        self.script("report", "echo $ROSTER_SCHEDULED_TIMESTAMP_SECONDS >>runs")
        for _ in range(3):
            self.start(LISTINGS["Cron"][0])
        self.wait_succeeds("rosterctl cron list | grep '^report .* ago  *status=0'")
        self.assertEqual(int(self.out("cat runs")) % 60, 0)
        self.out("rosterctl group seek report --to earliest --execute")
        self.wait_succeeds("rosterctl group export report -o json | grep 'Z new'")

    def run_beat(self, machine, later_days):
        """Runs Celery beat in the folder [machine] until it is idle. Returns how often it sent."""
        scheduler, work = LISTINGS["Keep a small state in the cursor"]
        folder = self.place / machine
        folder.mkdir(exist_ok=True)
        (folder / "tasks.py").write_text(CELERY_APP + scheduler)
        notes = self.place / "notes"
        notes.write_text("")
        worker = self.start(f"env -C {machine} LATER_DAYS={later_days} {work}")
        self.wait_succeeds("grep idle notes")
        worker.terminate()
        self.assertEqual(worker.wait(), 0)
        return notes.read_text().count("sent")

    def test_celery_beat_sends_a_task_once_wherever_it_runs(self):
        self.assertEqual(self.run_beat("one", later_days=0), 0)
        self.assertEqual(self.run_beat("two", later_days=1), 1, "it must catch up after a move")
        self.assertEqual(self.run_beat("one", later_days=1), 0, "it must not repeat on its return")

    def check_fence(self, listing, read):
        """The command [read] prints the last value. Returns the highest epoch that has written."""
        self.script("write", listing)
        old, new = self.take_over(
            "rosterctl work --single job -- ./job",
            "job",
            './write first && ./write "it\'s $ROSTER_OWNER_EPOCH"',
        )
        self.env.update(zip(("ROSTER_GROUP", "ROSTER_TOPIC", "ROSTER_SHARD"), KEY.split("/")))
        self.check_rejected(f"ROSTER_OWNER_EPOCH={old} ./write late")
        self.assertEqual(self.out(read), f"it's {new}")
        for _ in range(10):
            self.out(
                f"for e in $(shuf -i {new + 1}-{new + RIVALS}); "
                "do ROSTER_OWNER_EPOCH=$e ./write $e & done; wait"
            )
            new += RIVALS
            self.assertEqual(self.out(read), str(new), "of writers at once, the latest must win")
        return new

    def check_rejected(self, line):
        done = self.sh(line)
        self.assertNotEqual(done.returncode, 0, done)
        self.assertIn("fenced", done.stderr)

    def test_postgresql(self):
        programs = max(pathlib.Path("/usr/lib/postgresql").glob("*/bin"))
        user = {"user": "postgres"} if os.geteuid() == 0 else {}
        if user:
            shutil.chown(self.place, **user)
        self.env.update(PGHOST=str(self.place), PGUSER="postgres", PGDATA="data")
        self.assertEqual(self.start(f"{programs}/initdb -N -U postgres", **user).wait(), 0)
        self.start(f"{programs}/postgres -h '' -k $PGHOST", **user)
        self.wait_succeeds("pg_isready")
        self.env["SCHEMA"], write = LISTINGS["PostgreSQL"]
        self.out('psql -c "$SCHEMA"')
        self.check_fence(write, "psql -Atc 'SELECT value FROM results ORDER BY id DESC LIMIT 1'")

    def test_redis(self):
        [port] = free_ports(1)
        self.env["REDIS_URL"] = f"redis://127.0.0.1:{port}"
        self.start(f"redis-server --bind 127.0.0.1 --port {port}")
        self.wait_succeeds("redis-cli -u $REDIS_URL ping")
        self.check_fence(LISTINGS["Redis"][0], f"redis-cli -u $REDIS_URL HGET {KEY} value")

    def test_s3(self):
        names = [
            f"-{part}.port{kind}"
            for part in ("s3", "master", "volume", "filer")
            for kind in ("", ".grpc")
        ]
        ports = free_ports(len(names))
        self.env.update(
            AWS_ACCESS_KEY_ID="tester",
            AWS_SECRET_ACCESS_KEY="only-for-this-test",
            AWS_REGION="us-east-1",
            BUCKET_URL=f"http://127.0.0.1:{ports[0]}/results",
        )
        self.start(
            f"{commands.conda('seaweedfs=4.18')}/bin/weed server -s3 -dir=. -ip=127.0.0.1 "
            "-s3.port.iceberg=0 -master.volumeSizeLimitMB=8 -volume.max=100 "
            + " ".join(map("{}={}".format, names, ports)),
            signal.SIGKILL,
        )
        curl = (
            "curl -sSf --aws-sigv4 aws:amz:$AWS_REGION:s3 "
            "-u $AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY $BUCKET_URL"
        )
        self.wait_succeeds(f"{curl} -X PUT")
        self.assertIn("403", self.sh("curl -sSf $BUCKET_URL").stderr, "signatures must count")
        script = (ROOT / "deploy/examples/fenced-write-s3").read_text()
        epoch = self.check_fence(script, f"{curl}/{KEY} | tail -n 1")
        # The next owner writes the same value between our read and our write.
        self.script(
            "curl",
            'PATH=${PATH#*:}; case "$*" in *PUT*) '
            f'ROSTER_OWNER_EPOCH={epoch + 1} ./write {epoch};; esac; exec curl "$@"',
        )
        self.check_rejected(f"PATH=.:$PATH ROSTER_OWNER_EPOCH={epoch} ./write late")
