// Shows the view that the link names, and refreshes it every second while the page is visible.
import { RequestError, call, chooseSource, link, route, request } from './api.js'
import { badge, count, unavailable } from './components.js'
import { cron } from './cron.js'
import { h, update } from './dom.js'
import { group } from './group.js'
import { groups } from './groups.js'
import { kafka } from './kafka.js'
import { member } from './members.js'
import { nodes, pageOf } from './nodes.js'
import { shard } from './shard.js'
import { topic, topics } from './topics.js'

const PAUSE_MS = 1000
const TYPING_MS = 100 // fast typing causes one search, not one for each key
const views = new Map(Object.entries({ groups, group, member, shard, topics, topic, cron, nodes, kafka }))
const TABS = { group: 'groups', member: 'groups', shard: 'groups', topic: 'topics' }
const [header, banner, main] = ['header', '#banner', 'main'].map(s => document.querySelector(s))

let cluster // the last response to /node
let round = 0 // only the newest round may show what it has read
let timer

function showFrame(view, problem) {
  const tab = (name, text) =>
    h('a', { href: `#view=${name}`, 'aria-current': name === (TABS[view] ?? view) && 'page' }, text)
  const others = cluster?.nodes.filter(node => node.id !== cluster.node && node.admin) ?? []
  update(header,
    h('a.brand', { href: '#' }, h('img', { src: 'web/icon.svg', alt: '' }), 'Roster'),
    h('nav', { 'aria-label': 'Views' }, tab('groups', 'Groups'), tab('topics', 'Topics'), tab('cron', 'Cron'), tab('nodes', 'Nodes'),
      cluster?.own.is_gateway && tab('kafka', 'Kafka')),
    h('span.faint.wide', cluster && `${cluster.cluster_id} · node ${cluster.node}`),
    problem ? badge('bad', 'Not live') : cluster.findings.length === 0 ? badge('good', 'Live')
      : h('a.badge.bad', { href: '#view=nodes' }, count(cluster.findings.length, 'cluster finding')))
  update(banner, problem && h('p',
    `${problem} The data may be stale. Retrying. `,
    others.map(node => h('a.button', { href: pageOf(node) }, `Open node ${node.id}`))))
}

async function load(view) {
  try {
    const [node, ready] = await Promise.all([call('node'), request('readyz')])
    // Only the leader knows the state of the gateway.
    const { findings } = [null, node.node].includes(node.leader) ? node : await call('v1/cluster').catch(() => node)
    cluster = { ...node, findings: findings.filter(({ severity }) => severity !== 'info') }
    chooseSource(cluster)
    const problem = cluster.leader === null ? 'This node has no leader.'
      : !ready.ok && 'This node has not caught up with the cluster.'
    return { content: await views.get(view)(cluster, route()), problem }
  } catch (error) {
    if (!(error instanceof RequestError && cluster)) {
      console.warn(error)
      return { problem: error.cause ? error.message : 'This node is not responding.' }
    }
    const text = error.cause === 'GROUP_ID_NOT_FOUND'
      ? 'Group not found. It appears here when its first member joins.' : error.message
    return { content: unavailable(text) }
  }
}

async function refresh() {
  clearTimeout(timer)
  const mine = ++round
  const view = views.has(route().view) ? route().view : 'groups'
  const began = performance.now()
  const { content, problem } = await load(view)
  if (mine !== round) return
  showFrame(view, problem)
  if (content) {
    if (main.firstChild?.dataset.key !== view) scrollTo(0, 0)
    update(main, h('div', { 'data-key': view }, content))
    document.title = `${main.querySelector('h1').textContent} · Roster`
  }
  // A view that is costly to read is read less often.
  const pauseMs = Math.max(PAUSE_MS, problem ? 0 : 3 * (performance.now() - began))
  if (!document.hidden) timer = setTimeout(refresh, pauseMs)
}

addEventListener('hashchange', () => {
  round++
  clearTimeout(timer)
  timer = setTimeout(refresh, document.activeElement.matches('input') ? TYPING_MS : 0)
})
addEventListener('close', refresh, { capture: true }) // of a dialog
document.addEventListener('visibilitychange', refresh)
main.addEventListener('input', ({ target }) =>
  location.replace(link({ [target.name]: target.value, [target.dataset.pager ?? 'pages']: null })))
refresh()
