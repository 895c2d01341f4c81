"""Builds the web service that each library's README shows, from the README's own code.

Each function of SERVICES gets an empty directory. It returns the command that starts the service
there, as a single process or with `exec`. The service reads ROSTER, PORT and REDIS_URL.
"""

import re
import shlex
import shutil
import subprocess

from tests.harness import pins
from tests.harness.programs import ROOT
from tests.integration.libraries import node_readme
from tests.integration.libraries.projects import Java

SERVICES = {}


def service(function):
    SERVICES[function.__name__] = function
    return function


def copy_section(path, heading, directory):
    """Writes each block of a page's section that follows "`NAME`:" to the file of that name.

    Returns the text of the section. [path] is relative to the repository.
    """
    page = (ROOT / path).read_text()
    section = page.split(f"\n## {heading}\n")[1].split("\n## ")[0]
    section = re.sub("/?PATH/TO", str(ROOT), section)
    for name, code in re.findall(r"`([\w./-]+)`:\n\n```\w+\n(.*?)```", section, re.S):
        file = directory / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(code)
    return section


@service
def fastify(directory):
    section = node_readme.pin(copy_section("rpc/clients/node/README.md", "Fastify", directory))
    # The section continues in the project of the first example, which need not run.
    *set_up, _ = node_readme.first_commands(node_readme.read())
    set_up.remove("npx tsc")
    *build, start = node_readme.first_commands(section)
    script = "\n".join([*set_up, *build])
    subprocess.run(["bash", "-ec", script], cwd=directory, check=True, timeout=300)
    return start.split()


@service
def spring_boot(directory):
    section = copy_section("rpc/clients/java/README.md", "Spring Boot", directory)
    # Maven writes beside the sources, so it gets a copy.
    library = shutil.copytree(ROOT / "rpc/clients/java", directory / "library")
    section = section.replace(f"{ROOT}/rpc/clients/java", str(library))
    for arguments in re.findall("^    mvn (.+)", section, re.M):
        Java.maven(arguments, directory)
    [arguments] = re.findall("^    java (.+)", section, re.M)
    return shlex.split(f"{Java.jvm} {arguments}")


@service
def net_http(directory):
    section = copy_section("rpc/clients/go/README.md", "net/http", directory)
    *build, start = re.search(r"\n\n((?:    .+\n)+)\n", section)[1].splitlines()
    subprocess.run(["bash", "-ec", "\n".join(build)], cwd=directory, check=True, timeout=300)
    return start.split()


@service
def fastapi(directory):
    section = copy_section("rpc/clients/python/README.md", "FastAPI", directory)
    [packages] = re.findall(r"^    pip install (.*)", section, re.M)
    [start] = re.findall(r"^    (uvicorn .*)", section, re.M)
    shutil.copytree(ROOT / "rpc/clients/python", directory / "library")  # pip builds in place
    versions = pins.requirements("python-guides")
    script = f"""
        {pins.MAKE_VENV} venv
        PIP_CONSTRAINT={versions} venv/bin/pip install ./library {packages}
    """
    subprocess.run(["bash", "-ec", script], cwd=directory, check=True, timeout=300)
    return ["bash", "-c", f"exec venv/bin/{start} --no-access-log"]
