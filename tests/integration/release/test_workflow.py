"""Each step of the workflow `release` gets the secrets that it needs, and can reach no others.

Some things remain shared:

- All tools of a job can reach its secrets. Maven's plugins can read the signing key, which also
  signs the checksums, and so can `gh`.
- Every job trusts Debian's packages, the actions that it uses, and the files of `build`.
- Those files are an artifact of the run, which a compromised job could replace for later jobs.
- GitHub's runner, outside the container, receives the secrets of `check` to compare them with the
  empty string. A secret that is set but wrong is found only by its step.
"""

import itertools

import pytest

from tests.integration.deploy.commands import run
from tests.integration.release.workflow import (
    load,
    needed_secrets,
    publishing_steps,
    secrets_in,
    selection,
)

TOKEN = "${{ github.token }}"


@pytest.fixture(scope="module")
def jobs():
    return load()["jobs"]


@pytest.fixture(scope="module")
def needs():
    """Maps each selection() to the secrets' variables and the expressions that they must have."""

    def expression(name):
        return TOKEN if name.startswith("GH_") else "${{ secrets." + name + " }}"

    return {
        f"--step {step}": {name: expression(name) for name in names}
        for step, names in needed_secrets().items()
    }


def test_all_steps_run_in_order_after_the_check(jobs, needs):
    assert [selection(step) for step in publishing_steps()] == ["--check", *needs]
    for earlier, later in itertools.pairwise(jobs):
        assert jobs[later]["needs"] == earlier


def test_a_step_receives_exactly_its_own_secrets(jobs, needs):
    for job in jobs.values():
        for step in job["steps"]:
            own = needs.get(selection(step), {})
            assert secrets_in(step) == set(own.values()), step
            assert own.items() <= step.get("env", {}).items(), step


def test_a_job_has_no_secret_that_one_of_its_steps_does_not_need(jobs, needs):
    """A tool can read what an earlier step has left, and change what a later one runs."""
    assert secrets_in(load().get("env")) == set()
    for name, job in jobs.items():
        for step in filter(selection, job["steps"]):
            own = needs.get(selection(step), {})
            assert secrets_in(job) == set(own.values()), name


def test_a_job_has_only_the_permissions_that_it_needs(jobs):
    assert load()["permissions"] == {"contents": "read"}
    for name, job in jobs.items():
        expected = {"contents": "write" if TOKEN in secrets_in(job) else "read"}
        if {selection(step) for step in job["steps"]} == {None, "--step node"}:
            expected["id-token"] = "write"
        assert job.get("permissions", {"contents": "read"}) == expected, name


def test_no_checkout_leaves_the_token_on_disk(jobs):
    for name, job in jobs.items():
        for step in job["steps"]:
            if step.get("uses", "").startswith("actions/checkout@"):
                assert step.get("with", {}).get("persist-credentials") is False, name


@pytest.mark.parametrize("name", ["go", "site"])
def test_git_finds_the_token_in_a_step_that_pushes(name, monkeypatch):
    [step] = [each for each in publishing_steps() if selection(each) == f"--step {name}"]
    for variable, value in step["env"].items():
        value = str(value).replace("${{ github.server_url }}", "https://example.test")
        monkeypatch.setenv(variable, value.replace(TOKEN, "the-token"))
    monkeypatch.setenv("GIT_TERMINAL_PROMPT", "0")
    login = run("git credential fill", "url=https://example.test/owner/roster\n")
    assert "password=the-token" in login
