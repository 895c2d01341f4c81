"""In a group of 50 members and 2,000 shards, the page leads to the few that a finding names."""

import pytest

from tests.harness import worker_api
from tests.integration.web.browser import PICTURES, Browser

pytestmark = pytest.mark.slow

NAMES = [f"indexer-{n}" for n in range(1, 51)]
LAGGING, HUNG = "indexer-37", "indexer-44"
PHONE_HEIGHT = 740
# The options that are drawn on more than one line. It looks only at the text and its layout.
BROKEN_OPTIONS = """[...document.querySelectorAll('.finding, .finding *')]
    .flatMap(element => [...element.childNodes].filter(node => node instanceof Text))
    .flatMap(node => [...node.data.matchAll(/--[a-z-]+/g)].filter(match => {
        const range = new Range()
        range.setStart(node, match.index)
        range.setEnd(node, match.index + match[0].length)
        return range.getClientRects().length > 1
    }).map(match => match[0]))"""


class WorstFirst(worker_api.Case):
    def open(self, place):
        self.tab.open(f"http://127.0.0.1:{self.cluster.admin_ports[1]}/#{place}")

    def shows(self, selector, texts):
        self.tab.until(lambda: self.tab.texts(selector) == texts)

    def top_of(self, selector):
        return self.tab.value(f"document.querySelector({selector!r}).getBoundingClientRect().top")

    def cause_faults(self):
        """All 40 shards of one member lag, and one shard of another hangs."""
        self.begin(settings={"health.threshold.ms": 1200, "cluster.id": "production"}, shards=2000)
        workers = {name: worker_api.Member(self.cluster, "indexer", name=name) for name in NAMES}
        self.settle(list(workers.values()), [40] * 50)
        lagging, hung = workers[LAGGING], workers[HUNG]
        self.lagging_shards = sorted(lagging.shards, key=lambda shard: int(shard.split("/")[1]))
        lagging.send_heartbeat(time_lag_ms=dict.fromkeys(lagging.shards, 3_600_000))
        self.hung_shard, at = list(hung.shards.items())[-1]
        hang = {"owner_epoch": at["owner_epoch"], "silent_ms": 90_000}
        hung.send_heartbeat(stalled={self.hung_shard: hang})

    def check_overview(self):
        self.shows(".block.has-error a", [HUNG])
        self.shows(".block.has-warning a", [LAGGING])
        healthy = [name for name in NAMES if name not in (HUNG, LAGGING)]
        self.assertEqual(self.tab.texts(".block a"), [HUNG, LAGGING, *healthy])
        self.shows(".cells .is-warning", [""] * 40)
        self.shows(".overview .legend span", ["Lagging", "Stalled", "Running"])

    def check_members(self):
        self.shows(".members .badge", ["Stalled", "Lagging"])
        self.assertEqual(self.tab.texts(".members .who")[:2], [HUNG, LAGGING])
        self.assertIn("Page 1 of 7", self.tab.texts(".members .pager")[0])

    def check_shards(self):
        marked = ".shards tr[class^=has-] a.name"
        self.shows(marked, [self.hung_shard, *self.lagging_shards[:24]])
        self.assertIn("Page 1 of 80", self.tab.texts(".shards .pager")[0])
        self.tab.click(".shards [rel=next]")
        self.shows(marked, self.lagging_shards[24:])
        self.assertEqual(self.tab.texts(".shards td .busy"), ["Lagging"] * 16)
        self.tab.click(".shards [rel=prev]")
        self.shows(".shards td .bad", ["Stalled"])

    def check_advice(self):
        self.assertIn(f"rosterctl group drain indexer {LAGGING}", self.tab.texts(".command"))
        self.assertIn("Remove the owner", self.tab.text())
        self.assertNotIn("--remove-owner", self.tab.text())
        self.tab.click(".finding summary")
        self.assertIn("--remove-owner", self.tab.text())
        for width in range(320, 420, 5):
            self.tab.screen(width, PHONE_HEIGHT)
            self.assertEqual(self.tab.value(BROKEN_OPTIONS), [], width)
        self.tab.picture(PICTURES / "advice-phone.png")
        self.tab.click(".finding summary")

    def check_phone(self):
        self.tab.screen(360, PHONE_HEIGHT)
        self.tab.value("scrollTo(0, 0)")
        self.assertLess(self.top_of(".members"), 2 * PHONE_HEIGHT)
        self.assertLess(self.top_of(".shortcuts"), PHONE_HEIGHT / 2)
        for name in "Members", "Shards":
            self.tab.click(f".shortcuts [name={name}]")
            self.assertAlmostEqual(self.top_of(f".{name.lower()}"), 0, delta=1)
        self.tab.screen(360, 2000)
        self.tab.picture(PICTURES / "worst-first-phone.png")

    def test_a_large_group(self):
        self.tab = self.enterContext(Browser())
        self.cause_faults()
        self.tab.screen(1280, 1700)
        self.open("view=group&group=indexer")
        self.check_overview()
        self.check_members()
        self.check_shards()
        self.tab.until(lambda: len(self.tab.texts(".command")) == 2)
        self.tab.picture(PICTURES / "worst-first.png")
        self.check_advice()
        self.check_phone()
        self.tab.check_accessibility()
        self.assertEqual(self.tab.errors(), [])
