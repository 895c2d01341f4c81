"""Builds the example in Rust that guides/all-shards.md links to, and lets it hand over shards."""

import re
import shutil
import subprocess

import pytest

from tests.harness import toolchains
from tests.harness.programs import ROOT
from tests.integration.work.test_ruby_example import Example

pytestmark = pytest.mark.slow
BUILD = ROOT / ".cache/all-shards"
RUST_THREAD = """
    thread::spawn(|| loop {
        print!(".");
        io::stdout().flush().unwrap();
        io::stdin().read_line(&mut String::new()).unwrap();
        thread::sleep(Duration::from_millis(1));
    });
"""


class RustExample(Example):
    def test_it_counts_and_confirms_each_stop(self):
        toolchains.require("cargo")
        shutil.copytree(ROOT / "deploy/examples/all-shards", BUILD, dirs_exist_ok=True)
        source = BUILD / "src/main.rs"
        source.write_text(
            re.sub("fn main.*", lambda head: head[0] + RUST_THREAD, source.read_text())
        )
        subprocess.run(["cargo", "build", "--quiet"], cwd=BUILD, check=True)
        self.check(f"'{BUILD}/target/debug/counter'")
