"""Clicks through the web page in a headless Chromium, while work fails and nodes are killed. Then
it makes 50,000 groups and 100,000 shards, and prints how long each view takes."""

import contextlib
import pathlib
import subprocess
import sys
import time

import pytest
import roster

from tests.benchmarks import large_state
from tests.harness import consumers, groups, http_api, timing
from tests.harness.cluster import Cluster
from tests.harness.programs import ROOT, ROSTERCTL, ROSTERD
from tests.harness.timing import IS_FULL
from tests.integration.web.browser import PICTURES, Browser

pytestmark = pytest.mark.slow

LIBRARY = ROOT / "rpc/clients/python"


LONG_MS = 1_800_000
SETTINGS = {
    "raft.election.timeout.ms": timing.ELECTION_MS,
    "cluster.id": "production",
    "health.threshold.ms": 6000,
    "group.consumer.session.timeout.ms": LONG_MS,
    "group.consumer.max.session.timeout.ms": LONG_MS,
}
BOTS = "alice bob carol dave erin frank grace heidi ivan".split()
HOSTILE = "<img src=x onerror=alert(1)>/?#&%41\"'" + "w" * 90
NAMES = "td a.name"
OWNERS = ".shards td.owner"
WORKER = """
import sys, roster
def work(shard):
    while shard.is_mine():
        shard.save(shard.offset + ord(shard.name[0]))
        shard.sleep(0.2)
client = roster.Client(sys.argv[2:])
roster.Worker(client, "crew", ["bots"], work, name=sys.argv[1], session_timeout=60).run()
"""
TENANT_WORKER = """
import sys, time, roster
def work(shard):
    while shard.is_mine():
        if shard.name == "tenant-201":
            raise ConnectionError("the database rejected the login")
        shard.save(shard.offset + 1, f"page={shard.offset}")
        if shard.name == "tenant-117":
            time.sleep(3600)
        shard.report_lag(3)
        shard.sleep(3)
client = roster.Client(sys.argv[2:])
roster.Worker(client, "sync", ["tenants"], work, name=sys.argv[1], session_timeout=60).run()
"""


