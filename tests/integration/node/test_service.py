"""rosterd under a service manager: a reload, the messages to systemd, lines for the journal."""

import json
import os
import pathlib
import resource
import signal
import socket
import subprocess

from tests.harness.node import SECONDS, NodeTest
from tests.integration.node.test_protocol import heartbeat_v1

POLICY_VIOLATION = 44


class ServiceTest(NodeTest):
    def file(self, name, text):
        path = pathlib.Path(self.directory) / name
        path.write_text(text)
        path.chmod(0o600)
        return path

    def spawn(self, node, **environment):
        """Starts a node without waiting for it to lead."""
        with open(node.log_path, "ab") as log:
            node.process = subprocess.Popen(
                node.arguments(), stderr=log, env={**os.environ, **environment}
            )


class Reload(ServiceTest):
    def make_with(self, text, **settings):
        return self.make(
            config=self.file("roster.properties", text),
            coordinator_max_percent_per_ip=100,
            **settings,
        )

    def reload(self, node, text, response="INFO reloaded"):
        before = node.text().count(response)
        self.file("roster.properties", text)
        node.process.send_signal(signal.SIGHUP)
        node.wait_for(response, before + 1)

    def test_a_limit_of_the_coordinator(self):
        node = self.make_with("coordinator.max.partitions=4").start()
        with node.client(SECONDS) as client:
            self.assertEqual(client.create_topic("jobs", 5), POLICY_VIOLATION)
            self.reload(node, "coordinator.max.partitions=5")
            self.assertEqual(client.create_topic("jobs", 5), 0)
        self.assertIn("setting_changed key=coordinator.max.partitions from=4 to=5\n", node.text())

    def test_a_limit_of_the_connections_comes_and_goes(self):
        node = self.make_with("").start()
        self.reload(node, "max.connections=1")
        first = node.dial(SECONDS)
        self.assertTrue(node.dial().is_closed())
        self.reload(node, "")
        for raw in first, node.dial(SECONDS):
            raw.put(heartbeat_v1(1))
            self.assertEqual(len(raw.frame()), 10)

    def test_the_level_of_the_log(self):
        node = self.make_with("").start()
        self.reload(node, "log.level=warn")
        self.reload(node, "log.level=error")
        node.end()
        self.assertTrue(node.text().endswith("INFO reloaded\n"), node.text())

    def test_other_keys_wait_for_a_restart_and_flags_still_win(self):
        node = self.make_with("", group_max_size=7).start()
        for times in 1, 2:
            self.reload(node, "broker.rack=west\npeer.listen=::1\ngroup.max.size=8")
            for key in "broker.rack", "peer.listen":
                self.assertEqual(node.text().count(f"setting_needs_restart key={key}\n"), times)
        self.assertNotIn("setting_changed", node.text())

    def test_a_mistake_changes_nothing(self):
        node = self.make_with("max.connections=10\ncoordinator.max.state.bytes=70000").start(
            preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (200, 200))
        )
        self.reload(node, "max.connections=10\nlog.levl=warn", "did you mean log.level?")
        self.reload(node, "max.connections=73", 'reload_rejected reason="max.connections=73 needs')
        self.assertEqual(node.metric("state_bytes_max"), 70000)
        self.reload(node, "max.connections=72")

    def test_a_pipe_is_not_read_again(self):
        pipe = pathlib.Path(self.directory) / "pipe"
        os.mkfifo(pipe)
        node = self.make(config=pipe)
        self.spawn(node)
        pipe.write_text("group.max.size=8")
        self.reload(node, "", "is a pipe")


class Systemd(ServiceTest):
    def listen(self, address):
        manager = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        manager.bind(address)
        manager.settimeout(SECONDS)
        return manager

    def test_ready_is_reported_also_to_a_manager_that_listens_late(self):
        node = self.make()
        self.spawn(node, NOTIFY_SOCKET=f"{self.directory}/notify")
        node.wait_for("notify_failed")
        node.wait_for("loading_groups term=")
        manager = self.listen(f"{self.directory}/notify")
        while b"READY=1\n" not in (message := manager.recv(1000)):
            pass
        self.assertIn(b"STATUS=this node is the leader\n", message)

    def test_without_a_majority_it_lives_and_is_not_ready(self):
        manager = self.listen(f"\0{self.directory}")
        nodes = ",".join(f"{n}@127.0.0.1:{self.port + n}" for n in (1, 2, 3))
        node = self.make(cluster_nodes=nodes, peer_secret_file=self.file("secret", "a" * 16))
        self.spawn(node, NOTIFY_SOCKET=f"@{self.directory}", WATCHDOG_USEC="400000")
        for _ in range(4):
            self.assertRegex(manager.recv(1000), rb"^STATUS=.+\nWATCHDOG=1\n$")

    def test_json_log(self):
        node = self.make()
        self.spawn(node, ROSTER_LOG_FORMAT="json")
        node.wait_for('Z","level":"info","event":"leading","term":"')
        node.end()
        events = [json.loads(line)["event"] for line in node.text().splitlines()]
        self.assertEqual((events[0], events[-1]), ("starting", "stopped"))

    def test_priorities_are_for_the_journal_alone(self):
        node = self.make()
        status = self.file("log", "").stat()
        for inode, head in (status.st_ino, "<6>"), (status.st_ino + 1, "Z "):
            self.spawn(node, JOURNAL_STREAM=f"{status.st_dev}:{inode}")
            node.wait_for(head + "INFO leading term=")
            node.end()
