// The findings that the leader has computed for groups, and the pauses of a group.
import { resumeButton, scopeName } from './actions.js'
import { groupLink, route } from './api.js'
import { badge, memberLink, moment } from './components.js'
import { h } from './dom.js'

const SEVERITIES = { error: ['bad', 'Error'], warning: ['busy', 'Warning'], info: ['idle', 'Info'] }
const rank = ({ severity }) => Object.keys(SEVERITIES).indexOf(severity)
export const bySeverity = (a, b) => rank(a) - rank(b)

export function healthBadge({ healthy, findings }) {
  if (healthy == null) return badge('idle', 'Unknown')
  if (healthy) return badge('good', 'Healthy')
  return badge(findings.some(({ severity }) => severity === 'error') ? 'bad' : 'busy', 'Unhealthy')
}

const withCommands = text => text.split('`').map((part, i) => (i % 2 ? h('kbd', part) : part))

// In a list of several groups, [label] names the group, and the advice is left out.
export const showFinding = ({ severity, message, advice, shards, members, label, group = route().group }) =>
  h('div.finding', badge(...SEVERITIES[severity]), label,
    h('div', message,
      shards.map(shard => h('a.tag', { href: groupLink('shard', { group, shard }) }, shard)),
      !label && [members.map(name => memberLink(name)), h('small', withCommands(advice))]))

export const showFindings = ({ findings }) => findings?.length > 0 &&
  h('section.findings', { 'data-key': 'findings' }, h('h2', 'Findings'), findings.toSorted(bySeverity).map(showFinding))

export const showPauses = (path, pauses, mayChange, nowMs) => pauses.length > 0 &&
  h('section.pauses', { 'data-key': 'pauses' }, h('h2', 'Pauses'), pauses.map(pause =>
    h('div.finding', badge('busy', 'Paused'),
      h('div', h('b', scopeName(pause)), pause.reason && `: ${pause.reason}`,
        h('small', moment(Math.min(pause.since_ms, nowMs), nowMs), pause.user && ` by ${pause.user}`)),
      mayChange && resumeButton(path, pause))))
