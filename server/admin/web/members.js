// The table of a group's members, and the view of one member.
import { drainButton, undrainButton } from './actions.js'
import { groupPath, read, route } from './api.js'
import { charts } from './chart.js'
import {
  badge, clientOf, colourOf, duration, giveLabels, groupCrumbs, heading, labelOf, memberLink, nameOf, number, pager,
  properties, search, stats, table, unavailable,
} from './components.js'
import { h } from './dom.js'
import { areCronJobs, readShards, showShards, total } from './shards.js'
import { topicLink } from './topics.js'

const STATES = { revoking: 'Revoking', waiting: 'Awaits shards', fenced: 'Removed', away: 'Away' }
const ROLES = { spare: 'Spare', draining: 'Draining', drained: 'Drained' }
const PROTOCOLS = { worker: 'HTTP worker', consumer: 'Kafka consumer (KIP-848)', classic: 'Kafka client (classic protocol)' }

const sizeOf = member => member.assignment?.reduce((sum, of) => sum + of.partitions.length, 0)
const badges = ({ role, state }) => [ROLES[role], STATES[state]].map(text => text && badge('busy', text))

export const showMembers = ({ members, member_count, next }) => h('section.members',
  h('div.tools', h('h2', 'Members'), search('name', 'Search members…', { 'data-pager': 'members' })),
  members.length === member_count && members.some(sizeOf) && h('div.bar', members.filter(sizeOf).map(member =>
    h(`i.${colourOf(nameOf(member))}`, { 'data-grow': sizeOf(member), 'data-key': member.member_id }))),
  table(members, {
    Member: member => [memberLink(nameOf(member), member.member_id), ' ', badges(member), h('small', clientOf(member))],
    'Shards.number': member => number(sizeOf(member)),
  }, route().name ? 'No member matches.' : 'This group has no members.'),
  pager('members', next))

export async function member(cluster, { member: name = '', search }) {
  const path = groupPath()
  const { group, members: [found] } = await read(path, { member: name, limit: 1 })
  if (!name || !found) return [groupCrumbs(group), unavailable(`This group has no member "${name}". It may have left.`)]
  const page = await readShards(path, found.member_id)
  giveLabels([found])
  return [
    groupCrumbs(group),
    heading(labelOf(nameOf(found)), badges(found), ['draining', 'drained'].includes(found.role)
      ? page.may_change && undrainButton(path, found) : page.may_drain && drainButton(path, found)),
    h('p.lead', PROTOCOLS[found.protocol]),
    stats({
      [search ? 'Matching shards' : 'Shards']: number(total(page.counts)),
      ...!areCronJobs(page.shards) && charts([path, name, search], page.totals),
    }),
    h('div.columns', showShards(page, cluster.own.clock_ms), h('section', properties({
      'Member id': found.member_id,
      Client: clientOf(found),
      Address: found.address,
      Rack: found.rack,
      Topics: found.subscribed_topics?.map(topicLink),
      Pattern: found.subscribed_regex,
      Capacity: found.capacity?.toString(),
      Epoch: found.epoch,
      'Session timeout': found.session_timeout_ms > 0 && duration(found.session_timeout_ms),
      'Rebalance timeout': duration(found.rebalance_timeout_ms),
    }))),
  ]
}
