// One group: its findings, shards, members and last rebalances.
import { pauseButton } from './actions.js'
import { groupPath, list, read } from './api.js'
import { charts } from './chart.js'
import { STATES, TYPES, after, crumbs, duration, giveColours, giveLabels, heading, nameOf, number, stats } from './components.js'
import { h } from './dom.js'
import { healthBadge, showFindings, showPauses } from './health.js'
import { showMembers } from './members.js'
import { areCronJobs, readShards, showShards, total } from './shards.js'
import { timeline } from './timeline.js'

const MEMBER_ROWS = 8
const REBALANCES = 20

const summary = (head, { rebalance_delay_ms, max_shards, health_threshold_ms }) => [
  STATES[head.state],
  TYPES[head.type] + (head.assignor ? ` (${head.assignor})` : ''),
  rebalance_delay_ms && `Rebalance delay ${duration(rebalance_delay_ms)}`,
  max_shards && `At most ${number(max_shards)} shards per member`,
  health_threshold_ms && `Health threshold ${duration(health_threshold_ms)}`,
  head.disabled_findings.length > 0 && `Disabled findings: ${head.disabled_findings.join(', ')}`,
].filter(Boolean).join(' · ')

export async function group(cluster, { name, owner, search }) {
  const path = groupPath()
  const nowMs = cluster.own.clock_ms
  const [head, page, history, policy] = await Promise.all([
    list(path, 'members', MEMBER_ROWS, { search: name?.trim(), after: after('members') }),
    readShards(path, owner?.trim()),
    read(`${path}/history`, { limit: REBALANCES }),
    read(`${path}/policy`),
  ])
  const owners = [...new Set([...head.members.map(nameOf), ...page.shards.flatMap(shard => shard.owner?.name ?? [])])]
  // The pauses of single shards are in the table, since there can be many.
  const pauses = policy.pauses.filter(pause => !pause.shard)
  giveColours(owners)
  giveLabels([...head.members, ...page.shards.map(shard => shard.owner), ...history.rebalances.map(one => one.member)])
  return [
    crumbs(['Groups', '#']),
    heading(head.group || '(no name)', healthBadge(head),
      page.may_change && pauses.every(pause => pause.topic) && pauseButton(path, {})),
    h('p.lead', summary(head, policy.settings)),
    showFindings(head),
    showPauses(path, pauses, page.may_change, nowMs),
    stats({
      Members: number(head.member_count),
      [search || owner ? 'Matching shards' : 'Shards']:
        [number(total(page.counts)), h('small', `${number(page.counts.running)} running`)],
      ...!areCronJobs(page.shards) && charts([path, owner, search], page.totals),
    }),
    h('div.columns', showShards(page, nowMs, owners), h('div', showMembers(head), timeline(history, nowMs))),
  ]
}
