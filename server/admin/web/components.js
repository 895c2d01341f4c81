// Components shared by the views.
import { groupLink, link, route } from './api.js'
import { h } from './dom.js'

export const number = value => value?.toLocaleString('en') ?? '–'
export const count = (value, noun) => `${number(value)} ${noun}${value === 1 ? '' : 's'}`

export function duration(ms) {
  for (const [unit, size] of [['days', 86400e3], ['h', 3600e3], ['min', 60e3]]) {
    if (ms >= 2 * size) return `${Math.floor(Number(ms) / size)} ${unit}`
  }
  return ms < 1000 ? `${ms} ms` : `${(ms / 1000).toFixed(ms < 10e3 ? 1 : 0)} s`
}

export const ago = ms =>
  ms < 1000 ? 'just now' : `${ms < 10e3 ? `${Math.floor(ms / 1000)} s` : duration(ms)} ago`

export const lagOf = ({ lag, lag_ms }) => [number(lag), lag_ms > 0 && h('small', `${duration(lag_ms)} behind`)]

export const STATES = {
  Stable: 'Stable',
  Empty: 'No members',
  Assigning: 'Planning',
  Reconciling: 'Moving shards',
  PreparingRebalance: 'Preparing rebalance',
  CompletingRebalance: 'Completing rebalance',
}
export const TYPES = { consumer: 'Assigned by Roster', classic: 'Classic Kafka' }

export const badge = (kind, text) => h(`span.badge.${kind}`, text)
export const button = (text, onclick) => h('button.button', { type: 'button', name: text, onclick }, text)

// A point in time, in the browser's time zone and relative to the node's clock.
export function moment(at, nowMs) {
  const date = new Date(at)
  return h('time', { datetime: date.toISOString(), title: date.toLocaleString() },
    date > nowMs ? `in ${duration(date - nowMs)}` : ago(nowMs - date))
}

export const crumbs = (...links) =>
  h('nav.crumbs', { 'aria-label': 'Breadcrumbs' }, links.map(([text, href]) => h('a', { href }, text)))
export const groupCrumbs = name => crumbs(['Groups', '#'], [name || '(no name)', groupLink('group')])
export const heading = (name, status, ...buttons) =>
  h('div.title.page', h('h1', name), status, h('div.actions', buttons))

export const unavailable = text => [h('h1', 'Not available'), h('p.lead', text)]

// Labeled values. Those that are absent are left out.
export const properties = rows => h('dl.properties',
  Object.entries(rows).map(([name, value]) => (value ? [h('dt', name), h('dd', value)] : null)))

export const stats = rows => h('dl.stats',
  Object.entries(rows).map(([name, value]) => h('div', h('dt', name), h('dd', value))))

// Links to the order [first], or to its reverse if the table has that order already.
function sortLink(text, first, order) {
  const reverse = first.startsWith('-') ? first.slice(1) : `-${first}`
  const arrow = [first, reverse].includes(order) && (order.startsWith('-') ? ' ↓' : ' ↑')
  return h('a', { href: link({ sort: order === first ? reverse : first, pages: null }), title: `Sort by ${text}` },
    text, arrow)
}

// [columns] is {'Heading.classes': row => cell}. A phone leaves out those of the class "wide".
// [sorts] is {Heading: order} for the sortable ones, and [order] is the current order.
export function table(rows, columns, none, { classOf = () => '', sorts = {}, order } = {}) {
  if (rows.length === 0) return h('p.none', none)
  const each = make => Object.entries(columns).map(([key, cell]) => {
    const [heading, ...classes] = key.split('.')
    return make(classes.join('.'), heading, cell)
  })
  return h('table',
    h('thead', h('tr', each((classes, heading) =>
      h(`th.${classes}`, heading in sorts ? sortLink(heading, sorts[heading], order) : heading)))),
    h('tbody', rows.map(row =>
      h(`tr.${classOf(row)}`, each((classes, _, cell) => h(`td.${classes}`, cell(row)))))))
}

export const search = (name, label, attributes) => h('input', {
  type: 'search', name, value: route()[name] ?? '', placeholder: label, 'aria-label': label,
  autocapitalize: 'off', autocomplete: 'off', spellcheck: 'false', ...attributes,
})

export const choice = (name, all, options) => h('select', { name, 'aria-label': name },
  Object.entries({ '': all, ...options }).map(([value, text]) =>
    h('option', { value, selected: value === (route()[name] ?? '') }, text)))

// The link keeps where each page so far has begun, because the node's lists only lead forward.
const trail = name => route()[name]?.split('_') ?? []
export const after = name => trail(name).at(-1)

export function pager(name, next) {
  const pages = trail(name)
  const step = (rel, text, to) => h('a.button', { rel, 'aria-disabled': !to, href: to && link({ [name]: to.join('_') }) }, text)
  return (pages.length > 0 || next !== null) && h('nav.pager', { 'aria-label': name },
    step('prev', 'Previous', pages.length > 0 && pages.slice(0, -1)),
    `Page ${pages.length + 1}`,
    step('next', 'Next', next !== null && [...pages, next]))
}

// ---- Members. Each keeps its colour while it is in the group, and is grey afterwards. ----

const COLOURS = 8
let colours = new Map()

export const nameOf = member => member.name || member.instance_id || member.process || member.member_id
export const colourOf = name => (colours.has(name) ? `colour${colours.get(name)}` : '')

export function giveColours(names) {
  const uses = Array(COLOURS).fill(0)
  colours = new Map(names.filter(name => colours.has(name)).map(name => [name, colours.get(name)]))
  for (const colour of colours.values()) uses[colour]++
  for (const name of names.filter(name => !colours.has(name))) {
    colours.set(name, uses.indexOf(Math.min(...uses)))
    uses[colours.get(name)]++
  }
}

let labels = new Map() // by member id

// The API names a dynamic Kafka member by its id. Like rosterctl, the page shows CLIENT-ID@HOST,
// with the end of the id if that is ambiguous. [members] are all that a view has read, or null.
export function giveLabels(members) {
  const named = members.filter(one => one?.client_id && one.protocol !== 'worker' && nameOf(one) === one.member_id)
  const plain = one => `${one.client_id}@${one.host}`
  const end = one => one.member_id.slice(-6)
  labels = new Map(named.map(one => [one.member_id,
    named.some(other => plain(other) === plain(one) && end(other) !== end(one)) ? `${plain(one)}#${end(one)}` : plain(one)]))
}

export const labelOf = name => labels.get(name) ?? name
export const who = name => name == null
  ? h('span.faint', 'nobody')
  : h(`bdi.who.${colourOf(name)}`, { title: name }, labelOf(name))

export const memberLink = (name, member = name) =>
  h('a.member', { href: groupLink('member', { member }) }, who(name))

export const clientOf = member =>
  [member.client_id, member.host].filter(Boolean).join(' at ')
