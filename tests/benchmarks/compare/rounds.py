"""Compares systems on a machine whose speed drifts. They take turns, and a ratio divides only
samples of the same round. `measured` maps the label of each system to its samples, by round."""

import statistics

MIN_ROUNDS = 3
MAX_SPREAD = 1.5  # a ratio's maximum over its minimum
MAX_OTHER_CORES = 0.4  # leaves room for kernel threads, and for the systems that are idle


def turns(systems, rounds):
    """Every second round is reversed, so that a steady drift widens the range of a ratio around its
    true value. In a fixed order it would shift all rounds alike, and go unnoticed."""
    for i in range(rounds):
        yield from reversed(systems) if i % 2 else systems


def spread(values):
    return min(values), statistics.median(values), max(values)


def ratio(measured, figure, label, reference):
    """The minimum, median and maximum over the rounds."""
    pairs = zip(measured[label], measured[reference], strict=True)
    return spread([sample[figure] / base[figure] for sample, base in pairs])


def beats(measured, figure, label, reference):
    """Whether [label] is better both in most rounds and by the medians. In a tie these two can
    disagree. Lower is better, except for a rate."""
    sign = -1 if figure == "rate" else 1
    own, other = (statistics.median(s[figure] for s in measured[x]) for x in (label, reference))
    return sign * ratio(measured, figure, label, reference)[1] < sign and sign * own < sign * other


def is_stable(low, _median, high):
    return high <= MAX_SPREAD * low


def problems(workloads, ratios):
    """Yields the reasons not to trust a run, given `measured` of each workload, and all ratios."""
    series = [samples for measured in workloads for samples in measured.values()]
    if min(map(len, series)) < MIN_ROUNDS:
        yield f"it has fewer than {MIN_ROUNDS} rounds"
    other = max(
        statistics.median(s["other_cores"] for samples in measured.values() for s in samples)
        for measured in workloads
    )
    if other > MAX_OTHER_CORES:
        yield f"other processes or the hypervisor took {other:.1f} cores"
    unstable = sum(not is_stable(*found) for found in ratios)
    if unstable > len(ratios) / 4:
        yield f"{unstable} of {len(ratios)} ratios are unstable"
