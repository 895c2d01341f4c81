"""Runs the commands of a documentation page as they are printed, and compares their output.

The page's `console` blocks run in order, in one bash, in an empty directory:

- A command begins with `$ `. It continues after a backslash, and through a here-document.
- The lines after it are its standard output and standard error. `…` stands for any text within a
  line, and on a line of its own for any lines. Spacing, PROGRESS, NOTICES and VARYING are not
  compared.
- It must exit with status 0, unless it ends with the comment `# exits with status N`.
- A command that only reads (QUERY) is repeated until its output is right, as a reader would look
  again. Any other command runs once, so let a query show the state that it depends on.
- The output of a command that starts a background job goes to jobs.log.

A fenced block after the words "Save this as `NAME`:" is written to that file. Other blocks are
ignored. With BLESS=1, output that differs is written into the page. Review the difference.
"""

import contextlib
import dataclasses
import os
import pathlib
import re
import select
import shlex
import signal
import subprocess
import sys
import unittest

from tests.harness import machine, timing
from tests.harness.programs import CRASH_REPORT, ROOT, ROSTERCTL, ROSTERD
from tests.harness.timing import WaitTimeout, wait_until

IS_BLESSING = os.environ.get("BLESS") == "1"
COMMAND_TIMEOUT_S = 30 * timing.TIMEOUT_FACTOR
QUERY_TIMEOUT_S = (3 if IS_BLESSING else 15) * timing.TIMEOUT_FACTOR
QUERY_INTERVAL_S = 0.2

# In these namespaces a page can use the default ports, and its processes end with its shell.
ISOLATE = "unshare --map-root-user --net --mount --pid --fork --kill-child --mount-proc".split()

QUERY = re.compile(
    r"rosterctl (doctor|export)\b"
    r"|rosterctl \w+ (describe|export|groups|health|history|holders|list|members|plan|status)\b"
    r"|rosterctl gateway move (?!.*--execute)"
    r"|curl (?!.*(-\w*X|--json|--data|-d ))"
    r"|(cat|grep|head|jq|ls|sort|tail|wc) (?!.*>)"
)
VARYING = {
    "TIME": r"(\d{4}-\d\d-\d\d[T ])?\d\d:\d\d:\d\d(\.\d+)?Z?",
    "UUID": r"\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b",
    "ID": r"\b[0-9a-f]{13,}\b",  # owner epochs, versions and cluster ids
    "DURATION": r">?\b(\d+(\.\d+)?(ms|s|m|h))+\b",
}
# Whether rosterctl has to wait depends on the machine's speed.
PROGRESS = re.compile(r"^rosterctl: waiting .*", re.M)
# What the doctor adds on a busy machine, such as disk_slow. None of it changes the verdict.
NOTICES = re.compile(
    r"^((node|cluster) .*: info: .*|Repeated in the nodes' logs .*)\n(  .*\n)*", re.M
)

BLOCK = re.compile(
    r"(?:Save\sthis\sas\s`(?P<file>[^`]+)`:\n\n)?^```(?P<language>\w*)\n(?P<text>.*?)^```$",
    re.S | re.M,
)
ENTRY = re.compile(
    r"""^\$\ (?P<command>
            (?:.*\\\n)*                                      # continued lines
            (?:.*(?<!<)<<'?(?P<end>\w+).*\n(?:.*\n)*?(?P=end)  # a here-document
              |.*))\n
        (?P<output>(?:(?!\$\ ).*\n)*)""",
    re.M | re.X,
)


@dataclasses.dataclass
class Step:
    """A command of a page, with the output that the page shows for it."""

    command: str
    output: str | None = None  # as printed; None if it is not compared
    position: int = 0  # of the output in the page, in characters

    @property
    def status(self):
        """The exit status that the page expects."""
        comment = re.search(r"# exits with status (\d+)$", self.command)
        return int(comment[1]) if comment else 0

    def accepts(self, output):
        """Whether the page shows this output."""
        if self.output is None:
            return True
        pattern = ""
        for line in normalized(self.output):
            if line == "…\n":
                pattern += r"(.*\n)*"
            else:
                pattern += ".*".join(map(re.escape, line.split("…")))
        return re.fullmatch(pattern, "".join(normalized(output))) is not None


def normalized(output):
    """The lines that are not empty, with single spaces, and with names for varying values."""
    output = NOTICES.sub("", PROGRESS.sub("", output))
    for name, pattern in VARYING.items():
        output = re.sub(pattern, name, output)
    return [" ".join(line.split()) + "\n" for line in output.splitlines() if line.strip()]


def steps(text, runs_sh=False):
    """Yields the steps of a page. With [runs_sh], each `sh` block is a step too."""
    for block in BLOCK.finditer(text):
        if block["file"]:
            yield Step(f"printf %s {shlex.quote(block['text'])} >{block['file']}")
        elif block["language"] == "console":
            for entry in ENTRY.finditer(text, *block.span("text")):
                yield Step(entry["command"], entry["output"], entry.start("output"))
        elif block["language"] == "sh" and runs_sh:
            yield Step(block["text"])


