"""Reads what a node serves at /metrics."""

import re
import urllib.request

SERIES = re.compile(r'(\w+)(?:\{((?:\w+="[^"\\]*",?)+)\})? (\d+(?:\.\d+)?)')


class Metrics:
    """Fails on a line that has another form, and on a series that comes twice."""

    def __init__(self, cluster, node):
        url = f"http://127.0.0.1:{cluster.admin_ports[node]}/metrics"
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url) as response:
            self.text = response.read().decode()
        self.series = {}  # {name: {((label, value), ...): number}}
        for line in self.text.split("\n")[:-1]:
            if not line.startswith("# "):
                found = SERIES.fullmatch(line)
                assert found, line
                labels = tuple(re.findall(r'(\w+)="([^"]*)"', found[2] or ""))
                assert labels not in self.series.setdefault(found[1], {}), line
                self.series[found[1]][labels] = float(found[3])

    def by(self, name, *labels, **having):
        """The series that have these labels, summed by the values of [labels]."""
        sums = {}
        for pairs, number in self.series.get(name, {}).items():
            if set(having.items()) <= set(pairs):
                key = " ".join(dict(pairs)[label] for label in labels)
                sums[key] = sums.get(key, 0) + number
        return sums

    def __call__(self, name, **having):
        """Their sum, or None if there are none."""
        return self.by(name, **having).get("")
