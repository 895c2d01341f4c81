// Shows the view that the link names, and refreshes it every second while the page is visible.
import { RequestError, call, chooseSource, link, route, request } from './api.js';
import { badge, count, unavailable } from './components.js';
import { cron } from './cron.js';
import { h, update } from './dom.js';
import { group } from './group.js';
import { groups } from './groups.js';
import { kafka } from './kafka.js';
import { member } from './members.js';
import { nodes, pageOf } from './nodes.js';
import { shard } from './shard.js';
import { enableTooltips } from './tooltip.js';
import { topic, topics } from './topics.js';

const PAUSE_MS = 1000;
const PAUSE_FACTOR = 3; // times the duration of a refresh, so a costly view is read less often
const TYPING_MS = 100; // fast typing causes one search, not one for each key
const views = new Map(
  Object.entries({ groups, group, member, shard, topics, topic, cron, nodes, kafka }),
);
// The tab that is current in a view that has none of its own.
const TABS = { group: 'groups', member: 'groups', shard: 'groups', topic: 'topics' };

const header = document.querySelector('header');
const banner = document.querySelector('#banner');
const main = document.querySelector('main');

let cluster; // the last response to /node
let round = 0; // only the newest round may show what it has read
let timer;

function showTabs(view) {
  const tabs = { groups: 'Groups', topics: 'Topics', cron: 'Cron', nodes: 'Nodes' };
  if (cluster?.own.gateway_enabled) {
    tabs.kafka = 'Kafka';
  }
  const current = TABS[view] ?? view;
  const links = Object.entries(tabs).map(([name, text]) =>
    h('a', { href: `#view=${name}`, 'aria-current': name === current && 'page' }, text),
  );
  return h('nav', { 'aria-label': 'Views' }, links);
}

function clusterBadge(problem) {
  if (problem) {
    return badge('bad', 'Not live');
  }
  if (cluster.findings.length === 0) {
    return badge('good', 'Live');
  }
  const text = count(cluster.findings.length, 'cluster finding');
  return h('a.badge.bad', { href: '#view=nodes' }, text);
}

function updateHeader(view, problem) {
  const brand = h('a.brand', { href: '#' }, h('img', { src: 'web/icon.svg', alt: '' }), 'Roster');
  const source = h('span.faint.wide', cluster && `${cluster.cluster_id} · node ${cluster.node_id}`);
  update(header, brand, showTabs(view), source, clusterBadge(problem));
}

function updateBanner(problem) {
  if (!problem) {
    update(banner);
    return;
  }
  const known = cluster?.nodes ?? [];
  const links = known
    .filter((node) => node.id !== cluster.node_id && node.admin)
    .map((node) => h('a.button', { href: pageOf(node) }, `Open node ${node.id}`));
  update(banner, h('p', `${problem} The data may be stale. Retrying. `, links));
}

function updateMain(view, content) {
  const isNewView = main.firstChild?.dataset.key !== view;
  if (isNewView) {
    scrollTo(0, 0);
  }
  update(main, h('div', { 'data-key': view }, content));
  document.title = `${main.querySelector('h1').textContent} · Roster`;
}

// Prefers the leader's findings, because only the leader knows the state of the gateway.
async function readDiagnosis(node) {
  const isFollower = node.leader_id !== null && node.leader_id !== node.node_id;
  if (!isFollower) {
    return node;
  }
  try {
    return await call('v1/cluster');
  } catch {
    return node;
  }
}

// Updates [cluster]. Returns why this node's data may be stale, or null.
async function readCluster() {
  const [node, ready] = await Promise.all([call('node'), request('readyz')]);
  const { findings, warnings, rejections, rejected_groups } = await readDiagnosis(node);
  cluster = {
    ...node,
    nowMs: Date.parse(node.own.reported_at),
    findings: findings.filter(({ severity }) => severity !== 'info'),
    notices: findings.filter(({ severity }) => severity === 'info'),
    warnings,
    rejections,
    rejected_groups,
  };
  chooseSource(cluster);

  if (cluster.leader_id === null) {
    return 'This node has no leader.';
  }
  if (!ready.ok) {
    return 'This node has not caught up with the cluster.';
  }
  return null;
}

function showRejection(error) {
  if (error.cause === 'GROUP_ID_NOT_FOUND') {
    return unavailable('Group not found. It appears here when its first member joins.');
  }
  return unavailable(error.message);
}

// Returns {content, problem}. Without content, the screen keeps what it shows.
async function load(view) {
  try {
    const problem = await readCluster();
    const showView = views.get(view);
    const content = await showView(cluster, route());
    return { content, problem };
  } catch (error) {
    if (error instanceof RequestError && cluster) {
      return { content: showRejection(error) };
    }
    console.warn(error);
    return { problem: error.cause ? error.message : 'This node is not responding.' };
  }
}

async function refresh() {
  clearTimeout(timer);
  round++;
  const ownRound = round;
  const view = views.has(route().view) ? route().view : 'groups';
  const beganMs = performance.now();

  const { content, problem } = await load(view);
  if (ownRound !== round) {
    return;
  }
  updateHeader(view, problem);
  updateBanner(problem);
  if (content) {
    updateMain(view, content);
  }

  if (document.hidden) {
    return;
  }
  // The wait for a node that has a problem says nothing about the cost of the view.
  const costMs = problem ? 0 : performance.now() - beganMs;
  timer = setTimeout(refresh, Math.max(PAUSE_MS, PAUSE_FACTOR * costMs));
}

function onLinkChanged() {
  round++; // a refresh in progress is for the old link
  clearTimeout(timer);
  const isTyping = document.activeElement.matches('input');
  timer = setTimeout(refresh, isTyping ? TYPING_MS : 0);
}

// Stores the filter in the link, and returns to the first page of the list that it filters.
function onFilterChanged({ target }) {
  const pagerName = target.dataset.pager ?? 'pages';
  location.replace(link({ [target.name]: target.value, [pagerName]: null }));
}

addEventListener('hashchange', onLinkChanged);
addEventListener('close', refresh, { capture: true }); // of a dialog
document.addEventListener('visibilitychange', refresh);
main.addEventListener('input', onFilterChanged);
enableTooltips();
refresh();
