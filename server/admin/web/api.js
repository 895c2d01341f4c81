// Calls the admin API of the node that has served the page.

const TIMEOUT_MS = 10000

// The node has rejected the request, and has changed nothing.
export class RequestError extends Error {}

export const parameters = values => new URLSearchParams(Object.entries(values).filter(([, value]) => value))

// Offsets and epochs have 63 bits, and a JavaScript number has 53.
const exact = (_, value, context) =>
  Number.isInteger(value) && !Number.isSafeInteger(value) && context ? BigInt(context.source) : value

export const request = (target, options) =>
  fetch(target, { cache: 'no-store', signal: AbortSignal.timeout(TIMEOUT_MS), ...options })

export async function call(target, options) {
  const response = await request(target, options)
  const text = await response.text() || '{}'
  const body = JSON.parse(text, /:\d{16}/.test(text) ? exact : undefined)
  if (response.ok) return { ...body, isPending: response.status === 202 }
  throw new (response.status < 500 ? RequestError : Error)(body.message, { cause: body.error })
}

// [body] is an object, or JSON text.
export const post = (path, body) => call(`v1/${path}`, {
  method: 'POST',
  headers: { 'Content-Type': 'application/json' },
  body: typeof body === 'string' ? body : JSON.stringify(body),
})

// Only the leader knows a group's health, so a follower forwards reads while it has a leader.
// Otherwise the node reads its own state, which needs no read barrier.
let stale = true
export function chooseSource({ leader, node }) {
  stale = leader === null || leader === node
}

export const read = (path, query = {}) => call(`v1/${path}?${parameters({ stale, ...query })}`)

// Reads pages until the list [name] has [count] items, or has ended.
export async function list(path, name, count, query = {}) {
  const items = []
  let page = { next: query.after }
  do {
    page = await read(path, { ...query, after: page.next, limit: Math.min(count - items.length, 500) })
    items.push(...page[name])
  } while (page.next !== null && items.length < count)
  return { ...page, [name]: items }
}

// All view state is in the URL fragment, so each view has a link.
export const route = () => Object.fromEntries(new URLSearchParams(location.hash.slice(1)))
export const link = changes => `#${parameters({ ...route(), ...changes })}`

// A link has a group's name percent-encoded, as the node sent it, because it need not be UTF-8.
export const groupPath = () => `groups/${(route().group ?? '').replace(/[^%\w.~-]/gu, encodeURIComponent)}`
export const groupKey = group => group.path.slice('/v1/groups/'.length)
// A link to a view of a group; by default, of the current one.
export const groupLink = (view, values) => `#${parameters({ view, group: route().group, ...values })}`
