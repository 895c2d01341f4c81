// The list of topics, and one topic with its shards and the groups that use it.
import { list, parameters } from './api.js'
import { after, badge, count, crumbs, number, pager, search, table } from './components.js'
import { h } from './dom.js'
import { groupTable } from './groups.js'

const ROWS = 25

const sourceOf = topic => (topic.is_kafkas ? 'Kafka' : 'Roster')
export const topicLink = topic => h('a.name', { href: `#${parameters({ view: 'topic', topic })}` }, topic)

export async function topics(_, route) {
  const page = await list('topics', 'topics', ROWS, { search: route.search?.trim(), after: after('pages') })
  return [
    h('h1', 'Topics'),
    h('p.lead', 'A topic is a set of shards. Each group that subscribes to it has its own owners and offsets.'),
    h('section',
      h('div.tools', search('search', 'Search topics…')),
      table(page.topics, {
        Topic: ({ topic }) => topicLink(topic),
        'Defined in.faint': sourceOf,
        'Partitions.number': topic => number(topic.partition_count),
      }, route.search ? 'No topic matches.' : 'No topics.'),
      pager('pages', page.next)),
  ]
}

export async function topic(_, { topic: name = '', search: text }) {
  const [page, users] = await Promise.all([
    list(`topics/${encodeURIComponent(name)}/shards`, 'shards', ROWS, { search: text?.trim(), after: after('pages') }),
    list('groups', 'groups', ROWS, { topic: name, after: after('groups') }),
  ])
  return [
    crumbs(['Topics', '#view=topics']),
    h('h1', page.topic),
    h('p.lead', `${count(page.partition_count, 'partition')} · Defined in ${sourceOf(page)}`),
    h('section.groups', h('h2', 'Groups'), groupTable(users.groups, 'No group uses this topic.'), pager('groups', users.next)),
    h('section.shards',
      h('div.tools', h('h2', 'Shards'), search('search', 'Search shards…')),
      table(page.shards, {
        Shard: shard => h('b', shard.name ?? shard.partition),
        State: ({ phase = 'live', state }) => badge('idle', phase === 'live' ? state : phase),
        'Parents.wide.faint': shard => shard.parents.join(', ') || '–',
        'Weight.number.wide': shard => number(shard.weight || null),
        'End offset.number': shard => number(shard.end),
      }, 'No shard matches.'),
      pager('pages', page.next)),
  ]
}
