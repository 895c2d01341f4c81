// One shard of a group: its status, last error, offset, saved text and recent owners.
import { pauseButton, pausesOf, readShard, resumeButton, seekButton } from './actions.js'
import { groupPath, read } from './api.js'
import { charts } from './chart.js'
import { count, duration, giveLabels, groupCrumbs, heading, labelOf, moment, number, properties, stats, table, who } from './components.js'
import { jobBadge, lastRun, nextRun } from './cron.js'
import { h } from './dom.js'
import { showPauses } from './health.js'
import { lastCommit, ownerLink, statusBadge } from './shards.js'
import { headline } from './timeline.js'
import { topicLink } from './topics.js'

const RECENT_MOVES = 10

// The partition of a deleted shard is reused, so the name must match too. It may be abbreviated.
const includes = ({ topic, partition, count, name }, row) =>
  topic === row.topic && row.partition >= partition && row.partition < partition + count &&
  (name === null || row.shard === `${topic}/${name}` || (name.includes('...') && row.shard.endsWith(name.split('...').at(-1))))

function showOwners(row, rebalances, nowMs) {
  const moves = rebalances.flatMap(of => of.moves.filter(move => includes(move, row)).reverse().map(move => ({ ...move, of })))
  const hasGaps = rebalances.some(of => (of.has_more_moves || of.moved === null) && !moves.some(move => move.of === of))
  return h('section.owners', h('h2', 'Recent owners'),
    table(moves.slice(0, RECENT_MOVES), {
      Moved: move => moment(move.of.began_at, nowMs),
      'Cause.wide': move => headline(move.of),
      From: move => who(move.from),
      To: move => who(move.to),
    }, 'None recorded.'),
    hasGaps && h('p.pager.faint', 'Owners may be missing: the history does not list all moves of a large rebalance.'))
}

export async function shard(cluster, route) {
  const path = groupPath()
  const nowMs = cluster.own.clock_ms
  const [{ group, totals, shards: [row] }, policy, { rebalances }] =
    await Promise.all([readShard(path, route.shard ?? ''), read(`${path}/policy`), read(`${path}/history`)])
  const { cron, stalled } = row
  giveLabels([row.owner, ...rebalances.map(one => one.member)])
  const pauses = pausesOf(policy, row)
  return [
    groupCrumbs(group),
    heading(row.shard, statusBadge(row), row.may_change && [
      row.status === 'backing_off' && resumeButton(path, row),
      pauses.length === 0 && pauseButton(path, row),
      seekButton(path, row)]),
    h('p.lead', 'Owned by ', ownerLink(row)),
    showPauses(path, pauses, row.may_change, nowMs),
    stats(cron ? { Schedule: cron.schedule, Job: jobBadge(cron), 'Last run': lastRun(cron, nowMs), 'Next run': nextRun(cron, nowMs) }
      : { Offset: number(row.committed), 'Last commit': lastCommit(row), ...charts([path, row.shard], totals) }),
    h('section', properties({
      'Last error': row.failures && [h('pre.error', row.last_error), h('small', `${count(row.failures, 'failure')} in a row`)],
      Stalled: stalled && [stalled.location && h('pre.error', stalled.location), `silent for ${duration(stalled.silent_ms)}`],
      Strikes: [number(row.strikes), h('small', 'recent crashes of its owners')],
      'Saved text': row.metadata ? h('pre', row.metadata) : h('span.faint', 'none'),
      'End offset': row.end !== null && number(row.end),
      'Pinned to': labelOf(policy.pins.find(pin => pin.shard === row.shard)?.member),
      'Owner epoch': row.owner?.owner_epoch,
      Topic: topicLink(row.topic),
      Partition: `${row.partition}`,
    })),
    showOwners(row, rebalances, nowMs),
  ]
}
