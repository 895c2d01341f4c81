"""The steps of publishing. .github/workflows/release.yml runs them in the same order."""

import release_page
from destinations import DESTINATIONS
from release import GITHUB_TOKENS, SIGNING_SECRETS, Step


def all_steps(skipped=()):
    """Returns the steps by name, without the [skipped] destinations."""
    destinations = {name: each for name, each in DESTINATIONS.items() if name not in skipped}

    def announce(release):
        release_page.announce(release, destinations.values())
        print(f"Roster {release.version} is published.")

    return {
        # This comes first, because it rejects files that differ from those of an earlier attempt.
        "draft": Step(release_page.upload_draft, secrets=GITHUB_TOKENS + SIGNING_SECRETS),
        **destinations,
        # Users are notified only when everything can be installed.
        "announce": Step(announce, secrets=GITHUB_TOKENS),
    }
