// The buttons that change a group. [path] is the group's path in the API.
import { RequestError, post, read } from './api.js'
import { resetCharts } from './chart.js'
import { button, nameOf, number } from './components.js'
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
  title: `Drain ${nameOf(member)}?`,
  text: 'Its shards move to other members, and it gets no new ones. It keeps those that no other member can take.',
  verb: 'Drain',
  run: () => post(`${path}/drain`, { member: member.member_id }),
}))

export const undrainButton = (path, member) => button('Undrain', () => confirm({
  title: `Undrain ${nameOf(member)}?`,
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

// Pauses the shard, and waits for its release. Returns it with its owner's final commit, or
// null if the user cancels.
async function awaitRelease(path, id, { report, isCanceled }) {
  for (;;) {
    const { isPending } = await post(`${path}/pause`, { shards: [id], reason: 'seek' })
    const [shard] = (await readShard(path, id, { stale: false })).shards
    if (isCanceled()) return null
    if (!isPending) return shard
    report(`Waiting for ${shard.owner?.name ?? 'the group'} to release the shard…`)
    await new Promise(resolve => setTimeout(resolve, POLL_MS))
  }
}

// JSON.stringify() cannot write a BigInt.
function setOffset(path, { shard }, { committed, metadata }) {
  const [topic, name] = shard.split('/')
  const fields = JSON.stringify({ topic, name, metadata: metadata ?? '' }).slice(1)
  return post(`${path}/offsets`, `{"offsets":[{"offset":${BigInt(committed)},${fields}]}`)
}

// Pauses the shard, waits for its release, sets the offset, and resumes. An earlier pause stays.
async function seek(path, shard, to, dialog) {
  const wasPaused = pausesOf(await read(`${path}/policy`, { stale: false }), shard).length > 0
  const resume = () => wasPaused || post(`${path}/resume`, { ...selector(shard), only_reason: 'seek' })
  let old
  try {
    old = await awaitRelease(path, shard.shard, dialog)
    if (old) await setOffset(path, shard, to)
    await resume()
  } catch (error) {
    if (!(error instanceof RequestError)) {
      throw new Error(`${error.message} The shard may still be paused: check its offset, then resume it.` +
        (old ? ` The offset before the seek was ${old.committed}.` : ''))
    }
    await resume()
    throw error
  }
  resetCharts()
  if (old) offerUndo(path, old, to, wasPaused)
}

const offerUndo = (path, old, to, isPaused) => confirm({
  title: `${old.shard} was set to ${number(BigInt(to.committed))}`,
  text: [old.committed === null ? 'It had no offset before.' : `The previous offset was ${number(old.committed)}.`,
    old.metadata && ` The saved text was "${old.metadata}".`, isPaused && ' The shard stays paused.'],
  dismiss: 'Close',
  verb: old.committed !== null && 'Undo',
  run: (_, dialog) => seek(path, old, old, dialog),
})

export const seekButton = (path, shard) => button('Seek', () => confirm({
  title: `Seek ${shard.shard}?`,
  text: 'The shard is paused while its offset is set. A higher offset skips work, and a lower one repeats it.',
  fields: [
    field('New offset', 'committed',
      { required: true, pattern: '\\d{1,19}', inputmode: 'numeric', placeholder: shard.committed }),
    field('New saved text (replaces the current one)', 'metadata'),
  ],
  verb: 'Seek',
  run: (to, dialog) => seek(path, shard, to, dialog),
}))
