// The list of topics, and one topic with its shards and the groups that use it.
import { list, parameters } from './api.js';
import { after, badge, count, crumbs, number, pager, search, table } from './components.js';
import { h } from './dom.js';
import { groupTable } from './groups.js';
import { labelList } from './placement.js';

const ROWS = 25;

const sourceOf = (topic) => (topic.upstream ? 'Kafka' : 'Roster');
export const topicLink = (topic) =>
  h('a.name', { href: `#${parameters({ view: 'topic', topic })}` }, topic);

const queryOf = (route) => ({ search: route.search?.trim(), after: after('pages'), total: true });

export async function topics(_cluster, route) {
  const page = await list('topics', 'topics', ROWS, queryOf(route));

  const lead =
    'A topic is a set of shards. Each group that subscribes to it has its own owners and offsets.';
  const tools = h('div.tools', search('search', 'Search topics…'));
  const columns = {
    Topic: ({ topic }) => topicLink(topic),
    'Defined in.faint': sourceOf,
    'Partitions.number': (topic) => number(topic.partition_count),
  };
  const none = route.search ? 'No topic matches.' : 'No topics.';
  return [
    h('h1', 'Topics'),
    h('p.lead', lead),
    h('section', tools, table(page.topics, columns, none), pager('pages', page, ROWS)),
  ];
}

function showGroups(page) {
  const rows = groupTable(page.groups, 'No group uses this topic.');
  return h('section.groups', h('h2', 'Groups'), rows, pager('groups', page, ROWS));
}

function stateCell({ phase, state, unlisted }) {
  if (phase === 'deleting') {
    return badge('idle', phase);
  }
  // Unlike an unlisted shard of a stream, this one has stopped.
  if (phase === 'unlisted' && state === 'active') {
    return badge('idle', phase);
  }
  return [badge('idle', state), unlisted && h('small', 'unlisted')];
}

// As in rosterctl, a deleted parent is "#3".
function parentsCell({ parents, parent_names }) {
  return parents.map((partition, i) => parent_names[i] ?? `#${partition}`).join(', ') || '–';
}

function showShards(page) {
  const tools = h('div.tools', h('h2', 'Shards'), search('search', 'Search shards…'));
  const columns = {
    Shard: (shard) => h('b', shard.name ?? shard.partition),
    State: stateCell,
    'Parents.wide.faint': parentsCell,
    'Weight.number.wide': (shard) => number(shard.weight || null),
    'End offset.number': (shard) => number(shard.end),
  };
  if (page.shards.some((shard) => shard.requires)) {
    columns.Requires = (shard) => labelList(shard.requires) ?? '–';
  }
  const rows = table(page.shards, columns, 'No shard matches.');
  return h('section.shards', tools, rows, pager('pages', page, ROWS));
}

export async function topic(_cluster, route) {
  const query = { ...queryOf(route), named: true };
  const name = route.topic ?? '';
  const [page, groups] = await Promise.all([
    list(`topics/${encodeURIComponent(name)}/shards`, 'shards', ROWS, query),
    list('groups', 'groups', ROWS, {
      topic: name,
      sort: 'health',
      after: after('groups'),
      total: true,
    }),
  ]);
  return [
    crumbs(['Topics', '#view=topics']),
    h('h1', page.topic),
    h('p.lead', `${count(page.partition_count, 'partition')} · Defined in ${sourceOf(page)}`),
    showGroups(groups),
    showShards(page),
  ];
}
