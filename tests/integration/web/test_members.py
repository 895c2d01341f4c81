"""A member's page follows its name, and removes only the member that it has shown."""

import pytest

from tests.harness import worker_api
from tests.integration.web import page

pytestmark = pytest.mark.slow


class Members(page.Case):
    def setUp(self):
        super().setUp()
        self.begin(shards=2)

    def join(self, **about):
        worker = worker_api.Member(self.cluster, **about)
        worker.send_heartbeat()
        return worker

    def test_each_link_to_a_worker_outlasts_its_restart(self):
        worker = self.join(name="one")
        for link in ".members a.member", ".shards .owner a", ".overview .label a":
            self.settle([worker], [2])
            self.open("view=group&group=g")
            self.tab.click(link)
            self.sees(".properties", worker.id)
            worker.leave()
            worker = self.join(name="one")
            self.sees(".properties", worker.id)

    def test_workers_of_one_process_have_a_page_each(self):
        workers = [self.join(process="vm:1"), self.join(process="vm:1")]
        self.settle(workers, [1, 1])
        for row, worker in enumerate(workers, 1):
            self.open("view=group&group=g")
            self.tab.click(f".members tr:nth-child({row}) a.member")
            self.sees(".properties", worker.id)
