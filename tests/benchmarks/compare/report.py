"""Turns results into plots, and into the parts of the page of benchmarks that stand between
`<!-- measured: NAME -->` and `<!-- end -->`."""

import json
import re

import matplotlib
from matplotlib.figure import Figure
from matplotlib.patches import Patch

from tests.benchmarks.compare import rounds
from tests.benchmarks.generator import ROOT

PAGE = "reference/benchmarks.md"
BLOCK = re.compile(r"(<!-- measured: (\S+) -->\n).*?(<!-- end -->)", re.S)
TITLES = {
    "rate": "requests/s",
    "p50_ms": "p50 latency, ms",
    "p99_ms": "p99 latency, ms",
    "cpu_us": "CPU per request, µs",
    "memory_mib": "memory, MiB",
    "entries": "log entries/s",
    "seconds": "seconds",
    "generator_cores": "generator, cores",
    "idle_cores": "idle, cores",
    "loop_cores": "loop utilization",
    "log_commit_ms": "log commit, ms",
    "disk_write_ms": "disk write, ms",
    "state_mib": "state, MiB",
    "leader_mib": "leader's resident memory, MiB",
}
# For each workload: its title, and the figures that are plotted and ranked.
COMPARED = {
    "commit-1": ("commit, 1 client", ("rate", "p99_ms", "cpu_us")),
    "commit-64": ("commit, 64 clients", ("rate", "p99_ms", "cpu_us")),
    "heartbeat": ("heartbeat", ("p99_ms", "cpu_us", "memory_mib")),
    "failover": ("failover", ("seconds",)),
}
SPEED, HEADROOM = ("rate", "p50_ms", "p99_ms", "cpu_us"), ("generator_cores", "idle_cores")
# For each table: the heading of its labels, and its figures.
TABLES = {
    "commit-1": ("system", SPEED + HEADROOM),
    "commit-64": ("system", SPEED + HEADROOM),
    "heartbeat": ("system", SPEED + ("entries", "memory_mib") + HEADROOM),
    "failover": ("system", ("seconds",)),
    "capacity": (
        "offered/s",
        ("rate", "p99_ms", "loop_cores", "log_commit_ms", "disk_write_ms", "idle_cores"),
    ),
    "state": ("contents", ("state_mib", "leader_mib")),
}
# For each column of the ratios: Roster's row, the workload and the figure.
RATIOS = {
    "commit, 1 client: requests/s": ("Roster", "commit-1", "rate"),
    "commit, 1 client: CPU": ("Roster", "commit-1", "cpu_us"),
    "commit, 64 clients: requests/s": ("Roster", "commit-64", "rate"),
    "commit, 64 clients: CPU": ("Roster", "commit-64", "cpu_us"),
    "heartbeat: CPU": ("Roster", "heartbeat", "cpu_us"),
    "long poll: CPU": ("Roster, long poll", "heartbeat", "cpu_us"),
}
COLORS = {3: "#2b6cb0", 1: "#dd9a3c"}  # by the number of copies


def number(value):
    """Three significant digits from 100 on, and two below."""
    return f"{float(f'{value:.3g}'):,.0f}" if value >= 10 else f"{round(value, 3):.2g}"


def spread(samples, figure):
    return rounds.spread([sample[figure] for sample in samples])


def cell(samples, figure):
    if figure not in samples[0]:
        return "–"
    low, median, high = map(number, spread(samples, figure))
    return median if low == high or figure in HEADROOM else f"{median} ({low}–{high})"


def table(heading, rows):
    lines = [heading, ["---"] * len(heading), *rows]
    return "\n".join(f"| {' | '.join(map(str, line))} |" for line in lines)


def ratios(results):
    """Returns {label: {column: Roster's figure divided by that system's}} for what was measured."""
    rows = {}
    for column, (roster, workload, figure) in RATIOS.items():
        measured = results["samples"].get(workload, {})
        for label in measured:
            if roster in measured and not label.startswith("Roster"):
                rows.setdefault(label, {})[column] = rounds.ratio(measured, figure, roster, label)
    return rows


def ratio_cell(ratio):
    if not ratio:
        return "–"
    low, median, high = map(number, ratio)
    return f"{median} ({low}–{high})" + ("" if rounds.is_stable(*ratio) else " **unstable**")


def ratio_table(results):
    return table(
        ("Roster, divided by", *RATIOS),
        [
            (label, *(ratio_cell(row.get(column)) for column in RATIOS))
            for label, row in ratios(results).items()
        ],
    )


def verdict(results):
    metered = [m for name, m in results["samples"].items() if name not in ("failover", "state")]
    if not metered:
        return "The run has no samples that would show drift or other load."
    found = [ratio for row in ratios(results).values() for ratio in row.values()]
    if problems := "; ".join(rounds.problems(metered, found)):
        return f"**This run cannot be trusted:** {problems}. Repeat it in full on an idle machine."
    return "The run has passed the checks for drift and other load."


