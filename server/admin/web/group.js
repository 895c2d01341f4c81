// One group: its findings, shards, members and last rebalances.
import { pauseButton } from './actions.js';
import { groupPath, list, read } from './api.js';
import { charts } from './chart.js';
import {
  STATES,
  TYPES,
  after,
  crumbs,
  duration,
  giveColours,
  giveLabels,
  heading,
  nameOf,
  number,
  stats,
} from './components.js';
import { h } from './dom.js';
import { healthBadge, showFindings, showPauses } from './health.js';
import { showMembers } from './members.js';
import { areCronJobs, readShards, showShards, total } from './shards.js';
import { timeline } from './timeline.js';

const MEMBER_ROWS = 8;
const REBALANCES = 20;

function summary(head, settings) {
  const assignor = head.assignor ? ` (${head.assignor})` : '';
  const parts = [STATES[head.state], TYPES[head.type] + assignor];
  if (settings.rebalance_delay_ms) {
    parts.push(`Rebalance delay ${duration(settings.rebalance_delay_ms)}`);
  }
  if (settings.max_shards) {
    parts.push(`At most ${number(settings.max_shards)} shards per member`);
  }
  if (settings.health_threshold_ms) {
    parts.push(`Health threshold ${duration(settings.health_threshold_ms)}`);
  }
  if (head.disabled_findings.length > 0) {
    parts.push(`Disabled findings: ${head.disabled_findings.join(', ')}`);
  }
  return parts.filter(Boolean).join(' · ');
}

// The members and the shards have separate pages, so an owner need not be among [members].
function namesOnScreen(members, shards) {
  const owners = shards.flatMap((shard) => shard.owner?.name ?? []);
  return [...new Set([...members.map(nameOf), ...owners])];
}

function showStats(path, head, page, { owner, search }) {
  const shardsLabel = search || owner ? 'Matching shards' : 'Shards';
  const running = h('small', `${number(page.counts.running)} running`);
  const entries = {
    Members: number(head.member_count),
    [shardsLabel]: [number(total(page.counts)), running],
  };
  if (!areCronJobs(page.shards)) {
    Object.assign(entries, charts([path, owner, search], page.totals));
  }
  return stats(entries);
}

export async function group(cluster, { name, owner, search }) {
  const path = groupPath();
  const nowMs = cluster.own.clock_ms;
  const [head, page, history, policy] = await Promise.all([
    list(path, 'members', MEMBER_ROWS, { search: name?.trim(), after: after('members') }),
    readShards(path, owner?.trim()),
    read(`${path}/history`, { limit: REBALANCES }),
    read(`${path}/policy`),
  ]);

  // This comes first, because each part below looks up the colours and labels of members.
  const names = namesOnScreen(head.members, page.shards);
  giveColours(names);
  giveLabels([
    ...head.members,
    ...page.shards.map((shard) => shard.owner),
    ...history.rebalances.map((rebalance) => rebalance.member),
  ]);

  // The pauses of single shards are in the table, since there can be many.
  const pauses = policy.pauses.filter((pause) => !pause.shard);
  const isWholeGroupPaused = pauses.some((pause) => !pause.topic);
  const mayPause = page.may_change && !isWholeGroupPaused;

  const sidebar = h('div', showMembers(head), timeline(history, nowMs));
  return [
    crumbs(['Groups', '#']),
    heading(head.group || '(no name)', healthBadge(head), mayPause && pauseButton(path, {})),
    h('p.lead', summary(head, policy.settings)),
    showFindings(head),
    showPauses(path, pauses, page.may_change, nowMs),
    showStats(path, head, page, { owner, search }),
    h('div.columns', showShards(page, nowMs, names), sidebar),
  ];
}
