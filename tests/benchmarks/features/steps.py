"""What a case can do, through each interface. A step returns its output as text.

Commands, targets and the strings of a body may have the placeholders of Site.expand().
"""

import dataclasses
import json
import re
import subprocess
from collections.abc import Callable, Container, Iterable
from typing import Any

from tests.benchmarks.features.sites import WAIT_S, CaseError, Site
from tests.harness import apis, http_api, programs

Json = dict[str, Any]
Bodies = Callable[[Site], Iterable[Json]]  # one for each request


@dataclasses.dataclass(frozen=True)
class Step:
    name: str
    run: Callable[[Site], str]


def expanded(site: Site, bodies: Json | Bodies) -> Iterable[Json]:
    if callable(bodies):
        return bodies(site)
    text = re.sub(r"\{\w+\}", lambda found: site.expand(found[0]), json.dumps(bodies))
    return [json.loads(text)]


def run_ctl(site: Site, arguments: list[str], statuses: Container[int] = (0,)) -> str:
    # A child of this process would report this one's memory as its own peak.
    peak = site.cluster.directory / "peak"
    command = ["timeout", str(WAIT_S), "/usr/bin/time", "--quiet", "--format=%M", "-o", str(peak)]
    done = subprocess.run(
        [*command, programs.ROSTERCTL, "-b", site.admin, *arguments],
        capture_output=True,
        text=True,
        check=False,
    )
    if done.returncode not in statuses:
        raise CaseError(f"status {done.returncode}: {done.stdout[-300:]}{done.stderr[-500:]}")
    site.client_bytes = max(site.client_bytes, 1024 * int(peak.read_text()))
    return done.stdout


def ctl(line: str, each: str | None = None, statuses: Container[int] = (0,)) -> Step:
    """[each] gives further operands, one for each {i} below the size."""

    def run(site: Site) -> str:
        more = [each.format(i=i) for i in range(site.n)] if each else []
        return run_ctl(site, [*site.expand(line).split(), *more], statuses)

    return Step(f"rosterctl {line}" + (f" {each}..." if each else ""), run)


def send(port: int, method: str, target: str, body: Json | None) -> str:
    """Gets all pages, unless the target sets a limit."""
    pages, after = [], ""
    while True:
        response = http_api.send(port, method, target + after, body, timeout_s=WAIT_S)
        if response.status >= 300:
            raise CaseError(repr(response))
        pages.append(response.body.decode(errors="replace"))
        if "limit=" in target or not (response.json or {}).get("next"):
            return "".join(pages)
        after = f"{'&' if '?' in target else '?'}after={response.json['next']}"


def http(interface: str, request: str, bodies: Json | Bodies | None) -> Step:
    def run(site: Site) -> str:
        ports = site.cluster.workers_ports if interface == "workers" else site.cluster.admin_ports
        method, target = site.expand(request).split()
        if bodies is None:
            return send(ports[1], method, target, None)
        return "".join(send(ports[1], method, target, body) for body in expanded(site, bodies))

    return Step(f"{interface} {request}", run)


def admin(request: str, bodies: Json | Bodies | None = None) -> Step:
    return http("admin", request, bodies)


def workers(request: str, bodies: Json | Bodies | None = None) -> Step:
    return http("workers", request, bodies)


def web(target: str) -> Step:
    """A read of the admin port as the web UI sends it."""
    return http("web", f"GET {target}", None)


def kafka(api: str, version: int, requests: Json | Bodies, remark: str = "") -> Step:
    def run(site: Site) -> str:
        with site.cluster.connect(1, WAIT_S) as connection:
            responses = [
                apis.call(connection, api, version, **request)
                for request in expanded(site, requests)
            ]
        text = json.dumps(responses, separators=(",", ":"), default=bytes.hex)
        if error := re.search(r'"error_code":[^0].{,200}', text):
            raise CaseError(error[0])
        return text

    return Step(f"kafka {api} {remark}".rstrip(), run)


def write(content: Callable[[Site], str]) -> Step:
    """Writes {file}."""
    return Step("write", lambda site: str(site.file.write_text(content(site))))


def save(step: Step) -> Step:
    """Writes the output of [step] to {file}."""
    return write(step.run)


def until(step: Step, pattern: str) -> Step:
    """Repeats [step] until its output has the pattern, in which {n} is the size."""

    def run(site: Site) -> str:
        wanted = site.expand(pattern)
        site.wait(lambda: re.search(wanted, step.run(site)), f"{step.name} lacks {wanted}")
        return ""

    return Step(f"until {pattern}", run)
