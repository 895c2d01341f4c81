// @ts-check
// The last owners of a shard. Without an owner history, the moves of the rebalances stand in.
import { dateTime, table, who } from './components.js';
import { h } from './dom.js';
import { describeCause, headline } from './timeline.js';

/** @typedef {import('./seek_form.js').Shard} Shard */

/**
 * @typedef {object} Move
 * @property {string} topic
 * @property {number} partition
 * @property {number} count
 * @property {string | null} name
 * @property {string | null} from
 * @property {string | null} to
 */

/**
 * @typedef {object} Rebalance
 * @property {string} began_at
 * @property {Move[]} moves
 * @property {number | null} move_count
 * @property {boolean} has_more_moves
 */

/** @typedef {Move & {rebalance: Rebalance}} DatedMove */

/**
 * An item of GET /v1/groups/{group}/owner-history/{topic}/{name}.
 * @typedef {object} Owner
 * @property {string} member
 * @property {number | bigint | null} owner_epoch
 * @property {string | null} began_at
 * @property {string} cause
 * @property {string | null} caused_by
 * @property {string | null} ended_at
 * @property {string} end_cause
 * @property {string | null} end_caused_by
 */

/** @typedef {{owners: Owner[], recording: boolean, complete_since_at: string | null}} History */

const RECENT_MOVES = 10;

/**
 * @param {Move} move
 * @param {Shard} row
 */
function isMoveOf(move, row) {
  const isInRange = row.partition >= move.partition && row.partition < move.partition + move.count;
  if (move.topic !== row.topic || !isInRange) {
    return false;
  }
  // The partition of a deleted shard is reused, so the name must match too, if there is one.
  if (move.name === null || row.shard === `${move.topic}/${move.name}`) {
    return true;
  }
  // The history abbreviates a long name.
  const parts = move.name.split('...');
  return parts.length > 1 && row.shard.endsWith(parts[parts.length - 1]);
}

/**
 * Returns the shard's moves, the newest first, and whether the history may have left one out.
 * @param {Shard} row
 * @param {Rebalance[]} rebalances
 */
function findMoves(row, rebalances) {
  const moves = [];
  let hasGaps = false;
  for (const rebalance of rebalances) {
    const found = rebalance.moves.filter((move) => isMoveOf(move, row));
    for (const move of found.reverse()) {
      moves.push({ ...move, rebalance });
    }
    const isIncomplete = rebalance.has_more_moves || rebalance.move_count === null;
    if (isIncomplete && found.length === 0) {
      hasGaps = true;
    }
  }
  return { moves, hasGaps };
}

/**
 * @param {Shard} row
 * @param {Rebalance[]} rebalances
 */
function showMoves(row, rebalances) {
  const { moves, hasGaps } = findMoves(row, rebalances);
  /** @type {Record<string, (move: DatedMove) => unknown>} */
  const columns = {
    Moved: (move) => dateTime(move.rebalance.began_at),
    'Cause.wide': (move) => headline(move.rebalance),
    From: (move) => who(move.from),
    To: (move) => who(move.to),
  };
  const warning =
    'Owners may be missing: the history does not list all moves of a large rebalance.';
  return [
    table(moves.slice(0, RECENT_MOVES), columns, 'None recorded.'),
    hasGaps && h('p.pager.faint', warning),
  ];
}

/**
 * @param {string} at
 * @param {string} cause
 * @param {string} member
 */
function showChange(at, cause, member) {
  return [dateTime(at), h('small', describeCause(cause, member))];
}

/** @param {Owner} owner */
function showBeginning({ member, began_at, cause, caused_by }) {
  if (began_at === null) {
    return h('span.faint', 'before the record');
  }
  return showChange(began_at, cause, caused_by ?? member);
}

/** @param {Owner} owner */
function showEnd({ member, ended_at, end_cause, end_caused_by }) {
  return ended_at === null ? 'now' : showChange(ended_at, end_cause, end_caused_by ?? member);
}

/** @param {Owner[]} owners */
function showHistory(owners) {
  /** @type {Record<string, (owner: Owner) => unknown>} */
  const columns = {
    Owner: (owner) => who(owner.member),
    From: showBeginning,
    Until: showEnd,
    'Owner epoch.wide.faint': (owner) => String(owner.owner_epoch ?? ''),
  };
  return table(owners, columns);
}

/**
 * @param {Shard} row
 * @param {History} history
 * @param {Rebalance[]} rebalances
 */
export function showOwners(row, history, rebalances) {
  // The rebalances may know of owners from before the record.
  const hasOwners = history.owners.length > 0;
  const since = history.complete_since_at;
  return h(
    'section.owners',
    h('h2', 'Recent owners'),
    (!history.recording || !hasOwners) && showMoves(row, rebalances),
    hasOwners && showHistory(history.owners),
    since && h('p.pager.faint', 'The record begins at ', dateTime(since), '.'),
  );
}
