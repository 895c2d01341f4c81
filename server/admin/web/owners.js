// The last owners of a shard. Without an owner history, the moves of the rebalances stand in.
import { dateTime, table, who } from './components.js';
import { h } from './dom.js';
import { describeCause, headline } from './timeline.js';

const RECENT_MOVES = 10;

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
  return parts.length > 1 && row.shard.endsWith(parts.at(-1));
}

// Returns the shard's moves, the newest first, and whether the history may have left one out.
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

function showMoves(row, rebalances) {
  const { moves, hasGaps } = findMoves(row, rebalances);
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

function showChange(at, cause, member) {
  return [dateTime(at), h('small', describeCause(cause, member))];
}

function showBeginning({ member, began_at, cause, caused_by }) {
  if (began_at === null) {
    return h('span.faint', 'before the record');
  }
  return showChange(began_at, cause, caused_by ?? member);
}

function showEnd({ member, ended_at, end_cause, end_caused_by }) {
  return ended_at === null ? 'now' : showChange(ended_at, end_cause, end_caused_by ?? member);
}

function showHistory({ owners, complete_since_at: since }) {
  const columns = {
    Owner: (owner) => who(owner.member),
    From: showBeginning,
    Until: showEnd,
    'Owner epoch.wide.faint': (owner) => String(owner.owner_epoch ?? ''),
  };
  return [
    table(owners, columns, 'No change of owner is recorded.'),
    since && h('p.pager.faint', 'The record begins at ', dateTime(since), '.'),
  ];
}

export function showOwners(row, history, rebalances) {
  return h(
    'section.owners',
    h('h2', 'Recent owners'),
    !history.recording && showMoves(row, rebalances),
    (history.recording || history.owners.length > 0) && showHistory(history),
  );
}
