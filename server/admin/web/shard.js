// One shard of a group: its status, last error, offset and saved text.
import { pauseButton, pausesOf, readShard, resumeButton, seekButton } from './actions.js'
import { groupPath, read } from './api.js'
import { charts } from './chart.js'
import { count, duration, groupCrumbs, heading, moment, number, properties, stats } from './components.js'
import { h } from './dom.js'
import { showPauses } from './health.js'
import { cronOf, lastCommit, ownerLink, statusBadge } from './shards.js'
import { topicLink } from './topics.js'

function cronStats({ last, result, next }, nowMs) {
  const time = at => (at ? [moment(at, nowMs), h('small', new Date(at).toLocaleString())] : 'never')
  return { 'Last run': time(last), Result: result, 'Next run': time(next) }
}

export async function shard(cluster, route) {
  const path = groupPath()
  const nowMs = cluster.own.clock_ms
  const [{ group, totals, shards: [row] }, policy] =
    await Promise.all([readShard(path, route.shard ?? ''), read(`${path}/policy`)])
  const pauses = pausesOf(policy, row)
  return [
    groupCrumbs(group),
    heading(row.shard, statusBadge(row), row.may_change && [
      row.status === 'backing_off' && resumeButton(path, row),
      pauses.length === 0 && pauseButton(path, row),
      seekButton(path, row)]),
    h('p.lead', 'Owned by ', ownerLink(row)),
    showPauses(path, pauses, row.may_change, nowMs),
    stats(cronOf(row) ? cronStats(cronOf(row), nowMs)
      : { Offset: number(row.committed), 'Last commit': lastCommit(row), ...charts([path, row.shard], totals) }),
    h('section', properties({
      'Last error': row.failures && [h('pre.error', row.last_error), h('small', `${count(row.failures, 'failure')} in a row`)],
      'Saved text': row.metadata ? h('pre', row.metadata) : h('span.faint', 'none'),
      'End offset': row.end !== null && number(row.end),
      'Time lag': row.time_lag_ms !== null && duration(row.time_lag_ms),
      'Pinned to': policy.pins.find(pin => pin.shard === row.shard)?.member,
      'Owner epoch': row.owner?.owner_epoch,
      Topic: topicLink(row.topic),
      Partition: `${row.partition}`,
    })),
  ]
}
