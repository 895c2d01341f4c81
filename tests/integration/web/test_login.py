"""The web page on a secured node, in Chromium."""

import pytest

from tests.harness import http_api, https_api
from tests.integration.web.browser import Browser

pytestmark = pytest.mark.slow


class Login(https_api.Case):
    def test_a_user_sees_and_changes_its_groups_and_other_sites_change_nothing(self):
        self.begin()
        self.as_root("PUT", "/v1/topics/t/shards/a", {})
        for group in "mine", "theirs":
            self.as_root(
                "POST",
                f"/v1/groups/{group}/seek",
                {"offsets": [{"topic": "t", "partition": 0, "offset": 4711}]},
            )
        self.grant(("bob", "describe", "group", "mine"), ("bob", "all", "topic", "t"))
        tab = self.enterContext(Browser())
        site = f"127.0.0.1:{self.port()}"

        def visit(url, text):
            tab.open(url)
            tab.until(lambda: text in tab.text())
            return tab.text()

        # The browser keeps this password, as it keeps one from its dialog.
        visit(f"https://bob:{http_api.quote(https_api.PASSWORDS['bob'])}@{site}/node", "cluster_id")
        self.assertNotIn("theirs", visit(f"https://{site}/", "mine"))
        visit(f"https://{site}/#view=group&group=mine", "4,711")
        self.assertEqual(tab.texts("button:not(.shortcuts *)"), [])
        visit(f"https://{site}/#view=shard&group=mine&shard=t/a", "recent crashes of its owners")
        self.assertEqual(tab.texts("button:not(.shortcuts *)"), [])
        self.grant(("bob", "read", "group", "mine"), ("bob", "alter", "group", "mine"))
        tab.confirm("Seek", committed="42")
        tab.until(lambda: "previous offset was 4,711" in "".join(tab.texts("dialog")))
        tab.click("dialog [name=Close]")
        tab.confirm("Pause", reason="bad record")
        tab.until(lambda: "by bob" in "".join(tab.texts(".pauses")))
        visit(f"https://{site}/#view=topic&topic=t", "End offset")
        self.assertEqual(tab.texts(".groups a.name"), ["mine"])
        visit(f"https://{site}/#view=group&group=theirs", "Permission denied")
        visit(f"https://{site}/#view=nodes", "serves this page")
        self.assertEqual(tab.errors(), [])
        visit(f"http://localhost:{self.port('workers')}/readyz", "ready")
        tab.driver.execute_script(f"""
            const form = document.body.appendChild(document.createElement('form'))
            Object.assign(form, {{method: 'POST', action: 'https://{site}/v1/topics/t/shards'}})
            form.submit()""")
        tab.until(lambda: "Cross-site request" in tab.text())
