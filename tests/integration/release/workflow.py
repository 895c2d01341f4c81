"""Reads .github/workflows/release.yml, which no test can run."""

import json
import re
import sys

import yaml

from tests.harness.programs import ROOT
from tests.integration.deploy.commands import run

# This tells a step whether a secret is set, and nothing else.
PRESENCE_TEST = r"\$\{\{ secrets\.\w+ != '' && 'set' \|\| '' \}\}"


def load():
    return yaml.safe_load((ROOT / ".github/workflows/release.yml").read_text())


def needed_secrets():
    """Returns the variables that each step of deploy/release/publish declares, in its order."""
    script = """
import json, steps
print(json.dumps({name: step.secrets for name, step in steps.all_steps().items()}))"""
    return json.loads(run(f"cd '{ROOT}/deploy/release'; {sys.executable} -B -", script))


def selection(step):
    """Returns "--check" or "--step NAME" if a step of the workflow runs `publish`, else None."""
    match = re.match(r"deploy/release/publish \S+ (--check|--step \w+)", step.get("run", ""))
    return match[1] if match else None


def publishing_steps():
    """Returns the workflow's steps that run `publish`, in the order of the file."""
    jobs = load()["jobs"].values()
    return [step for job in jobs for step in job["steps"] if selection(step)]


def as_in_workflow(publish):
    """Returns a script that runs the command [publish] once for each of those steps, without the
    secrets that the workflow withholds from it."""
    secrets = set().union(*needed_secrets().values())
    commands = []
    for step in publishing_steps():
        withheld = sorted(secrets - set(step.get("env", {})))
        removals = " ".join(f"-u {name}" for name in withheld)
        commands.append(f"env {removals} {publish} {selection(step)}")
    return "\n".join(commands)


def secrets_in(part):
    """Returns the expressions in a part of the workflow that reveal a secret or the token."""
    text = re.sub(PRESENCE_TEST, "", json.dumps(part))
    expressions = re.findall(r"\$\{\{.*?\}\}", text)
    return {each for each in expressions if re.search(r"\bsecrets\b|\btoken\b", each)}
