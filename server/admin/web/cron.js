// The cron jobs of all groups.
import { groupKey, groupLink, list } from './api.js'
import { after, badge, moment, pager, search, table } from './components.js'
import { h } from './dom.js'

const ROWS = 25
const STATES = {
  scheduled: ['idle', 'Scheduled'],
  running: ['good', 'Running'],
  overrunning: ['bad', 'Overrunning'],
  overdue: ['bad', 'Overdue'],
  paused: ['busy', 'Paused'],
  unowned: ['bad', 'Unowned'],
}

export const jobBadge = job => badge(...STATES[job.state])
export const nextRun = (job, nowMs) => (job?.next_run ? moment(job.next_run, nowMs) : '–')
export const lastRun = (job, nowMs) => (job?.last_run
  ? [moment(job.last_run, nowMs), h(job.result === 'status=0' ? 'small' : 'small.error', job.result)] : 'never')

export async function cron({ own: { clock_ms: nowMs } }, route) {
  const page = await list('cron', 'jobs', ROWS, { search: route.search?.trim(), after: after('pages') })
  return [
    h('h1', 'Cron jobs'),
    h('p.lead', 'Schedules are in UTC unless they name a zone. The result is that of the last run that has ended.'),
    h('section',
      h('div.tools', search('search', 'Search groups…')),
      table(page.jobs, {
        Job: job => [h('a.name', { href: groupLink('shard', { group: groupKey(job), shard: job.shard }) }, job.group),
          h('small', job.shard)],
        State: jobBadge,
        'Schedule.wide': job => h('kbd', job.schedule),
        'Last run.number': job => lastRun(job, nowMs),
        'Next run.number.wide': job => nextRun(job, nowMs),
      }, route.search ? 'No job matches.' : 'No cron jobs. Start one with rosterctl work --cron.'),
      pager('pages', page.next)),
  ]
}
