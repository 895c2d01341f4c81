// @ts-check
// What a shard requires, which labels a member has, and the standbys of both.
import { count, duration, memberLink, number } from './components.js';
import { h } from './dom.js';

/** @typedef {{display_name: string, member_id: string, ready: boolean}} Standby */

/** @param {string[] | undefined} labels */
export const labelList = (labels) => labels?.join(', ');

/** @param {{requires?: string[], missing_labels?: string[]}} shard */
export function showRequirements({ requires, missing_labels }) {
  const note = missing_labels && `No available member has ${missing_labels.join(' and ')}`;
  return requires && [labelList(requires), note && h('small.error', note)];
}

/** @param {Standby} standby */
function showStandby({ display_name, member_id, ready }) {
  return h('div', memberLink(display_name, member_id), !ready && h('small', 'not ready'));
}

/** @param {{standby_members?: Standby[]}} shard */
export function showStandbys({ standby_members: standbys }) {
  if (standbys?.length === 0) {
    return h('span.faint', 'none');
  }
  return standbys?.map(showStandby);
}

/** @param {{standby_count?: number, ready_standby_count?: number}} member */
export function standbyCounts({ standby_count, ready_standby_count }) {
  if (standby_count === undefined) {
    return undefined;
  }
  return `${count(standby_count, 'shard')}, ${number(ready_standby_count)} ready`;
}

/**
 * Returns a phrase for each of these settings that the group has.
 * @param {{standbys: ?number, standby_refresh_ms: ?number, ignore_requirements: ?boolean}} settings
 */
export function placementSettings({ standbys, standby_refresh_ms, ignore_requirements }) {
  return [
    standbys && `${count(standbys, 'standby')} per shard`,
    standby_refresh_ms && `Standbys refresh every ${duration(standby_refresh_ms)}`,
    standby_refresh_ms === 0 && 'Standbys never refresh',
    ignore_requirements && 'Ignores requirements',
  ].filter(Boolean);
}