class Visit:
    def __init__(self, stack, group_count):
        self.stack, self.group_count = stack, group_count
        self.tab = stack.enter_context(Browser())
        self.cluster = stack.enter_context(
            Cluster(3, ROSTERD, 27100, settings=SETTINGS, admin_base=27110, workers_base=27120)
        )
        self.nodes = [self.cluster.workers(i) for i in self.cluster.ids]
        self.node = min(set(self.cluster.ids) - {self.cluster.wait_agreed()})

    def open(self, place=""):
        self.tab.open(f"http://127.0.0.1:{self.cluster.admin_ports[self.node]}/#{place}")

    def wait_for_text(self, selector, text):
        self.tab.until(lambda: any(text in found for found in self.tab.texts(selector)))

    def sees_only(self, selector, *texts):
        self.tab.until(lambda: set(self.tab.texts(selector)) == set(texts))

    def check_layout(self, name=None, height=0):
        """The view must fit on a small phone, and be accessible."""
        self.tab.screen(360, 1000, "dark")
        assert self.tab.value(
            "innerWidth == 360 && [...document.querySelectorAll('html, section')]"
            ".every(e => e.scrollWidth <= e.clientWidth)"
        ), "it is too wide"
        if name:
            self.tab.picture(PICTURES / f"{name}-phone.png")
        self.tab.screen(1280, height or 800)
        if name:
            self.tab.picture(PICTURES / f"{name}.png")
        self.tab.check_accessibility()

    def spawn(self, *command):
        process = subprocess.Popen(command, cwd=LIBRARY, stderr=subprocess.DEVNULL)
        self.stack.callback(process.kill)
        return process

    def worker(self, name, program=WORKER):
        code = f"exec(compile({program!r}, 'worker.py', 'exec'))"  # a stall names its file
        return self.spawn(sys.executable, "-c", code, name, *self.nodes)

    def job(self, name, *options):
        return self.spawn(
            ROSTERCTL,
            "work",
            "-b",
            ",".join(self.nodes),
            "--single",
            name,
            *options,
        )

    def crew(self, part):
        return http_api.get(self.cluster, self.node, f"/v1/groups/crew/{part}").json

    def classic(self, group, topic, names, partitions):
        members = [
            groups.Member(self.cluster, group, name, [topic], session_ms=LONG_MS).open()
            for name in names
        ]
        groups.rebalance(members, [(topic, p) for p in range(partitions)])
        self.stack.callback(lambda: [member.close() for member in members])
        return members

    def groups_are_listed_and_filtered(self):
        self.open()
        self.wait_for_text("main", "No groups yet")
        self.cluster.create_topic("jobs", 6)
        roster.Client(self.nodes).create_shards("bots", BOTS)
        self.worker("worker-1")
        self.classic("crawlers", "jobs", "abc", 6)[0].commit(
            {("jobs", 0): 2**63 - 1, ("jobs", 3): 1}
        )
        with groups.Coordinator(self.cluster) as coordinator:
            coordinator.request(lambda client: client.commit("reports", {("jobs", 0): 5}))
        self.sees_only(NAMES, "crew", "crawlers", "reports")
        self.check_layout()
        self.tab.enter("search", "W")
        self.sees_only(NAMES, "crew", "crawlers")
        self.tab.choose("type", "classic")
        self.sees_only(NAMES, "crawlers")
        self.tab.click(NAMES)
        self.wait_for_text(".shards", "9,223,372,036,854,775,807")
        assert self.tab.texts(OWNERS) == [f"{name}@127.0.0.1" for name in "abcabc"]
        assert all(name.endswith("@127.0.0.1") for name in self.tab.texts(".who"))
        self.tab.value("history.back()")
        self.sees_only(NAMES, "crawlers")
        self.tab.choose("type", "consumer")
        self.sees_only(NAMES, "crew")

    def shards_move_when_a_worker_is_killed(self):
        self.tab.click(NAMES)
        self.sees_only(OWNERS, "worker-1")
        victim = self.worker("worker-2")
        self.sees_only(OWNERS, "worker-1", "worker-2")
        self.worker("worker-3")
        self.tab.until(lambda: self.tab.texts(OWNERS).count("worker-3") == 3)
        self.sees_only(".moved")
        lost = [
            bot
            for bot, owner in zip(self.tab.texts(".shards b"), self.tab.texts(OWNERS))
            if owner == "worker-2"
        ]
        victim.kill()
        self.sees_only(OWNERS, "worker-1", "worker-3")
        self.sees_only(".moved b", *lost)
        self.sees_only("li.done:first-child h3", "worker-2 crashed")
        self.sees_only("li:first-child code", *(f"bots/{bot}" for bot in lost))
        self.check_layout("group", 1060)
        self.open(f"view=shard&group=crew&shard=bots/{lost[0]}")
        self.wait_for_text(".owners tbody tr:nth-child(2)", "worker-2 crashed")
        self.check_layout("owners")
        self.tab.click(".crumbs a:last-child")
        self.tab.enter("search", "RAC")
        self.sees_only(".shards b", "grace")
        self.wait_for_text(OWNERS, "worker-")

    def a_seek_resumes_only_its_own_pause_and_can_be_undone(self):
        def offset():
            return self.crew("shards?shard=grace")["shards"][0]["committed"]

        self.tab.click(NAMES)
        self.wait_for_text("h1", "bots/grace")
        self.tab.confirm("Seek", committed="5000000")
        self.wait_for_text("dialog", "The previous offset was")
        self.tab.until(lambda: offset() > 5_000_000)
        self.tab.click("dialog [name=Close]")
        self.tab.click("main [name=Pause]")
        self.tab.click("dialog [name=Cancel]")
        self.assert_pauses()
        self.tab.confirm("Pause", reason="bad record")
        self.wait_for_text(".lead", "nobody")
        self.sees_only("dialog")
        before = offset()
        self.tab.confirm("Seek", committed="9" * 19)
        self.wait_for_text("dialog .error", "")
        self.check_layout()
        self.tab.enter("committed", str(2**60 + 1))
        self.tab.click("dialog .primary")
        self.wait_for_text("dialog", f"The previous offset was {before:,}.")
        assert offset() == 2**60 + 1
        self.check_layout("seek", 600)
        self.tab.click("dialog[open] .primary")
        self.wait_for_text("dialog", f"was set to {before:,}")
        self.tab.click("dialog[open] [name=Close]")
        assert offset() == before
        self.assert_pauses("bad record")
        self.tab.confirm("Resume")
        self.tab.until(lambda: offset() > before)

    def a_cursor_is_set_shown_and_discarded_only_on_request(self):
        def row():
            return self.crew("shards?shard=grace")["shards"][0]

        cursor = "4" * 56
        self.tab.confirm("Pause")
        self.wait_for_text(".lead", "nobody")
        self.sees_only("dialog")
        self.tab.confirm("Seek", cursor=cursor)
        self.wait_for_text("dialog", "was set to 4444")
        self.tab.click("dialog[open] [name=Close]")
        self.wait_for_text("main pre", cursor)
        self.check_layout()

        self.tab.confirm("Seek")
        self.wait_for_text("dialog .error", "exactly one")
        self.tab.enter("start", "2020-06-01T02:00+02:00")
        self.tab.click("dialog[open] .primary")
        self.wait_for_text("dialog h2", "2020")
        assert row()["start_timestamp_ms"] == 1_590_969_600_000
        self.tab.click("dialog[open] .primary")
        self.wait_for_text("dialog", "was set to 4444")
        self.tab.click("dialog[open] [name=Close]")
        assert row()["cursor"] == cursor

        self.tab.confirm("Seek", committed="7")
        self.wait_for_text("dialog .error", "is a cursor")
        self.tab.click("input[name=discard]")
        self.tab.click("dialog[open] .primary")
        self.wait_for_text("dialog", "was set to 7")
        self.tab.click("dialog[open] [name=Close]")
        assert "cursor" not in row()
        self.tab.confirm("Resume")
        self.tab.until(lambda: row()["committed"] > 7)

    def assert_pauses(self, *reasons):
        assert tuple(pause["reason"] for pause in self.crew("policy")["pauses"]) == reasons

    def a_member_is_drained_and_a_group_is_paused(self):
        self.open("view=group&group=crew")
        self.tab.enter("owner", "worker-3")
        self.sees_only(OWNERS, "worker-3")
        self.tab.enter("name", "r-3")
        self.sees_only(".members .who", "worker-3")
        self.sees_only(".members td:nth-child(n+4)", "0")  # failures and restarts
        self.tab.click(".members a.member")
        self.wait_for_text("h1", "worker-3")
        self.wait_for_text(".stats", "peak")
        self.check_layout("member", 700)
        self.tab.confirm("Drain")
        self.wait_for_text(".shards", "No shards")
        self.tab.confirm("Undrain")
        self.wait_for_text(".shards td", "Running")
        self.open("view=group&group=crew")
        self.tab.confirm("Pause")
        self.sees_only(".shards td .badge", "Paused")
        self.wait_for_text(".command", "rosterctl group resume crew")
        self.check_layout("paused")
        self.tab.confirm("Resume")
        self.sees_only(".shards td .badge", "Running")

    def the_first_screen_names_five_faults(self):
        tab = self.tab
        roster.Client(self.nodes).create_shards("tenants", (f"tenant-{n}" for n in range(240)))
        faulty = [
            self.worker("sync-1", TENANT_WORKER),
            self.job("indexer", "--", "sh", "-c", "exit 3"),
            self.job("backup", "--cron", "*/2 * * * * *", "--", "false"),
        ]
        last = self.worker("mailer-1", WORKER.replace('"crew", ["bots"]', '"mailer", ["jobs"]'))
        self.open("view=group&group=mailer")
        self.wait_for_text("h1", "mailer")
        self.wait_for_text(".shards td", "just now")
        last.terminate()
        self.open()
        tab.until(
            lambda: all(
                name in "".join(tab.texts(".finding"))
                for name in (
                    "tenants/tenant-117",
                    "tenants/tenant-201",
                    "indexer",
                    "backup",
                    "mailer",
                )
            )
        )
        tab.until(lambda: tab.texts(".groups .badge")[:4] == ["Unhealthy"] * 4)
        self.check_layout("groups", 800)
        assert tab.value("document.querySelector('.findings').getBoundingClientRect().bottom") < 800
        tab.click(".finding a[href$=tenant-201]")
        self.wait_for_text("pre", "the database rejected the login")
        self.check_layout("shard", 800)
        tab.click(".crumbs a:last-child")
        tab.until(lambda: tab.texts(".shards b")[:2] == ["tenant-201", "tenant-117"])
        tab.until(lambda: len(tab.texts(".chart")) == 2)
        self.wait_for_text(".stats", "Time lag")
        self.wait_for_text(".shards td", " behind")
        self.check_layout("findings", 1060)
        tab.click(".filters [data-key=stalled]")
        self.sees_only(".shards b", "tenant-117")
        tab.click(NAMES)
        self.wait_for_text("pre", "page=")
        self.wait_for_text("pre.error", " in work")
        self.open("view=group&group=backup")
        self.wait_for_text("th", "Next run")
        self.wait_for_text(".shards time", "in ")
        self.check_layout()
        tab.click("header a[href$=cron]")
        self.sees_only("td kbd", "*/2 * * * * *")
        self.wait_for_text("td .error", "status=1")
        self.check_layout("cron", 400)
        for process in faulty:
            process.kill()
        self.sees_only("td .badge", "Unowned")
        self.sees_only("td:last-child", "–")
        tab.click(NAMES)
        self.wait_for_text(".stats", "*/2 * * * * *")
        self.check_layout("job")

    def disabled_findings_are_shown(self):
        settings = {"disabled_findings": ["paused"], "health_threshold_ms": LONG_MS}
        http_api.send(
            self.cluster.admin_ports[self.node], "PATCH", "/v1/groups/crawlers/settings", settings
        )
        self.open()
        self.wait_for_text("td", "1 finding disabled")
        self.open("view=group&group=crawlers")
        self.wait_for_text(".lead", "Health threshold 30 min · Disabled findings: paused")

    def topics_lead_to_their_groups(self):
        self.tab.click("header a[href$=topics]")
        self.wait_for_text("h1", "Topics")
        self.check_layout()
        self.tab.enter("search", "ot")
        self.sees_only(NAMES, "bots")
        self.tab.click(NAMES)
        self.sees_only(".shards b", *BOTS)
        self.check_layout("topic", 700)
        self.tab.click(NAMES)
        self.wait_for_text("h1", "crew")

    def a_follower_goes_on_when_the_leader_is_killed(self):
        # A new leader cannot judge a group with a lag before its threshold has passed.
        ends = {"shards": [{"partition": 3, "end": 500}]}
        http_api.post(self.cluster, self.node, "/v1/topics/jobs/shards/end", ends)
        leader = self.cluster.wait_leader()
        self.node = min(set(self.cluster.ids) - {leader})
        self.open("view=group&group=crew")
        self.cluster.kill(leader)
        self.worker("worker-4")
        self.wait_for_text("h3", "worker-4 joined")
        self.wait_for_text("h3", "worker-2 crashed")
        self.wait_for_text("header", "cluster finding")
        self.open()
        self.wait_for_text("[data-key='Cluster findings']", f"Node {leader}: ")
        self.wait_for_text(".groups tr", "crawlersUnknown")
        self.check_layout("failover")
        self.tab.choose("health", "unknown")
        self.sees_only("td .badge", "Unknown")
        self.tab.click("header a[href$=nodes]")
        self.sees_only("td .badge", "Leader", "Follower", "Unreachable")
        self.wait_for_text("td", self.nodes[0])
        self.check_layout("nodes", 520)
        self.tab.choose("role", "down")
        self.sees_only(NAMES, f"Node {leader}")
        self.cluster.restart(leader)
        self.wait_for_text("main", "No node matches")

    def the_page_of_a_dead_node_leads_to_another(self):
        self.cluster.kill(self.node)
        self.wait_for_text("#banner", "is not responding")
        self.check_layout()
        self.tab.click("#banner a")
        self.sees_only(NAMES, f"Node {self.node}")
        self.cluster.restart(self.node)
        self.cluster.wait_agreed()

    def names_are_only_text(self):
        self.classic(HOSTILE, "jobs", [HOSTILE], 6)
        self.open("search=%3C")
        self.sees_only(NAMES, HOSTILE)
        self.check_layout()
        self.tab.click(NAMES)
        for selector in "h1", "h3", ".members", OWNERS:
            self.wait_for_text(selector, HOSTILE[:30])
        self.check_layout()
        assert self.tab.texts("main img") == []
        self.open("view=group&group=none")
        self.wait_for_text("main", "Group not found")
        self.check_layout()

    def fill(self):
        """Each group gets a member, and with it a history."""
        self.cluster.create_topic("wide", 100_000)
        self.classic("classic", "wide", "abcd", 100_000)
        joins = [("wide", f"m-{i}", "wide") for i in range(1000)]
        joins += [(f"group-{i}", "m", "jobs") for i in range(self.group_count)]

        def join(some):
            with groups.Coordinator(self.cluster, kind=consumers.Client) as coordinator:
                for group, member, topic in some:
                    coordinator.request(
                        lambda client: client.send_heartbeat(
                            group, member, 0, rebalance_ms=LONG_MS, names=[topic], owned=[]
                        )
                    )

        large_state.at_once(join, [joins[i::200] for i in range(200)])

    def cpu_s(self):
        """The time of the node's loop, which a busy machine changes little."""
        used = pathlib.Path(f"/proc/{self.cluster.pid(self.node)}/schedstat").read_text()
        return int(used.split()[0]) / 1e9

    def views_work_with_many_groups(self):
        self.tab.call("Network.disable")
        self.tab.open("about:blank")
        self.fill()
        tab, last = self.tab, f"group-{self.group_count - 1}"
        for what, act, selector, text in (
            ("the first load", self.open, NAMES, "mailer"),
            ("the next page", lambda: tab.click("[rel=next]"), ".pager", "Page 2 of "),
            ("the page before", lambda: tab.click("[rel=prev]"), NAMES, "mailer"),
            ("a topic", lambda: self.open("view=topic&topic=bots"), "tr:only-child", "crew"),
            ("nodes", lambda: tab.click("header a[href$=nodes]"), "h1", "Nodes"),
            ("groups", lambda: tab.click("header a[href$=groups]"), "h1", "Groups"),
            ("the last name", lambda: tab.enter("search", last), "tr:only-child", last),
            ("a small group", lambda: tab.click(NAMES), "h3", "joined"),
            (
                "1,000 members, 100,000 shards",
                lambda: self.open("view=group&group=wide&sort=name"),
                ".stats",
                "1,000",
            ),
            ("its next shards", lambda: tab.click(".shards [rel=next]"), ".shards b", "49"),
            ("its last shards", lambda: tab.click(".shards th a"), ".shards b", "99999"),
            ("one of them", lambda: tab.enter("search", "76543"), "tr:only-child", "76543"),
            (
                "a classic group, 100,000 shards",
                lambda: tab.value("location.hash = 'view=group&group=classic'"),
                "h1",
                "classic",
            ),
        ):
            used, began = self.cpu_s(), time.monotonic()
            act()
            self.wait_for_text(selector, text)
            took = time.monotonic() - began
            used = self.cpu_s() - used
            print(f"   {took * 1000:5.0f} ms, {used * 1000:4.0f} ms of the node's CPU: {what}")

    def nothing_comes_from_outside_and_no_script_fails(self):
        urls = self.tab.requested_urls()
        assert urls and all(url.startswith("http://127.0.0.1:2711") for url in urls), urls
        assert self.tab.errors() == []


