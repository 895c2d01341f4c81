"""Builds the web service that each library's README shows, from the README's own code.

Each function of SERVICES gets an empty directory. It returns the command that starts the service
there, as a single process or with `exec`. The service reads ROSTER, PORT and REDIS_URL.
"""

import re
import subprocess

from tests.harness.programs import ROOT
from tests.integration.libraries import node_readme

SERVICES = {}


def service(function):
    SERVICES[function.__name__] = function
    return function


def copy_section(language, heading, directory):
    """Writes each block of a README's section that follows "`NAME`:" to the file of that name.

    Returns the text of the section.
    """
    page = (ROOT / "rpc/clients" / language / "README.md").read_text()
    section = page.split(f"\n## {heading}\n")[1].split("\n## ")[0]
    section = re.sub("/?PATH/TO", str(ROOT), section)
    for name, code in re.findall(r"`([\w./-]+)`:\n\n```\w+\n(.*?)```", section, re.S):
        path = directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(code)
    return section


@service
def fastify(directory):
    section = node_readme.pin(copy_section("node", "Fastify", directory))
    # The section continues in the project of the first example, which need not run.
    *set_up, _ = node_readme.first_commands(node_readme.read())
    set_up.remove("npx tsc")
    *build, start = node_readme.first_commands(section)
    script = "\n".join([*set_up, *build])
    subprocess.run(["bash", "-ec", script], cwd=directory, check=True, timeout=300)
    return start.split()
