// The buttons that change a group. [path] is the group's path in the API.
import { RequestError, call, post, read } from './api.js';
import { button, labelOf, nameOf, number } from './components.js';
import { confirm, field } from './dialog.js';
import { resetSparklines } from './sparkline.js';

const POLL_MS = 250;

// A scope is {shard}, {topic}, or neither for the whole group, like the pauses of a policy.
export function scopeName({ shard, topic }) {
  if (shard) {
    return shard;
  }
  return topic ? `topic ${topic}` : 'all shards';
}

// The fields of a request that select the scope.
function selector({ shard, topic }) {
  if (shard) {
    return { shards: [shard] };
  }
  if (topic) {
    return { topics: [topic] };
  }
  return { all: true };
}

function covers(pause, { shard, topic }) {
  if (pause.shard) {
    return pause.shard === shard;
  }
  if (pause.topic) {
    return pause.topic === topic;
  }
  return true;
}

export const pausesOf = (policy, shard) => policy.pauses.filter((pause) => covers(pause, shard));

// A button that opens a dialog, in which a button with the same [verb] confirms the change.
function actionButton(verb, makeDialog) {
  return button(verb, () => confirm({ verb, ...makeDialog() }));
}

export function pauseButton(path, scope) {
  return actionButton('Pause', () => ({
    title: `Pause ${scopeName(scope)}?`,
    text:
      'Owners commit their offsets and stop the work until you resume it. ' +
      'Members stay in the group.',
    fields: field('Reason (optional)', 'reason', { maxlength: 256 }),
    run: ({ reason }) => post(`${path}/pause`, { ...selector(scope), reason }),
  }));
}

export function resumeButton(path, scope) {
  return actionButton('Resume', () => ({
    title: `Resume ${scopeName(scope)}?`,
    text: 'This ends pauses and back-offs. The work continues at the committed offset.',
    run: () => post(`${path}/resume`, selector(scope)),
  }));
}

export function drainButton(path, member) {
  return actionButton('Drain', () => ({
    title: `Drain ${labelOf(nameOf(member))}?`,
    text:
      'Its shards move to other members, and it gets no new ones. ' +
      'It keeps those that no other member can take.',
    run: () => post(`${path}/drain`, { member: member.member_id }),
  }));
}

export function undrainButton(path, member) {
  return actionButton('Undrain', () => ({
    title: `Undrain ${labelOf(nameOf(member))}?`,
    text: 'It gets shards again.',
    run: () => post(`${path}/undrain`, { member: member.member_id }),
  }));
}

// Returns a page with this one shard, "topic/name".
export async function readShard(path, id, query) {
  const [topic, shard] = id.split('/');
  if (topic && shard) {
    const page = await read(`${path}/shards`, { topic, shard, ...query });
    if (page.shards?.length === 1) {
      return page;
    }
  }
  throw new RequestError(`This group has no shard "${id}".`);
}

// ---- Seeks ----

// It joins the body from parts, because JSON.stringify() cannot write a BigInt.
function beginSeek(path, { shard }, { committed, metadata, remove }) {
  const [topic, name] = shard.split('/');
  const fieldsWithoutBraces = JSON.stringify({ topic, name, metadata }).slice(1, -1);
  const entry = `{"offset":${BigInt(committed)},${fieldsWithoutBraces}}`;
  return post(`${path}/offsets`, `{"remove_owner":${Boolean(remove)},"offsets":[${entry}]}`);
}

function waitingMessage(state) {
  const owner = labelOf(state.offsets[0]?.owner) ?? 'the group';
  const deadline = new Date(state.deadline_ms).toLocaleTimeString();
  return `Waiting for ${owner} to release the shard, until ${deadline} at the latest…`;
}

async function pollSeek(path, lastState) {
  await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  try {
    return await call(`v1/${path}/seek`);
  } catch (error) {
    if (error instanceof RequestError) {
      throw error;
    }
    // The server runs the seek, so a failed poll, as during a failover, changes nothing.
    return lastState;
  }
}

// Returns the seek's state once it is done, or the user has cancelled it. Any other end throws.
async function awaitEnd(path, state, { report, isCanceled }) {
  const { id } = state;
  while (state.status === 'waiting' && state.id === id) {
    if (isCanceled()) {
      return call(`v1/${path}/seek`, { method: 'DELETE' });
    }
    report(waitingMessage(state));
    state = await pollSeek(path, state);
  }

  if (state.id !== id) {
    throw new Error('Another seek has replaced or followed this one. Check the offset.');
  }
  if (state.status !== 'done') {
    throw new Error(`The seek is ${state.status}. Nothing was changed.`);
  }
  if (state.offsets.length === 0) {
    throw new Error('The shard was deleted.');
  }
  return state;
}

async function seek(path, shard, to, dialog) {
  const begun = await beginSeek(path, shard, to);
  const ended = await awaitEnd(path, begun, dialog);
  resetSparklines();
  if (ended.status === 'done') {
    offerUndo(path, shard, ended.offsets[0]);
  }
}

function offerUndo(path, shard, result) {
  const { offset, previous, previous_metadata: metadata } = result;
  const hadOffset = previous !== null;
  const text = [
    hadOffset ? `The previous offset was ${number(previous)}.` : 'It had no offset before.',
    metadata && ` The saved text was "${metadata}".`,
    result.stays_paused && ' The shard stays paused.',
  ];
  confirm({
    title: `${shard.shard} was set to ${number(offset)}`,
    text,
    dismiss: 'Close',
    verb: hadOffset && 'Undo',
    run: (_values, dialog) => seek(path, shard, { committed: previous, metadata }, dialog),
  });
}

function seekFields(shard) {
  const fields = [
    field('New offset', 'committed', {
      required: true,
      pattern: '\\d{1,19}',
      inputmode: 'numeric',
      placeholder: shard.committed,
    }),
    field('New saved text (replaces the current one)', 'metadata'),
  ];
  if (shard.owner) {
    const label =
      `Remove the owner, ${labelOf(shard.owner.name)}: ` +
      'it loses all its shards, and a hung worker is killed';
    fields.push(field(label, 'remove', { type: 'checkbox' }));
  }
  return fields;
}

export function seekButton(path, shard) {
  return actionButton('Seek', () => ({
    title: `Seek ${shard.shard}?`,
    text:
      'The shard is paused while its offset is set. ' +
      'A higher offset skips work, and a lower one repeats it.',
    fields: seekFields(shard),
    run: (to, dialog) => seek(path, shard, to, dialog),
  }));
}
