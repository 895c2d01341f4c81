"""rosterctl needs little memory for a large group, and rejects input that never ends."""

import json
import os
import signal
import subprocess

import pytest

from tests.benchmarks import large_state
from tests.harness import http_api, memory, timing, worker_api
from tests.harness.programs import OK, REJECTED, ROSTERCTL, USAGE

CAP_MIB = 512


class Case(worker_api.Case):
    def command(self, *args):
        address = f"127.0.0.1:{self.cluster.admin_ports[1]}"
        return [ROSTERCTL, "-b", address, *map(str, args)]


class EndlessInput(Case):
    def setUp(self):
        super().setUp()
        self.begin()

    def run_capped(self, args, line="y", status=USAGE):
        """Standard input repeats [line] for ever. Returns the error."""
        with subprocess.Popen(["yes", line], stdout=subprocess.PIPE) as source:
            done = subprocess.run(
                memory.capped(self.command(*args), CAP_MIB),
                stdin=source.stdout,
                capture_output=True,
                text=True,
                timeout=30 * timing.TIMEOUT_FACTOR,
                check=False,
            )
        self.assertEqual(done.returncode, status, done)
        return done.stderr

    def test_files(self):
        huge = self.cluster.directory / "huge"
        huge.touch()
        os.truncate(huge, (2048 << 20) + 1)
        for args in ("apply", "-f"), ("group", "import", "g"), ("topic", "import", "t"):
            self.assertIn("limit of 128 MiB", self.run_capped([*args, "-"]))
            self.assertIn("limit of 2048 MiB", self.run_capped([*args, huge]))

    @pytest.mark.skipif(memory.IS_SANITIZED, reason="the sanitizer ends the program itself")
    def test_a_file_that_does_not_fit_into_memory(self):
        large = self.cluster.directory / "large"
        large.write_text("quotas: [" + "a," * (5 << 20))
        error = self.run_capped(["apply", "-f", large], status=-signal.SIGABRT)
        self.assertIn("out of memory", error)

    def test_a_manifest_is_not_loaded_beyond_the_limit_of_shards(self):
        """LIMIT_PARTITIONS counts for each topic."""
        file = self.cluster.directory / "manifest"
        most = "".join(f"    - s{i}\n" for i in range(100_000))
        file.write_text(f"topics:\n  x:\n    shards:\n{most}  y:\n    shards: [a]\n")
        self.run_capped(["apply", "--dry-run", "-f", file], status=OK)
        for excess in 1, 4 << 20:
            file.write_text(f"topics:\n  x:\n    shards:\n{most}" + "    - a\n" * excess)
            error = self.run_capped(["apply", "-f", file])
            self.assertIn(":100004: a topic has at most 100000 shards", error)

    def test_a_list_of_shards(self):
        """This command would outlive its output."""
        endless = "sh", "-c", "yes; exec sleep 3600"
        for verb in "sync", "sync-stream":
            error = self.run_capped(["shard", verb, "named", "--", *endless])
            self.assertIn("limit of 32 MiB", error)

    def test_a_list_with_too_many_items_is_not_parsed(self):
        """The limits are LIMIT_SYNC_NAMES and LIMIT_SYNC_STREAM_SHARDS."""
        file = self.cluster.directory / "list"
        for verb, items, most in (
            ("sync", "names", 100_000),
            ("sync-stream", "stream shards", 20_000),
        ):
            args = ["shard", verb, "named", "cat", file]
            file.write_text("a\n\n" * most)
            self.run_capped(args, status=OK)
            for count in most + 1, 8 << 20:
                file.write_text("a\n" * count)
                error = self.run_capped(args, status=REJECTED)
                self.assertIn(f"The list has {count} {items}, and the limit is {most}.", error)
            self.run_capped(["topic", "delete", "named", "--execute"], status=OK)

    @pytest.mark.skipif(not memory.IS_SANITIZED, reason="only the sanitizer limits one allocation")
    def test_a_part_of_a_list_is_not_sent(self):
        """The text fits into 1 MiB, but an array with an entry for each line does not."""
        self.run_capped(["shard", "create", "named", "first", "last"], status=OK)
        names = self.cluster.directory / "names"
        names.write_text("a\n" * 140_000 + "first\nlast\n")
        options = "ASAN_OPTIONS=max_allocation_size_mb=1:allocator_may_return_null=1"
        done = subprocess.run(
            ["env", options, *self.command("shard", "sync", "named", "cat", names)],
            capture_output=True,
            text=True,
            timeout=30 * timing.TIMEOUT_FACTOR,
            check=False,
        )
        shards = http_api.get(self.cluster, 1, "/v1/topics/named/shards").json["shards"]
        self.assertEqual([shard["phase"] for shard in shards], ["live", "live"], done)
        self.assertEqual(done.returncode, -signal.SIGABRT, done)
        self.assertIn("out of memory", done.stderr)

    def test_a_password(self):
        error = self.run_capped(["user", "add", "ann", "--new-password-file", "/dev/zero"])
        self.assertIn("exceeds 65536 bytes", error)

    def test_a_backup(self):
        for verb in "verify", "restore":
            error = self.run_capped(["backup", verb, "-"], status=REJECTED)
            self.assertIn("is not a Roster backup", error)

    @pytest.mark.skipif(memory.IS_SANITIZED, reason="it takes too long for each change")
    def test_input_that_begins_like_a_backup(self):
        error = self.run_capped(["backup", "verify", "-"], "roster-backup 1", REJECTED)
        self.assertIn("limit of 2046 MiB", error)


