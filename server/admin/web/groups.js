// The first screen: the findings of the cluster and of all unhealthy groups, then the list of groups.
import { groupKey, groupLink, link, list } from './api.js'
import { STATES, TYPES, after, choice, count, lagOf, number, pager, search, table } from './components.js'
import { h } from './dom.js'
import { hasError, healthBadge, showFinding, showFindings } from './health.js'

const VERDICTS = { unhealthy: 'Unhealthy', unknown: 'Unknown', healthy: 'Healthy' }
const ROWS = 25
const FINDING_ROWS = 10
const UNHEALTHY_GROUPS = 500 // read for the findings

const linkTo = group => h('a.name', { href: groupLink('group', { group: groupKey(group) }) }, group.group || '(no name)')

export const groupTable = (groups, none) => table(groups, {
  Group: linkTo,
  Health: group => [healthBadge(group),
    group.disabled_findings.length > 0 && h('small', `${count(group.disabled_findings.length, 'finding')} disabled`)],
  'State.wide.faint': group => STATES[group.state],
  'Kind.wide.faint': group => TYPES[group.type],
  'Members.number': group => number(group.member_count),
  'Lag.number.wide': lagOf,
}, none)

function showUnhealthy({ groups, next }) {
  const findings = groups.toSorted((a, b) => hasError(b) - hasError(a))
    .flatMap(group => group.findings.map(finding => ({ ...finding, of: group })))
    .filter(({ severity }) => ['error', 'warning'].includes(severity))
  return groups.length > 0 && h('section.findings', { 'data-key': 'findings' },
    h('h2', next !== null && 'At least ', count(groups.length, 'unhealthy group')),
    findings.slice(0, FINDING_ROWS).map(({ of, ...finding }) => showFinding({ ...finding, group: groupKey(of), label: linkTo(of) })),
    findings.length > FINDING_ROWS && h('div.pager', count(findings.length - FINDING_ROWS, 'more finding'),
      h('a.button', { href: link({ health: 'unhealthy', pages: null }) }, 'List unhealthy groups')))
}

// Lists the groups of one verdict after another. A cursor is "VERDICT-CURSOR".
async function listUnhealthyFirst(query, cursor = 'unhealthy') {
  const [first, after] = cursor.split('-')
  const verdicts = Object.keys(VERDICTS)
  const groups = []
  for (const health of verdicts.slice(verdicts.indexOf(first))) {
    if (groups.length === ROWS) return { groups, next: health }
    const page = await list('groups', 'groups', ROWS - groups.length, { ...query, health, after: health === first && after })
    groups.push(...page.groups)
    if (page.next !== null) return { groups, next: `${health}-${page.next}` }
  }
  return { groups, next: null }
}

export async function groups({ totals, nodes, findings }, { search: text, health, state, type }) {
  const query = { search: text?.trim(), health, state, type, after: after('pages') }
  const [unhealthy, page] = await Promise.all([
    list('groups', 'groups', UNHEALTHY_GROUPS, { health: 'unhealthy' }),
    health ? list('groups', 'groups', ROWS, query) : listUnhealthyFirst(query, query.after),
  ])
  const up = nodes.filter(node => node.is_up).length
  return [
    h('h1', 'Groups'),
    h('p.lead', totals && `${count(totals.groups, 'group')} · ${count(totals.members, 'member')} · `,
      h(up < nodes.length ? 'a.badge.bad' : 'a', { href: '#view=nodes' }, `${up} of ${count(nodes.length, 'node')} up`)),
    showFindings({ findings }, 'Cluster findings'),
    showUnhealthy(unhealthy),
    h('section.groups',
      h('div.tools', search('search', 'Search groups…'), choice('health', 'Any health', VERDICTS),
        choice('state', 'Any state', STATES), choice('type', 'Any kind', TYPES)),
      groupTable(page.groups, !totals ? 'No group that you may describe matches.'
        : totals.groups > 0 ? 'No group matches.' : 'No groups yet. Start a worker, and its group appears here.'),
      pager('pages', page.next)),
  ]
}
