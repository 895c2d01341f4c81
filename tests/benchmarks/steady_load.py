"""What rolling and backup share: members at work on a cluster with admin ports."""

import contextlib
import subprocess
import sys
import time

from tests.benchmarks.generator import Generator, pairs


def ctl(programs, cluster, *words):
    nodes = ",".join(f"127.0.0.1:{port}" for port in cluster.admin_ports.values())
    return subprocess.check_output(
        [programs.rosterd.with_name("rosterctl"), "-b", nodes, *words], text=True
    )


@contextlib.contextmanager
def members_at_work(programs, cluster, members, commits, **more):
    """Ends the program if a member has noticed anything meanwhile, or a commit is lost."""
    groups = members // 5
    with Generator(
        programs,
        "failover",
        cluster.bootstrap(),
        groups=groups,
        members=members,
        churning=groups // 20,
        commits=commits,
        forming=groups,
        **more,
    ) as generator:
        generator.wait_for("ready")
        began = time.monotonic()
        yield generator
        seconds = time.monotonic() - began
        generator.tell("finish")
        counts = {}
        for line in generator.lines():
            print(line, flush=True)
            if line.startswith("totals"):  # a busy machine makes fewer than were asked for
                print(f"{pairs(line)['commits_acked'] / seconds:.0f} commits a second")
            counts.update(pairs(line) if line.startswith("must_be_zero") else {})
        if generator.end() != 0 or not counts or any(counts.values()):
            sys.exit("FAIL\n" + cluster.tails())