def losses(results):
    """Yields a row for each figure in which another product beats Roster's three nodes."""
    roster = "Roster"
    for workload, (title, _) in COMPARED.items():
        measured = results["samples"].get(workload, {})
        for figure in TABLES[workload][1]:
            is_fixed = (workload, figure) == ("heartbeat", "rate")
            if roster not in measured or figure in (*HEADROOM, "entries") or is_fixed:
                continue
            medians = {label: spread(samples, figure)[1] for label, samples in measured.items()}
            better = [
                f"{label}: {number(median)}"
                for label, median in medians.items()
                if rounds.beats(measured, figure, label, roster)
                and not label.startswith(("Roster", "floor"))
            ]
            if better:
                yield title, TITLES[figure], number(medians[roster]), "; ".join(better)


def block(results, name):
    if name == "machine":
        return (
            "Measured on {date} on a {kind} with {cores} cores ({cpu}), {memory_gib} GiB, "
            "{file_system}, {os} and Linux {kernel}.\nFigures are the median "
            "(minimum–maximum) of {samples} samples of {seconds:g} s.\n{verdict}"
        ).format(
            kind="virtual machine" if results["machine"]["is_virtual"] else "machine",
            verdict=verdict(results),
            date=results["date"],
            **results["machine"],
            **results["options"],
        )
    if name == "systems":
        return table(
            ("system", "version", "copies", "an acknowledged write is"),
            [(label, *facts.values()) for label, facts in results["systems"].items()],
        )
    if name == "jit" and "Kafka" in results["samples"].get("commit-64", {}):
        return (
            f"After a warm-up of {results['options']['warm_up']:g} s, Kafka's JIT compilers "
            f"still used {cell(results['samples']['commit-64']['Kafka'], 'jit_cores')} cores "
            "with 64 clients."
        )
    if name == "ratios":
        return ratio_table(results)
    if name == "losses":
        return table(("workload", "figure", "Roster", "better"), losses(results))
    if name not in results["samples"]:
        return "Not measured."
    heading, figures = TABLES[name]
    image = f"![Bar chart](../pictures/benchmark-{name}.svg)\n\n" if name in COMPARED else ""
    return image + table(
        (heading, *map(TITLES.get, figures)),
        [
            (label, *(cell(samples, figure) for figure in figures))
            for label, samples in results["samples"][name].items()
        ],
    )


def plot(results, workload):
    """One panel for each figure, with bars for the medians and whiskers for the ranges."""
    measured, figures = results["samples"][workload], COMPARED[workload][1]
    copies = [results["systems"][label]["copies"] for label in measured]
    drawing = Figure(figsize=(9, 0.9 + 0.27 * len(measured)), layout="constrained")
    panels = drawing.subplots(1, len(figures), sharey=True, squeeze=False)[0]
    for panel, figure in zip(panels, figures):
        spreads = [spread(samples, figure) for samples in measured.values()]
        for row, (low, median, high) in enumerate(spreads):
            panel.barh(row, median, color=COLORS[copies[row]])
            panel.plot((low, high), (row, row), color="black", linewidth=1)
            panel.annotate(
                number(median), (high, row), (4, 0), textcoords="offset points", va="center"
            )
        panel.set_xlim(0, 1.25 * max(high for _, _, high in spreads))
        panel.set_xticks([])
        panel.set_title(
            f"{TITLES[figure]}\n{'higher' if figure == 'rate' else 'lower'} is better",
            loc="left",
            fontsize=10,
        )
        panel.spines[["top", "right", "bottom"]].set_visible(False)
    panels[0].set_yticks(range(len(measured)), measured)
    panels[0].invert_yaxis()
    for text in panels[0].get_yticklabels():
        text.set_fontweight("bold" if text.get_text().startswith("Roster") else "normal")
    if len(set(copies)) > 1:
        drawing.legend(
            [Patch(color=color) for color in COLORS.values()],
            ["3 copies", "1 copy"],
            loc="upper left",
            frameon=False,
            fontsize=9,
        )
    return drawing


def write(results, folder):
    """Writes the results, the plots and the page into a folder with the layout of docs/."""
    for name in ("reference", "pictures"):
        (folder / name).mkdir(parents=True, exist_ok=True)
    text = re.sub(
        r"{[^{}]*}", lambda leaf: " ".join(leaf[0].split()), json.dumps(results, indent=1)
    )  # one line per sample
    (folder / "reference/benchmarks.json").write_text(text + "\n")
    matplotlib.rcParams.update({"svg.fonttype": "none", "svg.hashsalt": "roster"})
    for workload in COMPARED.keys() & results["samples"]:
        plot(results, workload).savefig(
            folder / f"pictures/benchmark-{workload}.svg", metadata={"Date": None}
        )
    text = BLOCK.sub(
        lambda found: f"{found[1]}\n{block(results, found[2])}\n\n{found[3]}",
        (ROOT / "docs" / PAGE).read_text(encoding="utf-8"),
    )
    (folder / PAGE).write_text(text, encoding="utf-8")
