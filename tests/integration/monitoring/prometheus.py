"""A real Prometheus that scrapes one cluster, and has the rules of deploy/monitoring."""

import json
import pathlib
import re
import subprocess
import urllib.parse
import urllib.request

MONITORING = pathlib.Path(__file__).resolve().parents[3] / "deploy/monitoring"
RULES = (MONITORING / "alerts.yml").read_text()
MINUTE_S = 2  # the rules' windows and waits are shortened so; their thresholds stay


def shortened(duration):
    return f"{int(duration[2]) * {'m': 1, 'h': 60, 'd': 1440}[duration[3]] * MINUTE_S}s"


class Prometheus:
    def __init__(self, cluster, port, interval):
        self.url = f"http://127.0.0.1:{port}/api/v1/query?query="
        directory = cluster.directory / "prometheus"
        directory.mkdir()
        (directory / "alerts.yml").write_text(
            re.sub(
                r"(\[|for: |offset )(\d+)([mhd])", lambda found: found[1] + shortened(found), RULES
            )
        )
        targets = json.dumps([f"127.0.0.1:{port}" for port in cluster.admin_ports.values()])
        example = (MONITORING / "prometheus.yml").read_text()
        (directory / "prometheus.yml").write_text(
            re.sub(r"\[.*\]", targets, example).replace("15s", interval)
        )
        with open(directory / "log", "wb") as log:
            self.process = subprocess.Popen(
                [
                    "prometheus",
                    "--config.file=prometheus.yml",
                    "--storage.tsdb.path=data",
                    f"--web.listen-address=127.0.0.1:{port}",
                ],
                cwd=directory,
                stderr=log,
            )

    def close(self):
        self.process.kill()
        self.process.wait()

    def query(self, expression):
        """Returns (labels, number) pairs; none while Prometheus starts."""
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            with opener.open(self.url + urllib.parse.quote(expression)) as response:
                rows = json.load(response)["data"]["result"]
        except OSError as error:
            if getattr(error, "code", 503) != 503:
                raise AssertionError(f"{expression}: {error.read()}") from None
            return []
        return [(row["metric"], float(row["value"][1])) for row in rows]

    def number(self, expression):
        return next((number for _, number in self.query(expression)), None)

    def firing(self):
        return {labels["alertname"] for labels, _ in self.query('ALERTS{alertstate="firing"}')}
