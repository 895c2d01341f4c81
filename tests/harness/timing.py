"""Timeouts and timing assertions. On a busy machine, a time that was measured tells little about
the program. So a wait may take ten times as long as it should, and a time is printed and not
checked. On a machine that does nothing else, have the times checked:

    ROSTER_TIMES=judge tests/run REGEX

ROSTER_PATIENCE=N replaces the factor ten. With 1, a failing test ends sooner.
"""

import os

IS_FULL = os.environ.get("ROSTER_FULL") == "1"  # otherwise slow tests run in their short form
CHECKS_TIMES = os.environ.get("ROSTER_TIMES") == "judge"
TIMEOUT_FACTOR = int(os.environ.get("ROSTER_PATIENCE", 1 if CHECKS_TIMES else 10))
RESPONSE_S = 10 * TIMEOUT_FACTOR  # for a response that must come

# A stall of a second deposes a leader with the shipped election timeout, and most tests count on
# their leader. The shortest session that a node allows is four election timeouts.
SHIPPED_ELECTION_MS = 300
ELECTION_MS = SHIPPED_ELECTION_MS if CHECKS_TIMES else 1500
SESSION_MS = max(3000, 4 * ELECTION_MS)  # for tests that wait for the end of a session


def at_most(test, what, seconds, limit):
    """The unittest [test] has measured [seconds] for [what], which should take [limit] at most."""
    print(f"{what}: {seconds:.3f} s (limit {limit:g} s)", flush=True)
    if CHECKS_TIMES:
        test.assertLess(seconds, limit, what)
