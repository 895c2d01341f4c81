"""The example of guides/all-shards.md hands over shards, beside a thread and a helper that print
and read all the time."""

import pathlib
import re
import signal

from tests.harness.programs import ROOT, need
from tests.integration.work import fixtures

# Without the redirection, sh would give a background job /dev/null.
HELPER = "exec 3<&0; while :; do printf OK; cat; sleep 0.01; done <&3 & "
RUBY_THREAD = 'Thread.new { loop { print "."; $stdin.read; sleep 0.001 } }\n'
# Each record forks a child, whose exit unwinds the stack of the work.
RUBY_FORK = "def puts(line) = (super; (child = fork) ? Process.wait(child) : exit)\n"


class Example(fixtures.WorkTest):
    session_ms = 600_000

    def check(self, command):
        node = self.coordinator
        node.offsets["jobs/é"] = 17
        node.assign({"jobs/é": 5, "jobs/b": 6})
        worker = self.work(f"{HELPER} exec {command}", "--all-shards", "--stop-timeout=1h")
        self.wait(lambda: node.offsets["jobs/é"] > 18, "it does not count")

        node.assign({"jobs/b": 6})
        worker.wait_log("released shard=jobs/é")
        worker.signal(signal.SIGTERM)
        self.assertEqual(worker.wait(), 0)

        output = worker.out.read_text()
        for shard, first in ("jobs/é", 17), ("jobs/b", 0):
            found = re.findall(rf"{shard} is at (\d+)", output)
            expected = [str(number) for number in range(first, node.offsets[shard])]
            self.assertEqual(found, expected)
        self.assertTrue("." in output and "OK" in output)
        self.assertEqual(len(node.of("leave")), 1)
        self.assertEqual(worker.log().count(" started shard="), 2)
        self.assertIn("command_ended status=0", worker.log())
        self.assertNotIn("control_line_ignored", worker.log())


class RubyExample(Example):
    def test_it_counts_and_confirms_each_stop(self):
        need("ruby")
        page = (ROOT / "docs/guides/all-shards.md").read_text()
        example = page.partition("```ruby\n")[2].partition("```")[0]
        path = pathlib.Path(self.directory, "counter.rb")
        path.write_text(RUBY_THREAD + RUBY_FORK + example)
        self.check(f"ruby '{path}'")
