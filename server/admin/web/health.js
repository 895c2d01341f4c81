// The findings of the cluster and its groups, and the pauses of a group.
import { resumeButton, scopeName } from './actions.js'
import { groupLink, route } from './api.js'
import { badge, memberLink, moment } from './components.js'
import { h } from './dom.js'

const SEVERITIES = { error: ['bad', 'Error'], warning: ['busy', 'Warning'], unknown: ['idle', 'Unknown'], info: ['idle', 'Info'] }

export const hasError = ({ findings }) => findings.some(({ severity }) => severity === 'error')

export function healthBadge({ health, findings }) {
  if (health === 'unknown') return badge('idle', 'Unknown')
  if (health === 'healthy') return badge('good', 'Healthy')
  return badge(hasError({ findings }) ? 'bad' : 'busy', 'Unhealthy')
}

const withCommands = text => text.split('`').map((part, i) => (i % 2 ? h('kbd', part) : part))

// In a list of several groups, [label] names the group, and the advice and command are left out.
export const showFinding = ({
  scope, name, severity, message, advice, command, shards = [], members = [], label, group = route().group,
}) =>
  h('div.finding', badge(...SEVERITIES[severity]), label,
    h('div', scope === 'node' && h('b', `Node ${name}: `), message,
      shards.map(shard => h('a.tag', { href: groupLink('shard', { group, shard }) }, shard)),
      !label && [members.map(name => memberLink(name)), h('small', withCommands(advice)), command && h('pre.command', command)]))

// The node lists causes before their symptoms.
export const showFindings = ({ findings }, title = 'Findings') => findings.length > 0 &&
  h('section.findings', { 'data-key': title }, h('h2', title), findings.map(showFinding))

export const showPauses = (path, pauses, mayChange, nowMs) => pauses.length > 0 &&
  h('section.pauses', { 'data-key': 'pauses' }, h('h2', 'Pauses'), pauses.map(pause =>
    h('div.finding', badge('busy', 'Paused'),
      h('div', h('b', scopeName(pause)), pause.reason && `: ${pause.reason}`,
        h('small', moment(Math.min(pause.since_ms, nowMs), nowMs), pause.user && ` by ${pause.user}`)),
      mayChange && resumeButton(path, pause))))
