// Calls the admin API of the node that has served the page.

const TIMEOUT_MS = 10000;
const PAGE_ITEMS_MAX = 500;
const STATUS_SERVER_ERROR = 500;

// The node has rejected the request, and has changed nothing.
export class RequestError extends Error {}

// Leaves out empty values.
export function parameters(values) {
  const present = Object.entries(values).filter(([, value]) => value);
  return new URLSearchParams(present);
}

// Offsets and epochs have 63 bits, and a JavaScript number has 53. Old browsers pass no [context].
function reviveBigInt(_key, value, context) {
  const isRounded = Number.isInteger(value) && !Number.isSafeInteger(value);
  if (isRounded && context) {
    return BigInt(context.source);
  }
  return value;
}

function parseJson(text) {
  // A reviver runs for every value, and few responses need it.
  const hasLongNumber = /:\d{16}/.test(text);
  return JSON.parse(text, hasLongNumber ? reviveBigInt : undefined);
}

export function request(target, options) {
  return fetch(target, { cache: 'no-store', signal: AbortSignal.timeout(TIMEOUT_MS), ...options });
}

// Returns the response's body. An error from the node has the API's error code as its cause.
export async function call(target, options) {
  const response = await request(target, options);
  const text = await response.text();
  const body = parseJson(text || '{}');
  if (response.ok) {
    return body;
  }
  if (response.status < STATUS_SERVER_ERROR) {
    throw new RequestError(body.message, { cause: body.error });
  }
  throw new Error(body.message, { cause: body.error });
}

// [body] is an object, or JSON text.
export function post(path, body) {
  return call(`v1/${path}`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: typeof body === 'string' ? body : JSON.stringify(body),
  });
}

// Only the leader knows a group's health, so a follower forwards reads while it has a leader.
// Otherwise the node reads its own state, which needs no read barrier.
let stale = true;
export function chooseSource({ leader_id, node_id }) {
  stale = leader_id === null || leader_id === node_id;
}

export const read = (path, query = {}) => call(`v1/${path}?${parameters({ stale, ...query })}`);

// Reads pages until the list [name] has [count] items, or has ended.
export async function list(path, name, count, query = {}) {
  const limitFor = (items) => Math.min(count - items.length, PAGE_ITEMS_MAX);
  const first = await read(path, { ...query, limit: limitFor([]) });
  const items = first[name];
  let page = first;
  while (page.next !== null && items.length < count) {
    // A total costs the node a scan of the whole list, so only the first request may ask for it.
    page = await read(path, { ...query, after: page.next, limit: limitFor(items), total: null });
    items.push(...page[name]);
  }
  return { ...page, [name]: items, total: first.total };
}

// All view state is in the URL fragment, so each view has a link.
export const route = () => Object.fromEntries(new URLSearchParams(location.hash.slice(1)));
export const link = (changes) => `#${parameters({ ...route(), ...changes })}`;

// A link has a group's name percent-encoded, as the node sent it, because it need not be UTF-8.
export function groupPath() {
  const key = route().group ?? '';
  // A link that was typed by hand may have characters that are not encoded yet.
  const encoded = key.replace(/[^%\w.~-]/gu, encodeURIComponent);
  return `groups/${encoded}`;
}

// The group's name, as a link has it.
export const groupKey = (group) => group.path.slice('/v1/groups/'.length);

// A link to a view of a group; by default, of the current one.
export const groupLink = (view, values) =>
  `#${parameters({ view, group: route().group, ...values })}`;
