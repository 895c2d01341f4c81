"""Reads the Node library's README, with fixed versions of the packages that it installs."""

import re

from tests.harness.programs import ROOT

VERSIONS = {
    "@fastify/redis": "9.0.0",
    "@types/node": "26.6.13",
    "fastify": "5.12.10",
    "prom-client": "15.1.3",
    "typescript": "7.1.2",
}
# A guide's commands have no lock file, so the dependencies of those packages are pinned by date.
RELEASED_BEFORE = "2027-01-09"


def pin(text):
    """Adds the versions to each `npm install` in the text."""

    def pin_command(match):
        words = match[0].split()
        pinned = [f"{word}@{VERSIONS[word]}" if word in VERSIONS else word for word in words]
        return " ".join([*pinned, f"--before={RELEASED_BEFORE}"])

    return re.sub("npm install .*", pin_command, text)


def read(checkout=ROOT):
    """Returns the page. Its commands take the library from that checkout of Roster."""
    page = (ROOT / "rpc/clients/node/README.md").read_text()
    return pin(page.replace("PATH/TO", str(checkout)))


def blocks():
    """Returns the code of each block of TypeScript."""
    return re.findall(r"```ts\n(.*?)```", read(), re.S)


def first_commands(text):
    """Returns the lines of the first indented block that runs npm."""
    block = re.search(r"\n\n(    npm .*?)\n\n", text, re.S)[1]
    return [line.strip() for line in block.splitlines()]
