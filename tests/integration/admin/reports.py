"""A secured cluster, and the doctor as each of its users sees it."""

import json

from tests.harness import https_api
from tests.harness.programs import OK, REJECTED, rosterctl

STATUSES = {"healthy": OK, "unhealthy": REJECTED, "unknown": 5}


def alarms(report):
    return [(f["code"], f["name"]) for f in report["findings"] if f["severity"] != "info"]


class Case(https_api.Case):
    def configure_node(self, node, settings):
        path = self.cluster.config(node)
        lines = dict(line.split("=", 1) for line in path.read_text().splitlines()) | settings
        path.write_text("".join(f"{key}={value}\n" for key, value in lines.items()))

    def followers(self):
        leader = self.wait(lambda: self.as_root("GET", "/node").json["leader_id"], 20, "no leader")
        return sorted(set(self.cluster.ids) - {leader})

    def run_doctor(self, *args, user="root", node=None):
        login = "--ca-file", self.ca.cert, "--token-file", self.file("token", https_api.token(user))
        return rosterctl("-b", f"127.0.0.1:{self.port(node=node)}", *login, "doctor", *args)

    def until(self, accept, *args, meanwhile=lambda: None, **who):
        """Returns the doctor's first report that is accepted."""

        def is_accepted():
            meanwhile()
            done = self.run_doctor(*args, "-o", "json", **who)
            report.update(json.loads(done.stdout or "{}"), status=done.returncode)
            if not done.stdout:
                return False
            # The harness looks for the leader with this group, and is denied.
            report["rejections"] = [one for one in report["rejections"] if one["group"] != "probe"]
            return accept(report)

        report = {}
        self.wait(is_accepted, 60, report)
        self.assertEqual(report["status"], STATUSES[report["health"]], report)
        return report

    def until_alarms(self, *expected, **options):
        return self.until(lambda report: alarms(report) == list(expected), **options)
