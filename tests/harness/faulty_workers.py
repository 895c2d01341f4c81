"""Real workers with five faults, all in groups that are Stable or Empty."""

import os
import subprocess
import sys

from tests.harness import http_api
from tests.harness.programs import ROOT, ROSTERCTL

# What the doctor must find: {(group, code of the finding): its shards}.
FINDINGS = {
    ("pollers", "stalled"): ["tenants/t42"],
    ("pollers", "failing"): ["tenants/t17"],
    ("export", "failing"): ["single.export/leader"],
    ("nightly", "failing"): ["single.nightly/leader"],
    ("mailers", "no_members"): [],
}

POLLER = """
import sys, threading, roster

def poll(shard):
    while shard.is_mine():
        if shard.name == "t17":
            raise RuntimeError("token expired")
        if shard.name == "t42":
            threading.Event().wait()
        shard.save(shard.offset + 1)
        shard.sleep(0.5)

roster.Worker(roster.Client(sys.argv[1].split(",")), "pollers", ["tenants"], poll).run()
"""


def start(case, cluster):
    """Starts the workers, which run until the ClusterTest [case] ends."""

    def spawn(*command):
        process = subprocess.Popen(
            command,
            stderr=subprocess.DEVNULL,
            env={**os.environ, "PYTHONPATH": str(ROOT / "rpc/clients/python")},
        )
        case.addCleanup(process.wait)
        case.addCleanup(process.kill)
        return process

    def wait_members(group, count):
        def count_members():
            return http_api.get(cluster, 1, f"/v1/groups/{group}").json.get("member_count")

        case.wait(lambda: count_members() == count, 20, f"{group} does not get {count} members")

    def create_tenants(count):
        response = http_api.post(
            cluster, 1, "/v1/topics/tenants/shards", {"create": [f"t{i}" for i in range(count)]}
        )
        case.assertLess(response.status, 300, response)

    create_tenants(1)
    nodes = ",".join(f"127.0.0.1:{port}" for port in cluster.workers_ports.values())
    single = ROSTERCTL, "work", "-b", nodes, "--single"
    for _ in range(2):
        spawn(sys.executable, "-c", POLLER, nodes)
    spawn(*single, "export", "--", "sh", "-c", "echo no such bucket >&2; exit 3")
    spawn(*single, "nightly", "--cron", "@every 1s", "--", "false")
    mailer = spawn(*single, "mailers", "--", "sleep", "1000")
    wait_members("mailers", 1)
    mailer.terminate()
    wait_members("pollers", 2)  # first, so that the hung shard does not have to move
    create_tenants(240)
