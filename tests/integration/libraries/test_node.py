"""Tests Node's README and its plugin for Fastify, in the project that the README sets up."""

import json
import os
import re
import shlex
import shutil
import subprocess

import pytest
from roster.testing import Throwaway

from tests.harness import metrics
from tests.harness.programs import ROOT, ROSTERD
from tests.integration.libraries import node_readme
from tests.integration.libraries.test_readmes import TIMEOUT_S, run_first_commands

pytestmark = pytest.mark.slow

# What the README's fragments take from the reader's application.
APPLICATION = """
import * as roster from 'roster-client';

declare global {
  const worker: roster.Worker;
}
"""

# Prints the name of its shard, and ends. Its argument is the address of a node.
WORKER_OF_ONE_SHARD = """
const { Client, Worker } = require('roster-client');
const client = new Client({ nodes: [process.argv[2]] });
async function work(shard) {
  console.log(shard.name);
  worker.stop();
}
const worker = new Worker({ client, group: 'crew', topics: ['bots'], work });
client.createShards('bots', ['alice']).then(() => worker.run());
"""


def run(command, directory):
    return subprocess.run(
        ["bash", "-ec", command],
        cwd=directory,
        env={**os.environ, "ROSTERD": str(ROSTERD)},
        stdout=subprocess.PIPE,
        text=True,
        check=True,
        timeout=TIMEOUT_S,
    ).stdout


@pytest.fixture(scope="module")
def first_project(tmp_path_factory):
    """The first example, after it has run. The library's sources are gone by then."""
    directory = tmp_path_factory.mktemp("bots")
    checkout = tmp_path_factory.mktemp("checkout")
    shutil.copytree(ROOT / "rpc/clients/node", checkout / "rpc/clients/node")
    with Throwaway(ROSTERD) as node:
        page = node_readme.read(checkout).replace("127.0.0.1:9095", node.workers)
        for name, code in re.findall(r"`([\w.]+)`:\n\n```ts\n(.*?)```", page, re.S):
            if name != "service.ts":
                (directory / name).write_text(code)
        run_first_commands(page, directory)
    shutil.rmtree(checkout)
    return directory


@pytest.fixture(scope="module")
def project(first_project, tmp_path_factory):
    """A copy of it, which also has the other packages that the README uses."""
    directory = tmp_path_factory.mktemp("service")
    shutil.copytree(first_project, directory, symlinks=True, dirs_exist_ok=True)
    run(node_readme.pin("npm install fastify @fastify/redis prom-client"), directory)
    return directory


def test_worked_case(first_project):
    run("node count.test.js; node hit.test.js", first_project)


def test_npm_ci_works_in_a_fresh_clone(first_project, tmp_path):
    clone = tmp_path / "clone"
    shutil.copytree(first_project, clone, ignore=shutil.ignore_patterns("node_modules"))
    run(f"npm ci --cache {tmp_path}/empty --omit dev; node count.test.js", clone)


def test_all_code_compiles_with_the_settings_of_tsc_init(project):
    (project / "application.d.ts").write_text(APPLICATION)
    shutil.copy(ROOT / "rpc/clients/node/tests/types.mts", project)
    for number, code in enumerate(node_readme.blocks()):
        (project / f"block{number}.ts").write_text(code)
    result = subprocess.run(["npx", "tsc", "--noEmit"], cwd=project, check=False, timeout=TIMEOUT_S)
    assert result.returncode == 0


def test_prom_client_gets_the_metrics_of_the_handler(project):
    [snippet] = [code for code in node_readme.blocks() if "prom-client" in code]
    program = f"""
        import {{ register }} from 'prom-client';
        import {{ Worker }} from 'roster-client';
        import {{ Throwaway }} from 'roster-client/testing';

        const node = await Throwaway.start();
        await node.client.createShards('bots', ['alice']);
        const work = () => worker.stop();
        const {{ client }} = node;
        const worker: Worker = new Worker({{ client, group: 'a', topics: ['bots'], work }});
        {snippet}
        await worker.run();
        await node.close();
        await register.metrics(); // A second scrape must not add to the first.
        const scraped = await register.metrics();
        const end = (served?: string) => console.log(JSON.stringify({{ scraped, served }}));
        worker.healthHandler()({{ url: '/metrics' }}, {{ writeHead() {{}}, end }});
    """
    (project / "scrape.ts").write_text(program)
    texts = json.loads(run("npx tsc; node scrape.js", project))
    assert texts["scraped"].split() == texts["served"].split()
    assert metrics.parse(texts["served"])["roster_work_starts_total"] == {(("group", "a"),): 1}


def test_plugin_for_fastify(project):
    for name in "fastify.mjs", "helpers.mjs":
        shutil.copy(ROOT / "rpc/clients/node/tests" / name, project)
    run("node fastify.mjs >&2", project)


def test_the_watchdog_starts_under_yarn(tmp_path):
    """By default Yarn keeps a package in a zip file, from which Node cannot start a script."""
    library = ROOT / "rpc/clients/node"
    (tmp_path / "package.json").write_text("{}")
    (tmp_path / "once.cjs").write_text(WORKER_OF_ONE_SHARD)
    yarn = "npx --yes --package @yarnpkg/cli-dist@4.19.0 yarn"
    run(f"{yarn} add roster-client@file:./$(npm pack {library})", tmp_path)
    with Throwaway(ROSTERD) as node:
        assert "alice" in run(f"{yarn} node once.cjs {node.workers}", tmp_path)


@pytest.mark.parametrize("bundle_format, file", [("cjs", "bundle.cjs"), ("esm", "bundle.mjs")])
def test_a_worker_in_a_bundle_says_why_it_cannot_start(tmp_path, bundle_format, file):
    (tmp_path / "package.json").write_text("{}")
    (tmp_path / "once.cjs").write_text(WORKER_OF_ONE_SHARD)
    run(f"npm install esbuild@0.28.2 ./$(npm pack {ROOT}/rpc/clients/node)", tmp_path)

    options = ["--bundle", "--platform=node", f"--format={bundle_format}", f"--outfile={file}"]
    if bundle_format == "esm":
        # Such a bundle needs this for any CommonJS package that uses Node's own modules.
        options.append(
            "--banner:js=import { createRequire } from 'node:module';"
            " const require = createRequire(import.meta.url);"
        )
    bundle = shlex.join(["npx", "esbuild", "once.cjs", *options])
    with Throwaway(ROSTERD) as node:
        start = f"node {file} {node.workers} 2>&1"
        assert "leave roster-client out of the bundle" in run(f"{bundle}; ! {start}", tmp_path)
        assert "alice" in run(f"{bundle} --external:roster-client; {start}", tmp_path)
