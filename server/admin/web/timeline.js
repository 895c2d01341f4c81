// The last rebalances of a group, the newest first.
import { h } from './dom.js'
import { ago, badge, clientOf, count, duration, nameOf, who } from './components.js'

const UNFOLDED = 2 // this many are initially expanded

const MEMBER_CAUSES = {
  join: 'joined',
  leave: 'left',
  crash: 'crashed',
  watchdog: 'was killed by its watchdog',
  failure: 'kept failing',
  session: 'sent no heartbeat',
  change: 'asked for a rebalance',
  rejoin: 'was too slow, and was removed',
  sync: 'did not fetch its assignment in time',
  operator: 'was removed by an operator',
  drain: 'began to drain',
  undrain: 'was undrained',
}
const EVENTS = {
  topics: 'The shards changed',
  failover: 'A new leader resumed a rebalance',
  load: 'The load was uneven',
  size: 'The group was too large',
  settings: 'The settings changed',
  pause: 'Shards were paused',
  resume: 'Shards were resumed',
  pin: 'A shard was pinned',
  unpin: 'A shard was unpinned',
  delay: 'The rebalance delay ended',
  backoff: 'A back-off began or ended, or strikes expired',
  warmup: 'A warm-up finished',
}
const PHASES = {
  plan: 'planning',
  release: 'revocation',
  take: 'assignment',
  settle: 'members catch up',
  join: 'members join',
  sync: 'the group leader assigns',
}

export function headline({ cause, member, members_before, members_after }) {
  if (!(cause in MEMBER_CAUSES)) return EVENTS[cause] ?? `Cause: ${cause}`
  const action = cause === 'leave' && members_after === members_before ? 'began to leave' : MEMBER_CAUSES[cause]
  return [member ? who(nameOf(member)) : 'A member', ` ${action}`,
    cause === 'session' && member?.session_timeout_ms && ` for ${duration(member.session_timeout_ms)}`]
}

const shardsOf = ({ topic, name, partition, count }) =>
  `${topic ?? '(deleted)'}/${name ?? (count > 1 ? `${partition}–${partition + count - 1}` : partition)}`

function showMoves({ moves, moved, has_more_moves, outcome }, open) {
  if (moved === null) return h('p.faint', 'Roster cannot tell which shards moved.')
  if (moves.length + moved === 0) return outcome === 'done' && h('p.faint', 'No shard moved.')
  const ways = new Map()
  for (const move of moves) {
    const key = JSON.stringify([move.from, move.to])
    ways.set(key, [...ways.get(key) ?? [], move])
  }
  return h('details', { open },
    h('summary', moved > 0 ? `${count(moved, 'move')} to a new owner` : 'Shards were released'),
    [...ways.values()].map(way => h('div.way',
      h('div', who(way[0].from), h('span.faint', ' → '), who(way[0].to)),
      way.map(move => h('code', shardsOf(move))))),
    has_more_moves && h('p.faint', 'Only the first moves are listed.'))
}

function showRebalance(rebalance, nowMs, isOpen) {
  const { began_at, epoch, member, members_before, members_after, outcome, reason, took_ms, waited_for } = rebalance
  const phases = rebalance.phases.filter(phase => phase.took_ms > 0)
  return h(`li.${outcome}`, { 'data-key': epoch },
    h('div.title', h('h3', headline(rebalance)),
      h('time.faint', { datetime: began_at, title: began_at }, ago(nowMs - Date.parse(began_at)))),
    h('small', [new Date(began_at).toLocaleTimeString(), member && clientOf(member),
      `${members_before} → ${count(members_after, 'member')}`].filter(Boolean).join(' · ')),
    phases.length > 0 && h('div.took',
      h('div.bar', phases.map(({ phase, took_ms }) => h(`i.${phase}`, { 'data-grow': took_ms }))),
      h('b', duration(took_ms)),
      outcome === 'running' && badge('busy', 'Under way'),
      outcome === 'overtaken' && badge('idle', 'Overtaken')),
    h('div.legend', phases.map(({ phase, took_ms }) => h(`span.${phase}`, `${PHASES[phase]} ${duration(took_ms)}`))),
    reason && h('small', `Reason: ${reason}`),
    waited_for && h('small', outcome === 'running' ? 'Waiting for ' : 'Waited for ', who(waited_for.member),
      waited_for.shard && ` to release ${waited_for.shard}`),
    showMoves(rebalance, isOpen))
}

export const timeline = ({ rebalances }, nowMs) => h('section.timeline',
  h('h2', 'Last rebalances'),
  rebalances.length > 0
    ? h('ol', { tabindex: 0 }, rebalances.map((rebalance, i) => showRebalance(rebalance, nowMs, i < UNFOLDED)))
    : h('p.none', 'None recorded. Shards are reassigned when members join or leave.'))