class LargeGroup(Case):
    def describe(self, group, form):
        return self.measure("group", "describe", group, "-o", form)

    def measure(self, *args, lines=1):
        """Returns the output and the peak of memory. The output exceeds the buffer of a pipe, so
        the command is still running after its first [lines]."""
        with subprocess.Popen(
            self.command("--timeout", "150s", *args),
            stdout=subprocess.PIPE,
            text=True,
            env=os.environ | memory.reusing_environment(),
        ) as process:
            first = "".join(process.stdout.readline() for _ in range(lines))
            peak = memory.peak_bytes(process.pid)
            output = first + process.stdout.read()
        self.assertEqual(process.returncode, OK)
        return output, peak

    def measure_groups(self, *args):
        """Returns the output with 11,000 groups of the topic "used", and the bytes for each."""
        self.cluster.create_topic("used", 1)
        peaks = []
        for count in 1000, 10_000:
            self.add_groups("used", [f"{count}-{i}" for i in range(count)])
            self.wait(self.is_healthy, 30, "the groups do not become healthy")
            output, peak = self.measure(*args)
            peaks.append(peak)
        return output, (peaks[1] - peaks[0]) / 10_000

    def add_groups(self, topic, names):
        state = large_state.LargeState(self.cluster, 1)
        state.topics = [topic]
        state.add_groups(names)

    def is_healthy(self):
        return subprocess.call(self.command("doctor"), stdout=subprocess.DEVNULL) == OK

    def test_a_shard_costs_less_than_a_kilobyte_and_a_half(self):
        sizes = {"small": 2000, "large": 10_000}
        self.begin()
        for name, shards in sizes.items():
            self.cluster.create_topic(name, shards)
            count = shards // 2000
            members = [worker_api.Member(self.cluster, name, topics=[name]) for _ in range(count)]
            self.settle(members, [2000] * count)

        outputs = {}
        for form in "wide", "json":
            _, small_peak = self.describe("small", form)
            outputs[form], large_peak = self.describe("large", form)
            self.assertLess((large_peak - small_peak) / (sizes["large"] - sizes["small"]), 1500)

        partitions = list(range(sizes["large"]))
        rows = [line.split() for line in outputs["wide"].splitlines() if line.startswith("large")]
        self.assertEqual([int(row[2]) for row in rows], partitions)
        shown = json.loads(outputs["json"])
        self.assertTrue(outputs["json"] == json.dumps(shown, indent=2) + "\n", "another layout")
        for key in "offsets", "ownerships":
            self.assertEqual([item["partition"] for item in shown[key]], partitions)

    def test_healthy_groups_are_only_counted(self):
        """The groups with disabled findings let the report fill the pipe's buffer."""
        self.begin()
        names = [f"g{i:0200}" for i in range(500)]
        self.add_groups("jobs", names)
        file = self.cluster.directory / "manifest"
        entries = (f"  {name}: {{disabled_findings: [stalled]}}\n" for name in names)
        file.write_text("groups:\n" + "".join(entries))
        self.measure("apply", "-f", file)
        output, group_bytes = self.measure_groups("doctor", "-o", "json")
        self.assertEqual(json.loads(output)["group_counts"]["healthy"], 500 + 11_000)
        self.assertEqual(len(json.loads(output)["disabled_findings"]), 500)
        self.assertLess(group_bytes, 500)

    def test_a_preview_keeps_no_groups_as_parsed_json(self):
        self.begin()
        output, group_bytes = self.measure_groups("topic", "delete", "used", "-o", "json")
        self.assertEqual(len(json.loads(output)["groups"]), 11_000)
        self.assertLess(group_bytes, 1800)

    def test_apply_keeps_no_changes_as_parsed_json(self):
        self.begin()
        file = self.cluster.directory / "manifest"
        for form in "table", "json":
            peaks = []
            for count in 10_000, 50_000:
                names = ", ".join(f"shard-{i}" for i in range(count))
                file.write_text(f"topics: {{x: {{shards: [{names}]}}}}")
                args = "apply", "--dry-run", "-f", file, "-o", form
                output, peak = self.measure(*args, lines=count - 5000)  # text comes line by line
                self.assertEqual(output.count("shard-"), count)
                peaks.append(peak)
            self.assertLess((peaks[1] - peaks[0]) / 40_000, 900, form)

    def test_an_import_keeps_only_its_plan_as_parsed_json(self):
        self.begin(shards=20_000)
        file = self.cluster.directory / "offsets.csv"
        for form in "table", "json":
            peaks = []
            for count in 5000, 20_000:
                file.write_text("".join(f"jobs,{i},1\n" for i in range(count)))
                output, peak = self.measure("group", "import", "g", file, "--execute", "-o", form)
                self.assertEqual(output.count("jobs"), 2 * count)  # the row and its undo
                peaks.append(peak)
            self.assertLess((peaks[1] - peaks[0]) / 15_000, 2200 if memory.IS_SANITIZED else 1400)

    def test_lists_are_not_kept_as_parsed_json(self):
        """That takes two kilobytes for each shard. The longer names fill the pipe's buffer."""
        sizes = {"small": 2000, "large": 8000}
        self.begin()
        for name, size in sizes.items():
            names = [f"shard-{i:020}" for i in range(size)]
            worker_api.call(self.cluster, "POST", f"/v1/topics/{name}/shards", {"create": names})
            for at in range(0, size, 500):
                rows = [{"topic": name, "name": n, "offset": 1} for n in names[at : at + 500]]
                response = http_api.post(
                    self.cluster, 1, f"/v1/groups/{name}/seek", {"offsets": rows}
                )
                self.assertEqual(response.status, 200, response)

        for line, most_bytes in (
            ("shard list {}", 1000),
            ("shard list {} -o json", 1000),
            ("topic export {}", 1000),
            ("group export {} -o json", 1000),
            ("group seek {} --to 0", 6000 if memory.IS_SANITIZED else 3500),
        ):
            with self.subTest(line):
                _, small_peak = self.measure(*line.format("small").split())
                output, large_peak = self.measure(*line.format("large").split())
                self.assertEqual(output.count("shard-"), sizes["large"])
                shard_bytes = (large_peak - small_peak) / (sizes["large"] - sizes["small"])
                self.assertLess(shard_bytes, most_bytes)
