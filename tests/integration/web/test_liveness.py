"""The page calls nothing live, healthy or running unless it knows that."""

import pytest

from tests.harness import worker_api
from tests.integration.web import page

pytestmark = pytest.mark.slow

GREEN = "span.badge.good"


class Liveness(page.Case):
    def test_the_age_of_the_data_decides_what_is_live(self):
        self.begin(shards=2)
        self.settle([worker_api.Member(self.cluster)], [2])
        self.open("view=group&group=g")
        self.shows(GREEN, "Live", "Healthy", "Running", "Running")

        # No request fails, so only the age can tell.
        self.intercept("""
            delete options.signal
            await new Promise(go => (window.held ??= []).push(go))
            return send()""")
        self.sees("header", "Not live")
        self.assertEqual(self.tab.texts(GREEN), [])
        self.assertEqual(self.tab.texts(".page .badge"), ["Unknown"])
        self.sees("#banner", "This is the state at ")
        self.picture("old-data")
        self.tab.check_accessibility()

        self.tab.driver.execute_script("""
            const original = setTimeout
            window.pauses = []
            window.setTimeout = (then, ms) => {
                if (then.name === 'refresh') pauses.push(ms)
                return original(then, ms)
            }""")
        self.stop_intercepting()
        self.tab.value("held.forEach(go => go())")
        self.shows(GREEN, "Live", "Healthy", "Running", "Running")
        self.assertEqual(max(self.tab.value("pauses")), 3000)

    def test_without_a_leader_the_status_of_a_shard_is_unknown(self):
        self.begin(3, shards=2)
        worker = worker_api.Member(self.cluster)
        self.settle([worker], [2])
        self.node = self.cluster.wait_leader() % 3 + 1
        self.fail_shard(worker, "jobs/0", "broken")
        self.open("view=group&group=g")
        self.shows(".shards td .badge", "Failing", "Running")

        for node in set(self.cluster.ids) - {self.node}:
            self.cluster.kill(node)
        self.shows(".shards td .badge", "Unknown", "Unknown")
        self.shows(".overview .legend span", "Unknown")
        self.assertNotIn("running", self.tab.text().lower())
        self.picture("no-leader")
        self.open("view=shard&group=g&shard=jobs/0")
        self.sees("h1", "jobs/0")
        self.assertEqual(self.tab.texts(".page .badge"), ["Unknown"])
        self.open("view=group&group=none")
        self.sees("main", "Group not found")
        self.assertEqual(self.tab.texts("header .badge"), ["Not live"])

    def test_a_dead_node_leaves_no_verdict_and_no_other_view_on_the_screen(self):
        self.begin(shards=1)
        self.settle([worker_api.Member(self.cluster)], [1])
        self.open("view=group&group=g")
        self.sees(GREEN, "Healthy")
        self.cluster.kill(1)
        self.sees("#banner", "is not responding")
        self.assertEqual(self.tab.texts(GREEN), [])
        self.tab.value("location.hash = 'view=group&group=other'")
        self.shows("h1", "Not available")

    def test_a_dead_node_dates_its_data_and_offers_no_dead_node(self):
        self.begin(3, shards=1)
        self.node = self.cluster.wait_leader()
        dead, live = sorted(set(self.cluster.ids) - {self.node})
        offset = {"topic": "jobs", "partition": 0, "offset": 1}
        self.api("POST", "groups/g/seek", {"offsets": [offset]})
        self.cluster.kill(dead)
        windows = []
        for place, claim in (
            ("view=groups", "2 of 3 nodes up"),
            ("view=nodes", "2 of 3"),
            ("view=shard&group=g&shard=jobs/0", " ago"),
        ):
            self.tab.driver.switch_to.new_window("window")
            self.open(place)
            self.sees(".lead, .stats", claim)
            windows.append((self.tab.driver.current_window_handle, claim))

        self.cluster.kill(self.node)
        for window, claim in windows:
            self.tab.driver.switch_to.window(window)
            self.sees("#banner", "is not responding. This is the state at ")
            self.sees("#banner", " s ago.")
            self.assertEqual(self.tab.texts("#banner a"), [f"Open node {live}"])
            self.assertNotIn(claim, "".join(self.tab.texts(".lead, .stats")))
        self.picture("dead-node")
        self.tab.check_accessibility()
        self.cluster.restart(self.node)
        self.sees(".stats", " ago")
