"""Reads what a node serves at /metrics."""

import re
import urllib.request

from prometheus_client.parser import text_string_to_metric_families

# The library also accepts what a node never writes, such as NaN, negative values and timestamps.
LINE = re.compile(r'# .*|\w+(\{(\w+="[^"\\]*",?)+\})? \d+(\.\d+)?')


def parse(text):
    """Returns {name: {((label, value), ...): number}}. Fails on malformed and repeated series."""
    for line in text.split("\n")[:-1]:
        assert LINE.fullmatch(line), line
    series = {}
    for family in text_string_to_metric_families(text):
        for sample in family.samples:
            labels = tuple(sample.labels.items())
            values = series.setdefault(sample.name, {})
            assert labels not in values, sample
            values[labels] = sample.value
    return series


class Metrics:
    """One scrape of a node."""

    def __init__(self, cluster, node):
        url = f"http://127.0.0.1:{cluster.admin_ports[node]}/metrics"
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url) as response:
            self.text = response.read().decode()
        self.series = parse(self.text)

    def by(self, name, *labels, **having):
        """Sums the series of a metric by [labels], as PromQL's `sum by` does. Only series with the
        label values [having] count. Returns {the values of [labels], joined by spaces: sum}."""
        sums = {}
        for pairs, number in self.series.get(name, {}).items():
            if set(having.items()) <= set(pairs):
                key = " ".join(dict(pairs)[label] for label in labels)
                sums[key] = sums.get(key, 0) + number
        return sums

    def __call__(self, name, **having):
        """The sum of the metric's series that have these label values, or None if there are
        none."""
        return self.by(name, **having).get("")
