"""The web UI shows requirements, labels and standbys, and a label stays text."""

import pytest

from tests.harness import placement
from tests.integration.web import page

pytestmark = pytest.mark.slow

MARKUP = "<b>gpu</b>"


class Placement(page.Case):
    def test_each_view_shows_its_part(self):
        self.begin()
        self.api("PATCH", "groups/g/settings", {"standbys": 1, "standby_refresh_ms": 0})
        self.api("PUT", "topics/t/shards/a", {"requires": [MARKUP]})
        self.api("PUT", "topics/t/shards/b", {"requires": ["ssd"]})
        owner, standby = (
            placement.Standby(self.cluster, name=name, topics=["t"], labels=[MARKUP])
            for name in ("one", "two")
        )
        self.settle([owner], [1])

        def is_ready():
            owner.send_heartbeat()
            standby.send_heartbeat()
            members = self.api("GET", "groups/g").json["members"]
            return any(member.get("ready_standby_count") for member in members)

        self.wait(is_ready, 10, "no standby is ready")

        self.open("view=topic&topic=t")
        self.sees(".shards td", MARKUP)
        self.open("view=group&group=g")
        self.sees(".lead", "1 standby per shard · Standbys never refresh")
        self.sees(".shards td", "No available member has ssd")
        self.sees(".shards td", "two")
        self.picture("placement")
        self.tab.check_accessibility()
        self.open("view=shard&group=g&shard=t/a")
        self.sees(".properties", MARKUP)
        self.sees(".properties a.member", "two")
        self.open("view=member&group=g&member=two")
        self.sees(".properties", MARKUP)
        self.sees(".properties", "1 shard, 1 ready")
