// The last hour of a group's lag and progress, as the leader has recorded it.
import { chart, timeAxis } from './chart.js';
import { clock, duration, number, perSecond } from './components.js';
import { h } from './dom.js';
import { headline } from './timeline.js';

const WHOLE_HOUR_MS = 3590e3;
// Commits come in bursts, such as with a worker's heartbeats. Rates are means over this time.
const SMOOTHING_MS = 30e3;

function pointsOf(samples, field) {
  return samples.map((sample) => {
    const endMs = Date.parse(sample.ended_at);
    const value = sample[field] === null ? null : Number(sample[field]);
    return { beginMs: endMs - sample.duration_ms, endMs, value };
  });
}

// The mean of the known values between two times, or null.
function meanBetween(points, fromMs, toMs) {
  let sum = 0;
  let knownMs = 0;
  for (const { beginMs, endMs, value } of points) {
    const overlapMs = Math.min(endMs, toMs) - Math.max(beginMs, fromMs);
    if (value !== null && overlapMs > 0) {
      sum += value * overlapMs;
      knownMs += overlapMs;
    }
  }
  return knownMs > 0 ? sum / knownMs : null;
}

// A long interval gets a second point, where the mean has reached its value. Without it, a sudden
// stop would be drawn as a slow decline.
function splitIfIdle(point) {
  const settledMs = point.beginMs + SMOOTHING_MS;
  if (point.value !== 0 || point.endMs <= settledMs) {
    return [point];
  }
  return [
    { ...point, endMs: settledMs },
    { ...point, beginMs: settledMs },
  ];
}

function smooth(points) {
  return points.flatMap(splitIfIdle).map((point) => {
    const value = meanBetween(points, point.endMs - SMOOTHING_MS, point.endMs);
    return { ...point, value };
  });
}

function eventOf(rebalance) {
  const member = rebalance.member && { display_name: rebalance.member };
  const text = h('span', headline({ ...rebalance, member })).textContent;
  return { ms: Date.parse(rebalance.began_at), text };
}

function showPeriod(firstMs, nowMs, isRestricted) {
  if (nowMs - firstMs >= WHOLE_HOUR_MS) {
    return h('span', 'Last hour');
  }
  const reason = isRestricted
    ? 'Earlier values include a topic that you may not describe.'
    : 'The leader records up to an hour. A new leader starts anew.';
  return h('span', { 'data-tip': reason }, `Since ${clock(firstMs, 'short')}`);
}

// Returns entries for stats(). [history] must have a sample. [lagMs] is the current time lag.
export function historyCharts(history, lagMs) {
  const lags = pointsOf(history.samples, 'lag');
  const rates = smooth(pointsOf(history.samples, 'rate'));
  const events = history.rebalances.map(eventOf);
  const firstMs = lags[0].beginMs;
  const nowMs = Date.parse(history.reported_at);
  const axis = timeAxis(firstMs, nowMs);
  const hasMarks = events.some(({ ms }) => ms >= axis.beginMs);

  function tile({ name, points, format, note, unknown }) {
    if (points.every(({ value }) => value === null)) {
      return ['–', h('small', unknown)];
    }
    const { value } = points.at(-1);
    const period = showPeriod(firstMs, nowMs, history.restricted);
    return [
      h('div.latest', value === null ? '–' : format(value), h('small', note)),
      h('small.key', hasMarks && h('span.rebalance', 'Rebalance'), period),
      chart({ name, points, events, axis, format }),
    ];
  }

  function lagTile() {
    const hasTimeLag = lagMs !== null;
    if (hasTimeLag && lags.every(({ value }) => value === null)) {
      return [duration(lagMs), h('small', 'Time lag of the slowest shard')];
    }
    const note = hasTimeLag && `Time lag ${duration(lagMs)}`;
    return tile({ name: 'Lag', points: lags, format: number, note, unknown: 'no end offset' });
  }

  return {
    Lag: lagTile(),
    Progress: tile({
      name: 'Progress',
      points: rates,
      format: perSecond,
      note: 'committed offsets',
      unknown: 'no commits seen',
    }),
  };
}
