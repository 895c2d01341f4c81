// Small charts of the lag and progress of a part of a group. The leader has a history only of whole
// groups, so the page samples the totals of each refresh.
import { duration, number, perSecond } from './components.js';
import { h } from './dom.js';

const WINDOW_MS = 300e3;
const RATE_MS = 5000; // rates are averages over Kafka's default commit interval

let series = { key: null, samples: [] };

// The jump of a seek is no progress.
export function resetSparklines() {
  series.key = null;
}

// Offsets per second up to the sample [latest], or null if no earlier one can be compared with it.
function progressRate(earlier, latest) {
  // The sums of different sets of shards cannot be compared.
  const lastOfOtherSet = earlier.findLastIndex((old) => old.offset_count !== latest.offset_count);
  const comparable = earlier.slice(lastOfOtherSet + 1);
  if (comparable.length === 0) {
    return null;
  }
  const base = comparable.findLast((old) => latest.at - old.at >= RATE_MS) ?? comparable[0];
  const progress = Number(BigInt(latest.committed) - BigInt(base.committed));
  return (Math.max(0, progress) * 1000) / (latest.at - base.at);
}

function addSample(key, { lag, committed, offset_count }) {
  if (series.key !== key) {
    series = { key, samples: [] };
  }
  const latest = { at: performance.now(), lag, committed, offset_count };
  const earlier = series.samples.filter((old) => latest.at - old.at < WINDOW_MS);
  latest.rate = progressRate(earlier, latest);
  series.samples = [...earlier, latest];
}

// Draws in a square of size 1, which the style sheet stretches. Its y axis points down.
function sparkline(samples, name, spanMs, peak) {
  const coordinates = samples.map((sample) => {
    const x = (sample.at - samples[0].at) / spanMs;
    const y = 1 - Number(sample[name]) / (peak || 1);
    return `${x},${y}`;
  });
  const points = coordinates.join(' ');
  return h(
    'svg',
    { viewBox: '0 0 1 1', preserveAspectRatio: 'none', 'aria-hidden': true },
    h('polygon', { points: `0,1 ${points} 1,1` }),
    h('polyline', { points }),
  );
}

// Shows the field [name] of the samples, or the text [unknown] if the latest one lacks it.
function chart(name, format, unknown) {
  const latest = series.samples.at(-1);
  if (latest[name] == null) {
    return ['–', h('small', unknown)];
  }
  const value = format(latest[name]);
  const samples = series.samples.filter((sample) => sample[name] != null);
  const spanMs = Math.round(latest.at - samples[0].at);
  if (spanMs === 0) {
    return [h('div.sparkline', value), h('small', 'measuring…')];
  }
  const peak = Math.max(...samples.map((sample) => Number(sample[name])));
  return [
    h('div.sparkline', value, sparkline(samples, name, spanMs, peak)),
    h('small', `peak ${format(peak)} in ${duration(spanMs)}`),
  ];
}

// Adds [totals] as a sample, and returns entries for stats(). A new [key] starts a new series.
export function sparklines(key, totals) {
  addSample(JSON.stringify(key), totals);
  const entries = { Lag: chart('lag', number, 'no end offset') };
  if (totals.time_lag_ms !== null) {
    entries['Time lag'] = duration(totals.time_lag_ms);
  }
  entries.Progress = chart('rate', perSecond, 'measuring…');
  return entries;
}
