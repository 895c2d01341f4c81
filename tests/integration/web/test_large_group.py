"""The page of a group with 50 members and 2,000 shards shows since when it lags, and where."""

import itertools
import random
import time

import pytest

from tests.harness import http_api, worker_api
from tests.harness.timing import IS_FULL
from tests.integration.web.browser import PICTURES, Browser

pytestmark = pytest.mark.slow

ROUNDS = 50 if IS_FULL else 6  # of about a second; the long form fills the charts for a picture
RECORDS = 20  # for each shard in each round


class LargeGroup(worker_api.Case):
    def join(self, count):
        for _ in range(count):
            name = f"indexer-{len(self.workers) + 1}"
            self.workers.append(worker_api.Member(self.cluster, "indexer", name=name))
        size = len(self.workers)
        self.settle(self.workers, [2000 // size] * size)

    def work(self, number):
        """In the second half, indexer-17 falls behind."""
        for worker in self.workers:
            is_slow = worker.about["name"] == "indexer-17"
            missed = max(number - ROUNDS // 2, 0) if is_slow else 0
            lags = {
                shard: random.randrange(8) + missed * (RECORDS - 1 - i % 7)
                for i, shard in enumerate(worker.shards)
            }
            offsets = {
                shard: {"owner_epoch": at["owner_epoch"], "offset": number * RECORDS - lags[shard]}
                for shard, at in worker.shards.items()
            }
            worker.send_heartbeat(offsets=offsets, lag=lags)

    def run_group(self):
        self.begin(
            settings={"health.threshold.ms": 12_000, "cluster.id": "production"}, shards=2000
        )
        self.workers = []
        self.join(40)
        self.wait(self.samples, 20, "the history does not begin")
        for number in range(1, ROUNDS + 1):
            if number == ROUNDS // 2:
                self.join(10)
            self.work(number)
            time.sleep(1)

    def samples(self):
        return http_api.get(self.cluster, 1, "/v1/groups/indexer/lag-history").json["samples"]

    def has_progress(self):
        self.work(next(self.later_rounds))
        return any(sample["rate"] for sample in self.samples())

    def test_charts_and_overview(self):
        tab = self.enterContext(Browser())
        self.run_group()
        self.later_rounds = itertools.count(ROUNDS + 1)
        self.wait(self.has_progress, 20, "no progress was recorded")
        page = f"http://127.0.0.1:{self.cluster.admin_ports[1]}/"
        tab.screen(1280, 900)
        tab.open(f"{page}#view=group&group=indexer")
        tab.until(lambda: tab.texts("h1"))

        # The work has ended, so only the leader can know of any progress.
        self.assertRegex(tab.attributes(".chart > svg", "aria-label")[1], r"peak of [1-9].*/s")
        self.assertRegex(tab.texts(".chart .times text")[0], r"\d\d:\d\d")
        self.assertRegex("".join(tab.attributes(".mark", "data-tip")), r"indexer-\d+ joined")

        self.assertCountEqual(tab.texts(".block a"), [f"indexer-{i}" for i in range(1, 51)])
        self.assertEqual(len(tab.texts(".cells i")), 2000)
        self.assertLess(tab.value("document.querySelector('.overview').offsetHeight"), 600)
        tab.click(".switch a:last-child")
        tab.until(lambda: tab.texts(".block:has(.lag4) a") == ["indexer-17"])
        tab.value("document.activeElement.blur()")
        tab.picture(PICTURES / "overview.png")
        tab.point_at(".cells .lag4")
        tab.until(lambda: "indexer-17" in tab.texts(".tooltip")[0])
        tab.point_at("h1")
        tab.check_accessibility()

        tab.click(".switch a:first-child")
        shard, at = next(iter(self.workers[3].shards.items()))
        hang = {"owner_epoch": at["owner_epoch"], "silent_ms": 1000}
        self.workers[3].send_heartbeat(stalled={shard: hang})
        tab.click(".cells .is-stalled")
        tab.until(lambda: tab.texts("h1") == [shard])

        tab.screen(360, 1000)
        for place, table in ("view=group&group=indexer", ".shards"), ("view=groups", ".groups"):
            tab.open(f"{page}#{place}")
            tab.until(lambda: tab.texts(f"{table} th"))
            self.assertIn("Lag", tab.value(f"document.querySelector('{table} thead').innerText"))
        self.assertEqual(tab.errors(), [])
