"""Checks that the groups which a page leaves running stay healthy while its reader takes a break.

The break is not waited for. The groups get a short threshold instead, and a *control group* shows
when all of its periods have passed. A busy machine can make a good worker seem stalled for a
moment, so the page's groups need only be healthy once after that. A stalled one never is.
"""

import json

from tests.harness import pages
from tests.harness.timing import wait_until

THRESHOLD = "2s"  # the pages' commands report every second
CONTROL = "stalled-control"
TIMEOUT_S = 30


def query(shell, command):
    """Returns the JSON output of a rosterctl command."""
    _, output = wait_until(
        lambda: shell.run(f"rosterctl {command} -o json 2>/dev/null"),
        TIMEOUT_S,
        f"rosterctl {command} fails",
        accept=lambda result: result[0] == 0,
    )
    return json.loads(output)


def wait_for_verdict(shell, group, text):
    wait_until(
        lambda: shell.run(f"rosterctl doctor {group}")[1],
        TIMEOUT_S,
        f'the doctor does not say "{text}" of the group {group}',
        accept=lambda output: text in output,
        interval_s=pages.QUERY_INTERVAL_S,
    )


def shorten_threshold(shell, group):
    shell.check(f"rosterctl group set {group} --health-threshold {THRESHOLD}")


def wait_for_a_stall(shell):
    """A worker that reports nothing and has a lag takes the longest to be found stalled."""
    shell.check(f"rosterctl topic create {CONTROL} --partitions 1")
    shell.check(f"rosterctl shard end {CONTROL} 0=100")
    shell.check(f"rosterctl group seek {CONTROL} {CONTROL}/0 --to 1 --execute")
    shorten_threshold(shell, CONTROL)
    shell.check(f"rosterctl work --quiet --group {CONTROL} --topic {CONTROL} -- sleep infinity &")
    wait_for_verdict(shell, CONTROL, "error: stalled")


def assert_groups_stay_healthy(shell):
    """Leaves out the groups whose workers the page has stopped."""
    listed = query(shell, "group list")["groups"]
    groups = [group["group"] for group in listed if group["member_count"] > 0]
    if not groups:
        return

    settings = query(shell, "export")["groups"]
    for group in groups:
        if "health_threshold" not in settings.get(group, {}):  # the page may have chosen one
            shorten_threshold(shell, group)
    wait_for_a_stall(shell)

    for group in groups:
        wait_for_verdict(shell, group, "Group: healthy")