def test_all_views():
    with contextlib.ExitStack() as stack:
        visit = Visit(stack, 50_000 if IS_FULL else 2000)
        for step in (
            visit.groups_are_listed_and_filtered,
            visit.shards_move_when_a_worker_is_killed,
            visit.a_seek_resumes_only_its_own_pause_and_can_be_undone,
            visit.a_cursor_is_set_shown_and_discarded_only_on_request,
            visit.a_member_is_drained_and_a_group_is_paused,
            visit.the_first_screen_names_five_faults,
            visit.disabled_findings_are_shown,
            visit.topics_lead_to_their_groups,
            visit.a_follower_goes_on_when_the_leader_is_killed,
            visit.the_page_of_a_dead_node_leads_to_another,
            visit.names_are_only_text,
            visit.nothing_comes_from_outside_and_no_script_fails,
            visit.views_work_with_many_groups,
        ):
            step()


def test_a_gateway_without_kafka():
    settings = {
        **SETTINGS,
        "gateway.bootstrap.servers": "127.0.0.1:1",
        "gateway.allow.wider.access": "true",
    }
    cluster = Cluster(1, ROSTERD, 27100, settings=settings, admin_base=27110)
    with Browser() as tab, contextlib.ExitStack() as stack:
        stack.callback(cluster.stop)
        cluster.spawn(1)  # start() would wait for Kafka's metadata
        tab.until(lambda: " leading " in pathlib.Path(cluster.log(1)).read_text())
        for view in "groups", "kafka":
            tab.open(f"http://127.0.0.1:{cluster.admin_ports[1]}/#view={view}")
            tab.until(
                lambda: "Kafka" in "".join(tab.texts(f"[data-key={view}] .finding:has(.bad)"))
            )
            tab.check_accessibility()
        assert tab.errors() == []


