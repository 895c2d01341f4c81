"""Tests that the edits, the tables and the plan find wrong input."""

import pathlib
import re
import sys
import tempfile
import types
import unittest
from unittest import mock

from jepsen.mutation import PLAN
from tests.mutation import bugs, build, edits, rules, run_rules


class Plans(unittest.TestCase):
    def test_there_are_edits_for_the_bugs_of_the_tables_and_no_others(self):
        self.assertEqual({edit.bug for edit in edits.load()}, {*bugs.BUGS, *rules.RULES})

    def test_each_rule_is_disabled(self):
        all_rules = {f"R{number}" for number in (*range(1, 36), 37)}
        self.assertEqual({part.rule for part in rules.RULES.values()}, all_rules)
        for bug, part in rules.RULES.items():
            self.assertEqual(part.rule, f"R{bug // 10 % 100}")
            self.assertTrue(part.checks, bug)
            for check in part.checks:
                rules.program_of(check)
        self.assertTrue(set(rules.SHORT) <= set(rules.RULES))

    def test_message_of_a_test(self):
        transcript = (
            "/x/g.txt:7: not as expected\nexpected:\n1 a\n1 b\ngot:\n1 a\n1 c\n\n"
            "/x/g.txt:9: not as expected\nexpected:\ngot:\n\n"
        )
        self.assertEqual(run_rules.message_of(transcript), "g.txt:7: '1 c' for '1 b'")
        unit = (
            "[----] ./a/test_a.c:3: Assertion Failed\n[----]   \n[----]   1 is not 2\n[FAIL] a::b"
        )
        self.assertEqual(run_rules.message_of(unit), "test_a.c:3: 1 is not 2")
        self.assertEqual(
            run_rules.message_of("FAIL: test_a (t.A)\nAssertionError: 1 != 2"),
            "AssertionError: 1 != 2",
        )
        self.assertEqual(run_rules.message_of("nothing"), "fails")

    def test_each_bug_has_a_suite_and_the_short_plan_is_part_of_the_long(self):
        for bug, about in bugs.BUGS.items():
            self.assertTrue(about.suites or bug in PLAN, bug)
            self.assertLessEqual(set(about.suites), set(bugs.SUITES), bug)
        for bug, suite in bugs.SHORT:
            self.assertIn(suite, bugs.BUGS[bug].suites)

    def test_a_run_continues_after_a_failed_build_and_a_miss(self):
        options = types.SimpleNamespace(short=False, bugs="2021,2022,2023", budget=60)
        builds = [None, build.Inconclusive("the build failed"), None, None]
        with (
            mock.patch.object(run_rules, "build", side_effect=builds),
            mock.patch.object(run_rules, "run", side_effect=[None, None, "fails"]),
            mock.patch("builtins.print") as printed,
        ):
            self.assertEqual(run_rules.main(options), 1)
        self.assertIn("1 of 3 mutations detected, missed: [2021, 2022]", printed.call_args.args[0])

    def suite(self, program):
        suite = bugs.Suite("", "tests", "none", None, r"^seed \d+: (.+)$")
        suite.command = types.MethodType(lambda *_: [sys.executable, "-c", program], suite)
        return suite

    def test_message_of_a_seed(self):
        run = lambda program: self.suite(program).run(bugs.ROOT, 1, 5)  # noqa: E731
        self.assertIsNone(run("print('seed 1: nothing')"))
        self.assertEqual(run("print('seed 1: it  broke'); exit(1)"), "it broke")
        self.assertEqual(run("import os; os.kill(os.getpid(), 6)"), "ended by signal 6")
        with self.assertRaises(build.Inconclusive):
            run("exit(2)")
        self.assertEqual(
            self.suite("import time; time.sleep(9)").run(bugs.ROOT, 1, 0.2), "timed out"
        )


class Edits(unittest.TestCase):
    TEXT = "int f(void)\n{\n    g();\n    return 1;\n}\n\nint g(void)\n{\n    return 2;\n}\n"

    def change(self, lines):
        [edit] = edits.parse(f"7 a.c: what it does\n{lines}\n")
        return edits.change(edit, self.TEXT)

    def test_lines_go_stay_and_come(self):
        self.assertEqual(
            self.change("- g();\n+ h();\n  return 1;"), self.TEXT.replace("    g();\n", " h();\n")
        )
        self.assertEqual(
            self.change("  return 2;\n  }\n+/* end */"),
            self.TEXT.replace("2;\n}\n", "2;\n}\n/* end */\n"),
        )

    def test_what_does_not_fit_is_named(self):
        for lines, message in (
            ("- h();", "the file has no line 'h();'"),
            ("  {", "fits in lines 2, 8: "),
            ("  return 1;\n  return 2;", "its lines do not follow each other"),
        ):
            with self.assertRaisesRegex(
                edits.PatchError, re.escape(f"a.c: what it does: {message}")
            ):
                self.change(lines)

    def test_what_cannot_be_read(self):
        for text in ("7 a.c:\n- x", "a.c: what\n- x", "7 a.c: what\n+ x", "7 a.c: what\n* x"):
            with self.assertRaises(edits.PatchError):
                edits.parse(text)

    def tree(self):
        place = tempfile.TemporaryDirectory()
        self.addCleanup(place.cleanup)
        root = pathlib.Path(place.name)
        (root / "a.c").write_text(self.TEXT)
        return root

    def test_the_edits_of_a_bug_are_made_one_after_the_other(self):
        two = edits.parse("7 a.c: one\n- g();\n+ h();\n\n7 a.c: two\n- h();\n+ i();\n")
        self.assertIn("\n i();\n", edits.apply(two, self.tree())["a.c"])
        self.assertEqual(edits.patch_errors(two, self.tree()), [])

    def test_each_error_is_reported(self):
        three = edits.parse("7 a.c: one\n- x\n\n7 b.c: two\n- x\n\n8 a.c: three\n- g();\n")
        self.assertEqual(
            edits.patch_errors(three, self.tree()),
            ["bug 7, a.c: one: the file has no line 'x'", "bug 7, b.c: two: there is no such file"],
        )

    def test_a_copy_differs_by_its_bug_alone(self):
        tree = self.tree()
        (tree / "gone").write_text("")
        build.mirror(3, tree)
        self.assertFalse((tree / "gone").exists())
        differing = {
            file
            for file in build.files_of(bugs.ROOT)
            if (tree / file).read_bytes() != (bugs.ROOT / file).read_bytes()
        }
        self.assertEqual(differing, {"rpc/build.h.in", "raftlog/guard/guard_hard_state.c"})
        self.assertIn('@+ROSTER_BUG=3"', (tree / "rpc/build.h.in").read_text())
        baseline = tree / "rpc/base/buf.c"
        written = baseline.stat().st_mtime_ns
        build.mirror(0, tree)
        self.assertEqual(baseline.stat().st_mtime_ns, written)
        self.assertNotIn("ROSTER_BUG", (tree / "rpc/build.h.in").read_text())
