// The first screen: the findings of all unhealthy groups, then the list of groups.
import { groupKey, groupLink, link, list } from './api.js'
import { STATES, TYPES, after, choice, count, number, pager, search, table } from './components.js'
import { h } from './dom.js'
import { bySeverity, healthBadge, showFinding } from './health.js'

const ROWS = 25
const FINDING_ROWS = 10
const UNHEALTHY_GROUPS = 500 // read for the findings

const linkTo = group => h('a.name', { href: groupLink('group', { group: groupKey(group) }) }, group.group || '(no name)')

export const groupTable = (groups, none) => table(groups, {
  Group: linkTo,
  Health: healthBadge,
  'State.wide.faint': group => STATES[group.state],
  'Kind.wide.faint': group => TYPES[group.type],
  'Members.number': group => number(group.member_count),
  'Offsets.number.wide': group => number(group.offset_count),
}, none)

function showUnhealthy({ groups, next }) {
  const findings = groups.flatMap(group => group.findings.map(finding => ({ ...finding, of: group }))).sort(bySeverity)
  return groups.length > 0 && h('section.findings', { 'data-key': 'findings' },
    h('h2', next !== null && 'At least ', count(groups.length, 'unhealthy group')),
    findings.slice(0, FINDING_ROWS).map(({ of, ...finding }) => showFinding({ ...finding, group: groupKey(of), label: linkTo(of) })),
    findings.length > FINDING_ROWS && h('nav.pager', count(findings.length - FINDING_ROWS, 'more finding'),
      h('a.button', { href: link({ healthy: 'false', pages: null }) }, 'List unhealthy groups')))
}

// Lists the unhealthy groups, then the healthy ones, whose cursors have the prefix "h".
async function listUnhealthyFirst(query, cursor = '') {
  const part = (healthy, rows, after) => list('groups', 'groups', rows, { ...query, healthy, after })
  const isPast = cursor.startsWith('h')
  const first = isPast ? { groups: [] } : await part('false', ROWS, cursor)
  if (first.groups.length === ROWS) return { ...first, next: first.next ?? 'h' }
  const rest = await part('true', ROWS - first.groups.length, isPast && cursor.slice(1))
  return { groups: [...first.groups, ...rest.groups], next: rest.next && `h${rest.next}` }
}

export async function groups({ totals, nodes }, { search: text, healthy, state, type }) {
  const query = { search: text?.trim(), healthy, state, type, after: after('pages') }
  const [unhealthy, page] = await Promise.all([
    list('groups', 'groups', UNHEALTHY_GROUPS, { healthy: 'false' }),
    healthy ? list('groups', 'groups', ROWS, query) : listUnhealthyFirst(query, query.after),
  ])
  const up = nodes.filter(node => node.is_up).length
  return [
    h('h1', 'Groups'),
    h('p.lead', totals && `${count(totals.groups, 'group')} · ${count(totals.members, 'member')} · `,
      h(up < nodes.length ? 'a.badge.bad' : 'a', { href: '#view=nodes' }, `${up} of ${count(nodes.length, 'node')} up`)),
    showUnhealthy(unhealthy),
    h('section.groups',
      h('div.tools', search('search', 'Search groups…'), choice('healthy', 'Any health', { false: 'Unhealthy', true: 'Healthy' }),
        choice('state', 'Any state', STATES), choice('type', 'Any kind', TYPES)),
      groupTable(page.groups, !totals ? 'No group that you may describe matches.'
        : totals.groups > 0 ? 'No group matches.' : 'No groups yet. Start a worker, and its group appears here.'),
      pager('pages', page.next)),
  ]
}
