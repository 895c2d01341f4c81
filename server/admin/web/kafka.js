// The Kafka behind the gateway: its brokers, and where clients reach each of them.
import { list } from './api.js'
import { h } from './dom.js'
import { showFindings } from './health.js'
import { address } from './nodes.js'
import { badge, duration, stats, number, table } from './components.js'

function state({ is_listed, endpoints }) {
  if (!is_listed) return badge('idle', 'Not listed by Kafka')
  if (endpoints.length === 0) return badge('bad', 'No port')
  return endpoints.every(at => at.is_served) ? badge('good', 'Served') : badge('bad', 'Not served')
}

export async function kafka(cluster) {
  const { cluster_id, topics, refresh, groups, brokers } = await list('gateway', 'brokers', 1000)
  return [
    h('h1', 'Kafka'),
    h('p.lead', `Records stay in ${cluster_id ? `the cluster ${cluster_id}` : 'Kafka'}. Roster coordinates the groups.`),
    showFindings(cluster, 'Cluster findings'),
    stats({
      Topics: number(topics),
      'Groups imported': number(groups.taken),
      ...refresh && {
        'Hidden topics': number(refresh.hidden_topics),
        'Mirror lag': groups.mirror_lag_ms === null ? '–' : duration(groups.mirror_lag_ms),
        'Groups with members in Kafka': number(groups.bypassing),
      },
    }),
    h('section', table(brokers, {
      Broker: broker => `Broker ${broker.id}`,
      State: state,
      'Address.wide': address,
      'For clients': broker => broker.endpoints.map(at => `${address(at)} (node ${at.node})`).join(', '),
      'Not served by.wide': broker => broker.unserved_by.map(id => `node ${id}`).join(', ') || '–',
    }, 'No leader has reached Kafka yet.')),
  ]
}
