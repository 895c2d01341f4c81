"""The service's jobs. Each gets its shard and its scheduled time."""

from datetime import datetime

import roster
from apscheduler.triggers.cron import CronTrigger


def report(shard: roster.Shard, scheduled: datetime) -> None:
    print("the report of", scheduled.date(), flush=True)


def refresh(shard: roster.Shard, scheduled: datetime) -> None:
    print("refreshing at", scheduled.time(), flush=True)


JOBS = [
    ("report", CronTrigger(hour=3, timezone="UTC"), report),
    ("refresh", CronTrigger(second="*/10", timezone="UTC"), refresh),
]
