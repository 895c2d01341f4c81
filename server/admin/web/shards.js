// The table of a group's shards. The node searches, filters and sorts all of them.
import { groupLink, link, read, route } from './api.js'
import { after, ago, badge, labelOf, lagOf, memberLink, number, pager, search, table, who } from './components.js'
import { lastRun, nextRun } from './cron.js'
import { h } from './dom.js'

const ROWS = 25
const MARKED_MS = 4000 // how long a shard stands out after it has moved
const STATUSES = {
  failing: ['bad', 'Failing'],
  backing_off: ['bad', 'Backing off'],
  stalled: ['bad', 'Stalled'],
  unowned: ['bad', 'Unowned'],
  paused: ['busy', 'Paused'],
  moving: ['busy', 'Moving'],
  running: ['good', 'Running'],
  inactive: ['idle', 'Inactive'],
}
const SORTS = { Shard: 'name', Status: 'status', Offset: '-offset', Lag: '-lag', 'Last commit': '-age', 'Last run': '-offset' }

export const statusBadge = shard => badge(...STATUSES[shard.status])
export const ownerLink = ({ owner }) => (owner ? memberLink(owner.name, owner.member_id) : who(null))
export const lastCommit = shard => (shard.commit_age_ms === null ? 'never' : ago(shard.commit_age_ms))
export const total = counts => Object.values(counts).reduce((sum, n) => sum + n, 0)

export const areCronJobs = shards => shards.some(shard => shard.cron) && shards.every(shard => shard.cron || !shard.metadata)

let seen = new Map() // for each shard on the screen: its owner, and when that changed

function markMoves(path, shards) {
  seen = new Map(shards.map(shard => {
    const key = `${path}/${shard.shard}`
    const owner = shard.owner?.member_id
    const last = seen.get(key) ?? { owner, at: -Infinity }
    const at = last.owner === owner ? last.at : performance.now()
    shard.hasMoved = performance.now() - at < MARKED_MS
    return [key, { owner, at }]
  }))
}

export async function readShards(path, owner) {
  const { search, status, sort } = route()
  const page = await read(`${path}/shards`, { search: search?.trim(), member: owner, status, sort, after: after('pages'), limit: ROWS })
  markMoves(path, page.shards)
  return page
}

function statusFilters(counts) {
  const current = route().status ?? ''
  const filter = (status, kind, text, n) => h(`a.badge.${kind}`,
    { href: link({ status, pages: null }), 'data-key': status, 'aria-current': status === current }, `${text} ${number(n)}`)
  return h('nav.filters', { 'aria-label': 'Filter by status' }, filter('', 'idle', 'All', total(counts)),
    Object.entries(STATUSES).map(([status, look]) => (counts[status] > 0 || status === current) && filter(status, ...look, counts[status])))
}

const offsetColumns = hasLag => ({
  'Offset.number.wide': shard => h('span', { title: shard.metadata }, number(shard.committed)),
  ...hasLag && { 'Lag.number.wide': lagOf },
  'Last commit.number.wide.faint': lastCommit,
})

const cronColumns = nowMs => ({
  'Last run.number.wide': shard => lastRun(shard.cron, nowMs),
  'Next run.number.wide': shard => nextRun(shard.cron, nowMs),
})

// [owners] are suggestions for the owner filter. Without them, the table is that of one member.
export const showShards = ({ shards, counts, totals, next }, nowMs, owners) => h('section.shards',
  h('div.tools', h('h2', 'Shards'), search('search', 'Search shards…'),
    owners && [search('owner', 'Owner…', { list: 'owners' }),
      h('datalist', { id: 'owners' }, owners.map(value => h('option', { value, label: labelOf(value) })))]),
  statusFilters(counts),
  table(shards, {
    Shard: ({ shard, topic, last_error }) => [
      h('a.name', { href: groupLink('shard', { shard }) }, h('span.faint', `${topic}/`), h('wbr'), h('b', shard.split('/')[1])),
      last_error && h('small.error.excerpt', last_error)],
    Status: statusBadge,
    ...owners && { 'Owner.owner': ownerLink },
    ...areCronJobs(shards) ? cronColumns(nowMs) : offsetColumns(totals.lag !== null),
  }, route().search || route().owner || route().status ? 'No shard matches.' : 'No shards.',
  { classOf: shard => (shard.hasMoved ? 'moved' : ''), sorts: SORTS, order: route().sort ?? 'status' }),
  pager('pages', next))
