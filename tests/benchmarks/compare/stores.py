"""Starts the single stores in which the comparison keeps leases: Redis and PostgreSQL."""

import os
import shutil
import signal
import subprocess

from tests.benchmarks.compare.systems import CACHE, System, output, wait_for_server
from tests.benchmarks.generator import wait_for_port
from tests.integration.deploy.commands import conda


class Redis(System):
    label, durability, protocol = "Redis, no log", "only in memory", "redis"
    version = "8.8.0"
    settings: list[str] = []

    def start(self) -> None:
        program = conda(f"redis-server={self.version}") / "bin/redis-server"
        address = ["--bind", "127.0.0.1", "--port", str(self.port)]
        self.spawn(1, program, [*address, "--save", "", *self.settings])
        wait_for_port(self.port)


class SyncedRedis(Redis):
    label, durability = "Redis, synced", "synced (`appendfsync always`)"
    settings = ["--appendonly", "yes", "--appendfsync", "always"]


class PostgreSQL(System):
    """Pages have room for HOT updates, and a statement is planned once, with its indexes."""

    label, durability, protocol = "PostgreSQL", "synced (the default)", "postgresql"
    version = "18.6"
    schema = """
CREATE TABLE leases (owner text PRIMARY KEY, expires timestamptz) WITH (fillfactor = 20)
CREATE TABLE shards (name text PRIMARY KEY, owner text, committed bigint) WITH (fillfactor = 20)
"""

    def start(self) -> None:
        home = conda(f"postgresql={self.version}")
        user = "nobody" if os.geteuid() == 0 else None  # it does not run as root
        if user:
            shutil.chown(self.directory, user)
            # That user may have no access to the tree.
            home = shutil.copytree(home, self.directory / "programs", symlinks=True)
        options = {"user": user, "cwd": self.directory, "stderr": subprocess.STDOUT}
        initdb, postgres = home / "bin/initdb", home / "bin/postgres"
        output(initdb, "-N", "-E", "UTF8", "--no-locale", "-U", "postgres", "data", **options)
        output(postgres, "--single", "-D", "data", "postgres", input=self.schema, **options)
        settings = [
            "--listen_addresses=127.0.0.1",
            f"--port={self.port}",
            "--unix_socket_directories=",
            "--max_connections=300",
            "--plan_cache_mode=force_generic_plan",
            "--enable_seqscan=off",
            "--jit=off",
        ]
        self.spawn(1, postgres, ["-D", "data", *settings], stop=signal.SIGQUIT, user=user)
        wait_for_server(
            lambda: "ready" in (self.directory / "data/postmaster.pid").read_text(),
            f"PostgreSQL, which logs to {CACHE}",
        )
