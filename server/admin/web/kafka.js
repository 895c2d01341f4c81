// The Kafka behind the gateway: its brokers, and where clients reach each of them.
import { list } from './api.js';
import { h } from './dom.js';
import { showFindings } from './health.js';
import { address } from './nodes.js';
import { badge, duration, stats, number, table } from './components.js';

const BROKERS_MAX = 1000;

function brokerBadge({ listed, endpoints }) {
  if (!listed) {
    return badge('idle', 'Not listed by Kafka');
  }
  if (endpoints.length === 0) {
    return badge('bad', 'No port');
  }
  if (endpoints.some((endpoint) => !endpoint.served)) {
    return badge('bad', 'Not served');
  }
  return badge('good', 'Served');
}

function describeEndpoint(endpoint) {
  const node = endpoint.node_id === null ? 'any node' : `node ${endpoint.node_id}`;
  return `${address(endpoint)} (${node})`;
}

function brokerTable(brokers) {
  const columns = {
    Broker: (broker) => `Broker ${broker.id}`,
    State: brokerBadge,
    'Address.wide': address,
    'For clients': (broker) => broker.endpoints.map(describeEndpoint).join(', '),
    'Not served by.wide': (broker) =>
      broker.unserved_by.map((id) => `node ${id}`).join(', ') || '–',
  };
  return table(brokers, columns, 'No leader has reached Kafka yet.');
}

function showStats({ topic_count, refresh, group_counts, mirror_lag_ms }) {
  const entries = { Topics: number(topic_count), 'Groups imported': number(group_counts.imported) };
  // Only the leader knows the rest.
  if (refresh) {
    entries['Hidden topics'] = number(refresh.hidden_topic_count);
    entries['Mirror lag'] = mirror_lag_ms === null ? '–' : duration(mirror_lag_ms);
    entries['Groups with members in Kafka'] = number(group_counts.bypassing);
  }
  return stats(entries);
}

export async function kafka(cluster) {
  const gateway = await list('gateway', 'brokers', BROKERS_MAX);
  const upstream = gateway.cluster_id ? `the cluster ${gateway.cluster_id}` : 'Kafka';
  return [
    h('h1', 'Kafka'),
    h('p.lead', `Records stay in ${upstream}. Roster coordinates the groups.`),
    showFindings(cluster, 'Cluster findings'),
    showStats(gateway),
    h('section', brokerTable(gateway.brokers)),
  ];
}