def sections(text):
    """Returns {heading: (start, end)} of a page. A section ends at the next heading."""
    prose = BLOCK.sub(lambda block: " " * len(block[0]), text)
    headings = list(re.finditer(r"^#+ (.+)$", prose, re.M))
    ends = [heading.start() for heading in headings[1:]] + [len(text)]
    return {heading[1]: (heading.end(), end) for heading, end in zip(headings, ends, strict=True)}


class Shell(contextlib.AbstractContextManager):
    """A bash in [directory], with the programs under test and the Python library on its paths.
    Leaving the context kills its jobs."""

    def __init__(self, directory, environment=None, is_isolated=True):
        if is_isolated and not machine.allows(ISOLATE):
            raise unittest.SkipTest(machine.NO_NAMESPACES)
        self.directory = pathlib.Path(directory)
        # The programs would take the tests' own variables for settings.
        inherited = {k: v for k, v in os.environ.items() if not k.startswith("ROSTER_")}
        programs = map(os.path.dirname, (ROSTERD, ROSTERCTL, sys.executable))
        self.process = subprocess.Popen(
            [*ISOLATE, "bash"] if is_isolated else ["bash"],
            cwd=directory,
            env={
                **inherited,
                "PATH": ":".join([*programs, "/usr/bin", "/usr/sbin", os.environ["PATH"]]),
                "PYTHONPATH": ROOT / "rpc/clients/python",
                "TMPDIR": directory,
                "LC_ALL": "C.UTF-8",
                "no_proxy": "*",
                **(environment or {}),
            },
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            encoding="utf-8",
            start_new_session=True,
        )
        if is_isolated:
            self.check("ip link set lo up")

    def __exit__(self, *_):
        with self.process, contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)

    def run(self, command):
        """Returns the status of the last part of [command] that failed, or 0, and the output."""
        output = self.directory / ".output"
        output.unlink(missing_ok=True)  # an earlier command's child may still write to it
        output.touch()
        starts_job = re.search(r" &( \w+=\$!)?$", command, re.M)
        target = self.directory / "jobs.log" if starts_job else output
        self.process.stdin.write(
            "step_status=0; trap 'step_status=$?' ERR\n"
            f"eval {shlex.quote(command)} </dev/null >>{shlex.quote(str(target))} 2>&1\n"
            "echo $step_status\n"
        )
        self.process.stdin.flush()
        has_ended, _, _ = select.select([self.process.stdout], [], [], COMMAND_TIMEOUT_S)
        assert has_ended, f"$ {command}\ndoes not end:\n{output.read_text()}{self.log_tails()}"
        status = self.process.stdout.readline()
        assert status, f"$ {command}\nhas ended the shell:\n{output.read_text()}"
        return int(status), output.read_text()

    def check(self, command):
        """Runs a command that the page leaves to its reader."""
        status, output = self.run(command)
        assert status == 0, f"$ {command}\nexited with status {status}:\n{output}"

    def logs(self):
        return {log.name: log.read_text(errors="replace") for log in self.directory.glob("*.log")}

    def log_tails(self):
        return "".join(f"\n==> {name}\n{text[-1500:]}" for name, text in self.logs().items())

    def follow(self, page, runs_sh=False, query=QUERY, section=None):
        """Runs [page], a path from the top of the repository. Raises AssertionError at the first
        step that differs. [query] matches the commands that may be repeated. With the heading
        [section], only that section runs."""
        path = ROOT / page
        text = path.read_text()
        start, end = sections(text)[section] if section else (0, len(text))
        found = list(steps(text[start:end], runs_sh))
        assert found, f"{page} has no commands"
        growth = 0  # characters that BLESS=1 has added, which shift the later positions
        for step in found:
            is_query = step.output is not None and query.match(step.command)
            status, output = self._run_until_right(step, QUERY_TIMEOUT_S if is_query else 0)
            is_output_wrong = not step.accepts(output)
            if status != step.status or (is_output_wrong and not IS_BLESSING):
                raise AssertionError(
                    f"{page} shows:\n$ {step.command}\n{step.output or ''}\n"
                    f"It exited with status {status}, and printed:\n{output}{self.log_tails()}"
                )
            if is_output_wrong:
                position = start + step.position + growth
                growth += replace_output(path, position, step.output, output)
        for name, log in self.logs().items():
            assert not CRASH_REPORT.search(log), f"{name}:\n{log}"

    def _run_until_right(self, step, timeout_s):
        """Returns the status and output of the last run, also if they are still wrong."""
        status = output = None

        def is_right():
            nonlocal status, output
            status, output = self.run(step.command)
            return status == step.status and step.accepts(output)

        with contextlib.suppress(WaitTimeout):  # the caller reports or blesses the difference
            wait_until(is_right, timeout_s, step.command, interval_s=QUERY_INTERVAL_S, factor=1)
        return status, output


def replace_output(path, position, old, new):
    """Returns the number of characters by which the page has grown."""
    new = "".join(line.rstrip() + "\n" for line in new.splitlines())
    text = path.read_text()
    path.write_text(text[:position] + new + text[position + len(old) :])
    return len(new) - len(old)
