// The buttons that change a group. [path] is the group's path in the API.
import { RequestError, call, post, read } from './api.js';
import { abbreviateCursor, button, cursorOf, labelOf, nameOf, number } from './components.js';
import { confirm, field } from './dialog.js';
import { resetSparklines } from './sparkline.js';

const POLL_MS = 250;
const TIME_EXAMPLE = '2026-12-01T04:30Z';
const TIME_WITH_ZONE = /^\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)$/;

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

// [to] has the fields of a seek's entry, and in [options] those of the request. The body is joined
// from parts, because JSON.stringify() cannot write a BigInt.
function beginSeek(path, { shard }, to) {
  const { offset, options, ...fields } = to;
  const [topic, name] = shard.split('/');
  let entry = JSON.stringify({ topic, name, ...fields });
  if (offset !== undefined) {
    entry = `{"offset":${BigInt(offset)},${entry.slice(1)}`;
  }
  return post(`${path}/seek`, `{"offsets":[${entry}],${JSON.stringify(options).slice(1)}`);
}

function waitingMessage(state) {
  const owner = labelOf(state.offsets[0]?.owner) ?? 'the group';
  const deadline = new Date(state.expires_at).toLocaleTimeString();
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
  let owner; // kept, because a seek that has ended names no owner
  while (state.status === 'waiting' && state.id === id) {
    if (isCanceled()) {
      return call(`v1/${path}/seek`, { method: 'DELETE' });
    }
    owner = labelOf(state.offsets[0]?.owner);
    report(waitingMessage(state));
    state = await pollSeek(path, state);
  }

  if (state.id !== id) {
    throw new Error('Another seek has replaced or followed this one. Check the offset.');
  }
  if (state.status === 'rejected') {
    throw new Error('The owner has saved a cursor, which this would erase. Nothing was changed.');
  }
  if (state.status === 'expired' && owner) {
    throw new Error(
      `The seek is expired, because ${owner} has not released the shard. Nothing was changed. ` +
        'If its work hangs, repeat the seek and remove the owner.',
    );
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

// The entry that restores what a seek has replaced. A shard without an offset was at 0.
function undoOf(result) {
  return {
    offset: result.previous ?? 0,
    metadata: result.previous_metadata,
    kind: result.previous_kind,
    discard_cursor: cursorOf(result) !== undefined,
    finished: result.previous_finished,
    options: { allow_beyond_end: true },
  };
}

function offerUndo(path, shard, result) {
  const { offset, previous, previous_metadata: metadata } = result;
  const hadOffset = previous !== null;
  const text = [
    hadOffset ? `The previous offset was ${number(previous)}.` : 'It had no offset before.',
    metadata && hadOffset && ` The metadata was "${metadata}".`,
    metadata && !hadOffset && " It no longer begins at the group's start time.",
    result.exceeded_end !== undefined &&
      ` The new offset is beyond the reported end, ${number(result.exceeded_end)}.` +
        ' Unless that end is stale, the group skips future work.',
    result.stays_paused && ' The shard stays paused.',
  ];
  const cursor = cursorOf(result);
  const canUndo = hadOffset || metadata !== '' || cursor !== undefined;
  confirm({
    title: `${shard.shard} was set to ${abbreviateCursor(cursor) ?? number(offset)}`,
    text,
    dismiss: 'Close',
    verb: canUndo && 'Undo',
    run: (_values, dialog) => seek(path, shard, undoOf(result), dialog),
  });
}

// The seek's entry for the values of the dialog.
function entryOf({ committed, cursor, time, discard }) {
  if ([committed, cursor, time].filter(Boolean).length !== 1) {
    throw new Error('Enter exactly one of an offset, a cursor and a start time.');
  }
  if (committed) {
    return { offset: committed, discard_cursor: Boolean(discard) };
  }
  if (cursor) {
    return { cursor };
  }
  const timeMs = new Date(time).getTime();
  if (!TIME_WITH_ZONE.test(time) || Number.isNaN(timeMs)) {
    throw new Error(`Enter a time with its zone, such as ${TIME_EXAMPLE}.`);
  }
  if (timeMs > Date.now()) {
    throw new Error('The start time is in the future.');
  }
  return { start_timestamp_ms: timeMs };
}

function optionsOf({ remove, outOfRange }) {
  return { remove_owner: Boolean(remove), allow_out_of_range: Boolean(outOfRange) };
}

function seekFields(shard) {
  const fields = [
    field('New offset', 'committed', {
      pattern: '\\d{1,19}',
      inputmode: 'numeric',
      placeholder: shard.committed,
    }),
    field("Or a worker's cursor", 'cursor', { placeholder: shard.cursor ?? '' }),
    field('Or a start time for the worker', 'time', { placeholder: TIME_EXAMPLE }),
  ];
  if (cursorOf(shard) !== undefined) {
    const label = 'Let the new offset discard the cursor or start time';
    fields.push(field(label, 'discard', { type: 'checkbox' }));
  }
  if (shard.end !== null) {
    const label =
      `Allow an offset out of range: beyond the end, ${number(shard.end)}, ` +
      'it skips future work';
    fields.push(field(label, 'outOfRange', { type: 'checkbox' }));
  }
  if (shard.owner) {
    const label =
      `Remove the owner, ${labelOf(shard.owner.display_name)}: ` +
      'it loses all its shards, and a hung worker is killed';
    fields.push(field(label, 'remove', { type: 'checkbox' }));
  }
  return fields;
}

export function seekButton(path, shard) {
  return actionButton('Seek', () => ({
    title: `Seek ${shard.shard}?`,
    text:
      'The shard is paused while its position is set. ' +
      'A later position skips work, and an earlier one repeats it.',
    fields: seekFields(shard),
    run: (values, dialog) =>
      seek(path, shard, { ...entryOf(values), options: optionsOf(values) }, dialog),
  }));
}
