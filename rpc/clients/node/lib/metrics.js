'use strict';
// A worker's metrics. They have the same names in each library, and in `rosterctl work`.

const CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

// Each row has a field of the worker's status, and the type, name and help text of its metric.
// prettier-ignore
const METRICS = [
  ['ready', 'gauge', 'roster_work_ready', '1 if /readyz succeeds.'],
  ['leaseValid', 'gauge', 'roster_work_lease_valid', '1 if the lease permits work.'],
  ['shardCount', 'gauge', 'roster_work_shards', 'Shards that the worker holds.'],
  ['failingShardCount', 'gauge', 'roster_work_failing_shards',
    'Shards whose work is failing.'],
  ['stalledShardCount', 'gauge', 'roster_work_stalled_shards',
    'Shards whose work is stalled.'],
  ['startCount', 'counter', 'roster_work_starts_total',
    'Times that work on a shard was started.'],
  ['failureCount', 'counter', 'roster_work_failures_total', 'Times that work on a shard failed.'],
  ['heartbeatCount', 'counter', 'roster_work_heartbeats_total', 'Accepted heartbeats.'],
  ['requestFailureCount', 'counter', 'roster_work_request_failures_total',
    'Heartbeats without a successful response.'],
  ['contactLossCount', 'counter', 'roster_work_contact_losses_total',
    'Times that the lease was not renewed in time.'],
];

function metricsOf(status, group) {
  return METRICS.map(([field, type, name, help]) => ({
    name,
    type,
    help,
    labels: { group },
    value: Number(status[field]),
  }));
}

// Returns Prometheus's text format. The metrics may be those of several workers, and the format
// requires that all samples of one name stand together.
function formatMetrics(metrics) {
  const lines = [];
  for (const [, type, name, help] of METRICS) {
    lines.push(`# HELP ${name} ${help}`, `# TYPE ${name} ${type}`);
    for (const { labels, value } of metrics.filter((metric) => metric.name === name)) {
      lines.push(`${name}{group="${escapeLabel(labels.group)}"} ${value}`);
    }
  }
  return `${lines.join('\n')}\n`;
}

function escapeLabel(value) {
  return value.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n');
}

module.exports = { CONTENT_TYPE, formatMetrics, metricsOf };
