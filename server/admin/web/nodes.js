// The nodes of the cluster, as seen by the node that served the page.
import { h } from './dom.js';
import { showRejections, showWarnings } from './events.js';
import { showFindings } from './health.js';
import { badge, choice, stats, number, perishable, search, table } from './components.js';

const ROLES = {
  leader: 'Leader',
  follower: 'Follower',
  learner: 'Not a member',
  down: 'Unreachable',
};
const BADGE_CLASSES = { leader: 'good', follower: 'idle', learner: 'busy', down: 'bad' };

export function address(endpoint) {
  if (!endpoint) {
    return '–';
  }
  const { host, port } = endpoint;
  const isIpv6 = host.includes(':');
  return isIpv6 ? `[${host}]:${port}` : `${host}:${port}`;
}

const mebibytes = (bytes) => `${number(Math.ceil(bytes / 2 ** 20))} MiB`;

// The present view, served by another node.
export const pageOf = (node) => `${location.protocol}//${address(node.admin)}/${location.hash}`;

function roleOf(cluster, node) {
  if (!node.up) {
    return 'down';
  }
  if (cluster.learners.includes(node)) {
    return 'learner';
  }
  return node.leading ? 'leader' : 'follower';
}

const roleBadge = (role) => badge(BADGE_CLASSES[role], perishable(ROLES[role], 'Unknown'));

function matches(cluster, node, { text = '', role }) {
  if (role && role !== roleOf(cluster, node)) {
    return false;
  }
  const searched = `node ${node.id} ${address(node.admin)} ${node.rack ?? ''}`;
  return searched.toLowerCase().includes(text.trim().toLowerCase());
}

function nameCell(cluster, node) {
  const name = h('a.name', { href: node.admin && pageOf(node) }, `Node ${node.id}`);
  return [name, node.id === cluster.node_id && h('small', 'serves this page')];
}

function nodeTable(cluster, filters) {
  const all = [...cluster.nodes, ...cluster.learners];
  const rows = all.filter((node) => matches(cluster, node, filters));
  const columns = {
    Node: (node) => nameCell(cluster, node),
    Role: (node) => roleBadge(roleOf(cluster, node)),
    'For workers': (node) => address(node.workers),
    'For Kafka clients.wide': (node) => node.listeners.map(address).join(', '),
    'Rack.wide': (node) => node.rack || '–',
    'Log index.number.wide': (node) => number(node.index),
  };
  return table(rows, columns, 'No node matches.');
}

function showStats({ leader_id, nodes, totals, own }) {
  const up = nodes.filter((node) => node.up);
  const entries = {
    Leader: perishable(leader_id === null ? 'None' : `Node ${leader_id}`, 'Unknown'),
    'Nodes up': perishable(`${up.length} of ${nodes.length}`, 'Unknown'),
  };
  if (totals) {
    entries[`State, of ${mebibytes(totals.state_max_bytes)}`] = mebibytes(totals.state_bytes);
  }
  entries.Version = own.version;
  return stats(entries);
}

export function nodes(cluster, route) {
  const voters = cluster.nodes.length;
  const quorum = Math.floor(voters / 2) + 1;
  const requirement = `The cluster needs ${quorum} of its ${voters} to work.`;
  const filters = [search('text', 'Node, address or rack…'), choice('role', 'Any role', ROLES)];
  return [
    h('h1', 'Nodes'),
    h('p.lead', `Every node has the whole state. ${requirement}`),
    showFindings(cluster, 'Cluster findings'),
    showStats(cluster),
    h('section', h('div.tools', filters), nodeTable(cluster, route)),
    showFindings({ findings: cluster.notices }, 'Early warnings and past events'),
    showRejections(cluster),
    showWarnings(cluster),
  ];
}
