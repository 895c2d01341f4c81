"""The page tells who has owned a shard, and where its records end."""

import pytest

from tests.harness import worker_api
from tests.integration.web import page

pytestmark = pytest.mark.slow


class History(page.Case):
    def setUp(self):
        super().setUp()
        self.begin(shards=1)

    def own_and_leave(self, name):
        worker = worker_api.Member(self.cluster, name=name)
        self.settle([worker], [1])
        worker.leave()

    def test_a_shard_lists_its_last_owners_with_times_and_causes(self):
        for n in range(9):
            self.own_and_leave(f"w{n}")
        self.settle([worker_api.Member(self.cluster, name="<b>last")], [1])
        self.open("view=shard&group=g&shard=jobs/0")
        self.shows(".owners td:first-child", "<b>last", *(f"w{n}" for n in range(8, 1, -1)))
        self.sees(".owners tr:nth-child(1) td:nth-child(2)", "<b>last joined")
        self.shows(".owners tr:nth-child(1) td:nth-child(3)", "now")
        self.sees(".owners tr:nth-child(2) td:nth-child(3)", "w8 left")
        self.sees(".owners", "The record begins at ")
        self.check_layout("owner-history")

    def test_a_shard_without_a_change_says_where_the_record_begins(self):
        self.own_and_leave("one")
        self.cluster.create_topic("idle", 1)
        offsets = [{"topic": "idle", "partition": 0, "offset": 1}]
        self.api("POST", "groups/g/seek", {"offsets": offsets})
        self.open("view=shard&group=g&shard=idle/0")
        self.sees(".owners", "The record begins at ")

    def test_a_leader_without_the_owner_history_shows_the_moves(self):
        self.own_and_leave("one")
        self.open("view=group&group=g")
        self.intercept("return original(target.replace('owner-history', 'unknown'), options)")
        self.tab.click(".shards a[href*='view=shard']")
        self.sees(".owners th", "Moved")

    def test_the_timeline_says_where_it_ends_and_shows_all(self):
        for n in range(11):
            self.own_and_leave(f"w{n}")
        stored = len(self.api("GET", "groups/g/history?limit=256").json["rebalances"])
        self.assertGreater(stored, 20)
        self.open("view=group&group=g")
        self.sees(".timeline", "These are the last 20. Show all")
        self.assertEqual(len(self.tab.texts(".timeline li")), 20)
        self.check_layout("timeline")
        self.tab.click(".timeline .pager a")
        self.sees(".timeline", "The record begins at ")
        self.assertEqual(len(self.tab.texts(".timeline li")), stored)
        self.sees(".timeline li:last-child h3", "w0 joined")

    def check_layout(self, name):
        self.tab.screen(360, 1400)
        sections = "[...document.querySelectorAll('html, section')]"
        self.assertTrue(self.tab.value(f"{sections}.every(e => e.scrollWidth <= e.clientWidth)"))
        self.picture(f"{name}-phone")
        self.tab.screen(1280, 1200)
        self.picture(name)
        self.tab.check_accessibility()
