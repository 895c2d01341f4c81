"""Timeouts and timing assertions. On a busy machine, a time that was measured tells little about
the program. So a wait may take ten times as long as it should, and a time is printed and not
checked. On a machine that does nothing else, have the times checked:

    ROSTER_TIMES=judge tests/run REGEX

ROSTER_PATIENCE=N replaces the factor ten. With 1, a failing test ends sooner.
"""

import os
import time

IS_FULL = os.environ.get("ROSTER_FULL") == "1"  # otherwise slow tests run in their short form
CHECKS_TIMES = os.environ.get("ROSTER_TIMES") == "judge"
TIMEOUT_FACTOR = int(os.environ.get("ROSTER_PATIENCE", 1 if CHECKS_TIMES else 10))
RESPONSE_S = 10 * TIMEOUT_FACTOR  # for a response that must come

# A stall of a second deposes a leader with the shipped election timeout, and most tests count on
# their leader. The shortest session that a node allows is four election timeouts.
SHIPPED_ELECTION_MS = 300
ELECTION_MS = SHIPPED_ELECTION_MS if CHECKS_TIMES else 1500
SESSION_MS = max(3000, 4 * ELECTION_MS)  # for tests that wait for the end of a session


class WaitTimeout(AssertionError):
    """wait_until() has given up. Unlike a failed assertion in its probe, this may be caught."""


def wait_until(
    probe,
    timeout_s,
    problem,
    *,
    accept=bool,
    interval_s=0.02,
    factor=TIMEOUT_FACTOR,
    error=WaitTimeout,
):
    """Calls probe() until its result is true, and returns that result. Tests use this instead of
    writing a polling loop.

        leader = wait_until(cluster.leader, 20, "no node leads")
        wait_until(count_members, 10, "a member is missing", accept=lambda count: count == 3)

    The probe is called at least once. An exception from it ends the wait, so a probe can give up
    early, for example when the process that it waits for has died.

    timeout_s:  how long the wait may take on an idle machine.
    problem:    what is wrong if the time runs out. A function is called only then, so that its
                text can quote a log.
    accept:     decides which result ends the wait. The error shows the last one that it rejected.
    interval_s: the pause between two calls.
    factor:     multiplies the timeout. Pass 1 if that allows for a busy machine already.
    error:      the class of the exception that is raised if the time runs out.
    """
    limit_s = timeout_s * factor
    deadline = time.monotonic() + limit_s
    while True:
        result = probe()
        if accept(result):
            return result
        if time.monotonic() >= deadline:
            break
        time.sleep(interval_s)

    description = problem() if callable(problem) else problem
    message = f"after {limit_s:g} s: {description}"
    if accept is not bool:
        message += f"\nlast result: {result!r}"
    raise error(message)


def at_most(test, what, seconds, limit):
    """The unittest [test] has measured [seconds] for [what], which should take [limit] at most."""
    print(f"{what}: {seconds:.3f} s (limit {limit:g} s)", flush=True)
    if CHECKS_TIMES:
        test.assertLess(seconds, limit, what)
