// The nodes of the cluster, as seen by the node that served the page.
import { h } from './dom.js'
import { showFindings } from './health.js'
import { badge, choice, stats, number, search, table } from './components.js'

const ROLES = { leader: 'Leader', follower: 'Follower', learner: 'Not a member', down: 'Unreachable' }
const BADGE_CLASSES = { leader: 'good', follower: 'idle', learner: 'busy', down: 'bad' }

export const address = at => (at ? `${at.host.includes(':') ? `[${at.host}]` : at.host}:${at.port}` : '–')
const mebibytes = bytes => `${number(Math.ceil(bytes / 2 ** 20))} MiB`

// The present view, served by another node.
export const pageOf = node => `${location.protocol}//${address(node.admin)}/${location.hash}`

export function nodes(cluster, { text = '', role }) {
  const roleOf = node =>
    !node.is_up ? 'down' : cluster.learners.includes(node) ? 'learner' : node.is_leader ? 'leader' : 'follower'
  const matches = node => (!role || role === roleOf(node)) &&
    `node ${node.id} ${address(node.admin)} ${node.rack ?? ''}`.toLowerCase().includes(text.toLowerCase())
  const all = cluster.nodes.length
  return [
    h('h1', 'Nodes'),
    h('p.lead', `Every node has the whole state. The cluster needs ${(all >> 1) + 1} of its ${all} to work.`),
    showFindings(cluster, 'Cluster findings'),
    stats({
      Leader: cluster.leader === null ? 'None' : `Node ${cluster.leader}`,
      'Nodes up': `${cluster.nodes.filter(node => node.is_up).length} of ${all}`,
      ...cluster.totals &&
        { [`State, of ${mebibytes(cluster.totals.state_bytes_max)}`]: mebibytes(cluster.totals.state_bytes) },
      Version: cluster.own.version,
    }),
    h('section',
      h('div.tools', search('text', 'Node, address or rack…'), choice('role', 'Any role', ROLES)),
      table([...cluster.nodes, ...cluster.learners].filter(matches), {
        Node: node => [h('a.name', { href: node.admin && pageOf(node) }, `Node ${node.id}`),
          node.id === cluster.node && h('small', 'serves this page')],
        Role: node => badge(BADGE_CLASSES[roleOf(node)], ROLES[roleOf(node)]),
        'For workers': node => address(node.workers),
        'For Kafka clients.wide': node => node.listeners.map(address).join(', '),
        'Rack.wide': node => node.rack || '–',
        'Log index.number.wide': node => number(node.index),
      }, 'No node matches.')),
  ]
}
