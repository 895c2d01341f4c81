// A chart of one value over time, with marked events. Positions are percentages, so the style
// sheet decides its size.
import { clock, compact, roundUp } from './components.js';
import { h } from './dom.js';

const MINUTE_MS = 60e3;
const SPAN_MIN_MS = 10e3;
const TICKS_MS = [5, 10, 15, 30, 60, 120, 300, 600, 900, 1800].map((seconds) => seconds * 1000);
const TICKS_MAX = 4.5; // on average; a phone has no room for more labels
const LAST_TICK = 0.95; // the label of a later one would stick out
const MARK_DISTANCE = 0.025; // events that are closer share a mark
const EVENTS_PER_TIP = 5;

const percent = (fraction) => `${(100 * fraction).toFixed(2)}%`;

// Its x() maps a time to a position between 0 and 1.
export function timeAxis(firstMs, endMs) {
  const spanMs = Math.max(endMs - firstMs, SPAN_MIN_MS);
  const tickMs = TICKS_MS.find((ms) => spanMs / ms <= TICKS_MAX) ?? TICKS_MS.at(-1);
  const beginMs = endMs - spanMs;
  const x = (ms) => Math.min(Math.max((ms - beginMs) / spanMs, 0), 1);
  return { beginMs, tickMs, x };
}

function showTimeTicks({ beginMs, tickMs, x }) {
  const style = tickMs < MINUTE_MS ? 'medium' : 'short';
  const ticks = [];
  for (let ms = Math.ceil(beginMs / tickMs) * tickMs; x(ms) <= LAST_TICK; ms += tickMs) {
    const at = percent(x(ms));
    ticks.push(
      h('line', { x1: at, x2: at, y1: '100%', y2: '104%' }),
      h('text', { x: at, y: '100%', dy: 18 }, clock(ms, style)),
    );
  }
  return h('g.times', ticks);
}

function showValueTicks(top) {
  const ticks = [0, 0.5, 1].map((fraction) => {
    const y = percent(1 - fraction);
    return [
      h('line', { x2: '100%', y1: y, y2: y }),
      h('text', { x: -6, y, dy: 4 }, compact(top * fraction)),
    ];
  });
  return h('g.values', ticks);
}

// Splits the points where a value is unknown.
function knownRuns(points) {
  const runs = [[]];
  for (const point of points) {
    if (point.value === null) {
      runs.push([]);
    } else {
      runs.at(-1).push(point);
    }
  }
  return runs.filter((run) => run.length > 0);
}

// Draws in a square of size 1, which is stretched. Its y axis points down.
function showCurve(points, { x }, top) {
  const shapes = knownRuns(points).map((run) => {
    const start = { endMs: run[0].beginMs, value: run[0].value };
    const line = [start, ...run].map(({ endMs, value }) => `${x(endMs)},${1 - value / top}`);
    const area = [`${x(start.endMs)},1`, ...line, `${x(run.at(-1).endMs)},1`];
    return [h('polygon', { points: area.join(' ') }), h('polyline', { points: line.join(' ') })];
  });
  return h('svg', { viewBox: '0 0 1 1', preserveAspectRatio: 'none' }, shapes);
}

function showTips(points, { x }, format) {
  const columns = points.map(({ beginMs, endMs, value }) => {
    const text = value === null ? 'Unknown' : format(value);
    return h('rect', {
      x: percent(x(beginMs)),
      width: percent(x(endMs) - x(beginMs)),
      height: '100%',
      'data-tip': `${text}\n${clock(beginMs)} – ${clock(endMs)}`,
    });
  });
  return h('g', columns);
}

function groupNearby(events, { beginMs, x }) {
  const groups = [];
  for (const event of events.filter(({ ms }) => ms >= beginMs)) {
    const last = groups.at(-1);
    if (last && x(event.ms) - x(last[0].ms) < MARK_DISTANCE) {
      last.push(event);
    } else {
      groups.push([event]);
    }
  }
  return groups;
}

function showMark(events, { x }) {
  const lines = events.slice(0, EVENTS_PER_TIP).map(({ ms, text }) => `${clock(ms)} ${text}`);
  if (events.length > EVENTS_PER_TIP) {
    lines.push(`and ${events.length - EVENTS_PER_TIP} more`);
  }
  const at = percent(x(events[0].ms));
  return h(
    'g.mark',
    { 'data-tip': lines.join('\n') },
    h('line', { x1: at, x2: at, y1: -6, y2: '100%' }),
    h('circle', { cx: at, cy: -7, r: 3.5 }),
  );
}

// [points] are {beginMs, endMs, value}, and [events] {ms, text}, both the oldest first. An unknown
// value is null. format() turns any other into text.
export function chart({ name, points, events, axis, format }) {
  const peak = Math.max(...points.map(({ value }) => value ?? 0));
  const top = 2 * roundUp(peak / 2 || 1); // so that the middle tick is a round number too
  const label = `${name} since ${clock(points[0].beginMs)}, with a peak of ${format(peak)}`;
  const marks = groupNearby(events, axis).map((nearby) => showMark(nearby, axis));
  const picture = h(
    'svg',
    { role: 'img', 'aria-label': label },
    showValueTicks(top),
    showTimeTicks(axis),
    showCurve(points, axis, top),
    showTips(points, axis, format),
    h('g', marks),
  );
  return h('div.chart', picture);
}
