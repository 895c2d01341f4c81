// Small charts of lag and progress. The node keeps no time series, so the page samples the totals
// of each refresh.
import { duration, number } from './components.js'
import { h } from './dom.js'

const WINDOW_MS = 300e3
const RATE_MS = 5000 // rates are averages over Kafka's default commit interval

let series = { key: null, samples: [] }

// The jump of a seek is no progress.
export function resetCharts() {
  series.key = null
}

function sample(key, { lag, committed, offsets }) {
  const at = performance.now()
  const samples = series.key === key ? series.samples.filter(old => at - old.at < WINDOW_MS) : []
  // The sums of different sets of shards cannot be compared.
  const comparable = samples.slice(samples.findLastIndex(old => old.offsets !== offsets) + 1)
  const base = comparable.findLast(old => at - old.at >= RATE_MS) ?? comparable[0]
  const rate = base && Math.max(0, Number(BigInt(committed) - BigInt(base.committed))) * 1000 / (at - base.at)
  series = { key, samples: [...samples, { at, lag, committed, offsets, rate }] }
  return series.samples
}

function chart(all, name, format, unknown) {
  const samples = all.filter(one => one[name] != null)
  if (all.at(-1)[name] == null) return ['–', h('small', unknown)]
  const spanMs = Math.round(samples.at(-1).at - samples[0].at)
  const peak = Math.max(...samples.map(one => Number(one[name])))
  const points = samples.map(one => `${(one.at - samples[0].at) / spanMs},${1 - Number(one[name]) / (peak || 1)}`).join(' ')
  return [
    h('div.chart', format(samples.at(-1)[name]), spanMs > 0 &&
      h('svg', { viewBox: '0 0 1 1', preserveAspectRatio: 'none', 'aria-hidden': true },
        h('polygon', { points: `0,1 ${points} 1,1` }), h('polyline', { points }))),
    h('small', spanMs > 0 ? `peak ${format(peak)} in ${duration(spanMs)}` : 'measuring…'),
  ]
}

// Returns entries for stats(). A new [key] starts a new series.
export function charts(key, totals) {
  const samples = sample(JSON.stringify(key), totals)
  const perSecond = rate => `${rate.toLocaleString('en', { notation: 'compact' })}/s`
  return {
    Lag: chart(samples, 'lag', number, 'no end offset'),
    ...totals.lag_ms !== null && { 'Time lag': duration(totals.lag_ms) },
    Progress: chart(samples, 'rate', perSecond, 'measuring…'),
  }
}
