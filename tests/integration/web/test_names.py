"""The page names shards and members as rosterctl does, and finds them by those names."""

import subprocess

import pytest

from tests.harness import groups, http_api, worker_api
from tests.harness.programs import ROSTERCTL
from tests.integration.web import page

pytestmark = pytest.mark.slow


class Names(page.Case):
    def test_a_topic_lists_no_deleted_shard_and_names_parents(self):
        self.begin()
        shards = [{"name": "east", "parents": []}, {"name": "child", "parents": ["east"]}]
        self.api("POST", "topics/t/shards", {"create": shards})
        self.api("POST", "topics/t/shards", {"create": [f"old-{n}" for n in range(30)]})
        self.api("POST", "topics/t/shards", {"create": ["west"]})
        self.api("POST", "topics/t/shards", {"delete": [f"old-{n}" for n in range(30)]})
        self.open("view=topic&topic=t")
        self.shows(".shards b", "east", "child", "west")
        self.shows(".shards td:nth-child(3)", "–", "east", "–")
        self.assertEqual(self.tab.texts(".shards .pager"), [])
        self.picture("topic-parents")

    def test_search_finds_a_member_by_its_label(self):
        self.begin()
        members = [
            groups.Member(self.cluster, "g", name, session_ms=worker_api.SESSION_MS).open()
            for name in ("twin", "twin", "other")
        ]
        self.addCleanup(lambda: [member.close() for member in members])
        groups.rebalance(members, [("jobs", p) for p in range(3)])
        self.open("view=group&group=g")
        for label in "other@127.0.0.1", f"twin@127.0.0.1#{members[0].id[-6:]}":
            self.sees(".members", "@")
            self.tab.enter("name", label)
            self.shows(".members .who", label)
            self.tab.enter("owner", label)
            self.shows(".shards td.owner", label)

    def test_search_ignores_the_case_of_any_letter(self):
        self.begin()
        for group in "Émile", "emile", "ΟΔΟΣ":
            self.api("PUT", f"groups/{http_api.quote(group)}/start", {"start_from": "earliest"})
        self.open("")
        for text, found in ("émile", "Émile"), ("οδος", "ΟΔΟΣ"):
            self.tab.enter("search", text)
            self.shows("td a.name", found)

    def test_a_command_is_readable_and_works_in_sh(self):
        self.begin(settings={"health.threshold.ms": 1200}, shards=1)
        for group, spelling in (
            ("Crön jobs", "'Crön jobs'"),
            ("Crön\x1b[2J\u202e", "\"$(printf 'Crön\\033\\1332J\\342\\200\\256')\""),
        ):
            key = http_api.quote(group)
            self.settle([worker_api.Member(self.cluster, group)], [1])
            self.api("POST", f"groups/{key}/pause", {"all": True})
            self.open(f"view=group&group={http_api.quote(key)}")
            self.sees(".command", spelling)
            [command] = [text for text in self.tab.texts(".command") if " resume " in text]
            node = f"127.0.0.1:{self.cluster.admin_ports[1]}"
            script = f'rosterctl() {{ "$0" -b {node} "$@"; }}; {command}'
            subprocess.run(["sh", "-c", script, ROSTERCTL], check=True)
            self.assertEqual(self.api("GET", f"groups/{key}/policy").json["pauses"], [])
