"""The steps of publishing. .github/workflows/release.yml runs them in the same order.

    draft      a draft of the release's page, with all files. There is no apt repository
    image      REGISTRY/roster:VERSION, for both architectures
    chart      oci://REGISTRY/charts/roster, which uses that image
    node       roster-client on npm
    java       roster-client and roster-spring-boot-starter on Maven Central
    python     roster-client on PyPI
    go         the tags rpc/clients/go/vVERSION and rpc/clients/go/kinesis/vVERSION
    site       the branch gh-pages
    announce   makes the page public

If the repository has the tag of a higher version, that one stays the latest on GitHub, on the site
and on npm. The npm package then gets the tag `backport`.
"""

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
