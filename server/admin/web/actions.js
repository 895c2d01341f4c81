// The buttons that change a group. [path] is the group's path in the API.
import { RequestError, call, post, read } from './api.js'
import { resetCharts } from './chart.js'
import { button, labelOf, nameOf, number } from './components.js'
import { confirm, field } from './dialog.js'

const POLL_MS = 250

// A scope is {shard}, {topic}, or neither for the whole group, like the pauses of a policy.
export const scopeName = ({ shard, topic }) => shard ?? (topic ? `topic ${topic}` : 'all shards')
const selector = ({ shard, topic }) => (shard ? { shards: [shard] } : topic ? { topics: [topic] } : { all: true })
export const pausesOf = (policy, { shard, topic }) =>
  policy.pauses.filter(pause => (pause.shard ? pause.shard === shard : !pause.topic || pause.topic === topic))

export const pauseButton = (path, scope) => button('Pause', () => confirm({
  title: `Pause ${scopeName(scope)}?`,
  text: 'Owners commit their offsets and stop the work until you resume it. Members stay in the group.',
  fields: field('Reason (optional)', 'reason', { maxlength: 256 }),
  verb: 'Pause',
  run: ({ reason }) => post(`${path}/pause`, { ...selector(scope), reason }),
}))

export const resumeButton = (path, scope) => button('Resume', () => confirm({
  title: `Resume ${scopeName(scope)}?`,
  text: 'This ends pauses and back-offs. The work continues at the committed offset.',
  verb: 'Resume',
  run: () => post(`${path}/resume`, selector(scope)),
}))

export const drainButton = (path, member) => button('Drain', () => confirm({
  title: `Drain ${labelOf(nameOf(member))}?`,
  text: 'Its shards move to other members, and it gets no new ones. It keeps those that no other member can take.',
  verb: 'Drain',
  run: () => post(`${path}/drain`, { member: member.member_id }),
}))

export const undrainButton = (path, member) => button('Undrain', () => confirm({
  title: `Undrain ${labelOf(nameOf(member))}?`,
  text: 'It gets shards again.',
  verb: 'Undrain',
  run: () => post(`${path}/undrain`, { member: member.member_id }),
}))

// Returns a page with this one shard, "topic/name".
export async function readShard(path, id, query) {
  const [topic, shard] = id.split('/')
  const page = topic && shard && await read(`${path}/shards`, { topic, shard, ...query })
  if (page?.shards?.length !== 1) throw new RequestError(`This group has no shard "${id}".`)
  return page
}

// JSON.stringify() cannot write a BigInt.
function beginSeek(path, { shard }, { committed, metadata, remove }) {
  const [topic, name] = shard.split('/')
  const fields = JSON.stringify({ topic, name, metadata }).slice(1)
  return post(`${path}/offsets`, `{"remove_owner":${Boolean(remove)},"offsets":[{"offset":${BigInt(committed)},${fields}]}`)
}

// The server runs the seek, so a failed poll, as during a failover, changes nothing.
async function awaitEnd(path, state, { report, isCanceled }) {
  const { id } = state
  while (state.status === 'waiting' && state.id === id) {
    if (isCanceled()) return call(`v1/${path}/seek`, { method: 'DELETE' })
    report(`Waiting for ${labelOf(state.offsets[0]?.owner) ?? 'the group'} to release the shard, ` +
      `until ${new Date(state.deadline_ms).toLocaleTimeString()} at the latest…`)
    await new Promise(resolve => setTimeout(resolve, POLL_MS))
    try {
      state = await call(`v1/${path}/seek`)
    } catch (error) {
      if (error instanceof RequestError) throw error
    }
  }
  if (state.id !== id) throw new Error('Another seek has replaced or followed this one. Check the offset.')
  if (state.status !== 'done') throw new Error(`The seek is ${state.status}. Nothing was changed.`)
  if (state.offsets.length === 0) throw new Error('The shard was deleted.')
  return state
}

async function seek(path, shard, to, dialog) {
  const { status, offsets: [result] } = await awaitEnd(path, await beginSeek(path, shard, to), dialog)
  resetCharts()
  if (status === 'done') offerUndo(path, shard, result)
}

const offerUndo = (path, shard, { offset, previous, previous_metadata: metadata, stays_paused: isPaused }) => confirm({
  title: `${shard.shard} was set to ${number(offset)}`,
  text: [previous === null ? 'It had no offset before.' : `The previous offset was ${number(previous)}.`,
    metadata && ` The saved text was "${metadata}".`, isPaused && ' The shard stays paused.'],
  dismiss: 'Close',
  verb: previous !== null && 'Undo',
  run: (_, dialog) => seek(path, shard, { committed: previous, metadata }, dialog),
})

export const seekButton = (path, shard) => button('Seek', () => confirm({
  title: `Seek ${shard.shard}?`,
  text: 'The shard is paused while its offset is set. A higher offset skips work, and a lower one repeats it.',
  fields: [
    field('New offset', 'committed',
      { required: true, pattern: '\\d{1,19}', inputmode: 'numeric', placeholder: shard.committed }),
    field('New saved text (replaces the current one)', 'metadata'),
    shard.owner && field(`Remove the owner, ${labelOf(shard.owner.name)}: it loses all its shards, and a hung worker is killed`,
      'remove', { type: 'checkbox' }),
  ],
  verb: 'Seek',
  run: (to, dialog) => seek(path, shard, to, dialog),
}))
