"""Runs each job of APScheduler on one of a service's replicas (docs/guides/records.md).

Keep APScheduler's default job store, which is in memory. Its pool has ten threads, so enlarge it
if that many jobs can run at once.
"""

import logging
import os
import threading
import time
from collections.abc import Callable
from datetime import datetime, timezone

import roster
from apscheduler.schedulers.background import BackgroundScheduler
from apscheduler.triggers.base import BaseTrigger
from jobs import JOBS

CATCH_UP_INTERVAL_S = 5
LONGEST_RUN_S = 24 * 3600
STARTED_AT = int(time.time())


class Job:
    def __init__(
        self,
        worker: roster.Holder,
        name: str,
        trigger: BaseTrigger,
        run: Callable[[roster.Shard, datetime], None],
    ) -> None:
        self.worker = worker
        self.name = name
        self.trigger = trigger
        self.run = run
        self.running = threading.Lock()  # A hold excludes other processes, but not other threads.

    def tick(self) -> None:
        if not self.running.acquire(blocking=False):
            return
        try:
            with self.worker.hold(f"jobs/{self.name}") as shard:
                self.run_if_due(shard)
        except roster.NotOwnerError:
            pass  # The owner runs it, now or when it catches up.
        except roster.ShardLostError as error:
            logging.warning("the offset of the job %s is not confirmed: %s", self.name, error)
        finally:
            self.running.release()

    def run_if_due(self, shard: roster.Shard) -> None:
        if shard.offset == 0:
            shard.save(STARTED_AT)  # A new job owes no run for the past.
        scheduled = self.latest_time_after(shard.offset)
        if scheduled is None:
            return

        try:
            self.run(shard, scheduled)
        except roster.ShardLostError:
            return  # The job has stopped early, so this time is still due.
        except Exception:
            logging.exception("the job %s failed for %s", self.name, scheduled)
        shard.save(int(scheduled.timestamp()))
        shard.flush()

    def latest_time_after(self, offset: int) -> datetime | None:
        """Returns the latest scheduled time that has passed and is after the offset, or None."""
        now = datetime.now(timezone.utc)
        after_offset = datetime.fromtimestamp(offset + 1, timezone.utc)
        latest = None
        candidate = self.trigger.get_next_fire_time(None, after_offset)
        while candidate is not None and candidate <= now:
            latest = candidate
            candidate = self.trigger.get_next_fire_time(latest, now)
        return latest


client = roster.Client(os.environ.get("ROSTER", "127.0.0.1:9095").split(","))
client.create_shards("jobs", [name for name, _, _ in JOBS])
# By default, a shutdown would kill a run after a minute.
worker = roster.Worker(client, "scheduler", ["jobs"], release_timeout=LONGEST_RUN_S)

# During a run, a second instance returns at once. APScheduler would log each one that it skips.
scheduler = BackgroundScheduler(job_defaults={"max_instances": 2})
for name, trigger, run in JOBS:
    job = Job(worker, name, trigger, run)
    scheduler.add_job(job.tick, trigger)
    scheduler.add_job(job.tick, "interval", seconds=CATCH_UP_INTERVAL_S)

scheduler.start()
try:
    worker.run()  # After SIGTERM, it returns when the runs in progress have ended.
finally:
    scheduler.shutdown()