def test_a_seek_beyond_the_end_needs_consent_and_an_undo_only_warns():
    def sees(selector, text):
        tab.until(lambda: text in "".join(tab.texts(selector)))

    with Browser() as tab, Cluster(1, ROSTERD, 27100, settings=SETTINGS, admin_base=27110) as node:
        node.create_topic("jobs", 1)
        shard = {"topic": "jobs", "partition": 0, "offset": 1500}
        http_api.post(node, 1, "/v1/groups/g/seek", {"offsets": [shard]})
        ends = {"shards": [{"partition": 0, "end": 1000}]}
        http_api.post(node, 1, "/v1/topics/jobs/shards/end", ends)
        tab.open(f"http://127.0.0.1:{node.admin_ports[1]}/#view=shard&group=g&shard=jobs/0")

        tab.confirm("Seek", committed="7")
        sees("dialog", "was set to 7")
        tab.click("dialog[open] .primary")
        sees("dialog", "was set to 1,500")
        sees("dialog", "beyond the reported end, 1,000")
        tab.click("dialog[open] [name=Close]")

        tab.confirm("Seek", committed="9000000")
        sees("dialog .error", "would skip all future work")
        tab.click("input[name=outOfRange]")
        tab.click("dialog[open] .primary")
        sees("dialog", "was set to 9,000,000")


def test_axe_reports_violations():
    with Browser() as tab:
        tab.open("data:text/html,<p style='color: silver'>faint")
        assert "color-contrast" in [rule for rule, *_ in tab.violations()]


@pytest.mark.parametrize(
    "page",
    [
        "<script>null.x</script>",
        "<script>Promise.reject(new Error())</script>",
        """<meta http-equiv=Content-Security-Policy content="img-src 'none'"><img src=http://x>""",
    ],
    ids=["exception", "rejection", "policy"],
)
def test_the_browser_reports_errors(page):
    with Browser() as tab:
        tab.open(f"data:text/html,{page}")
        tab.until(tab.errors)
