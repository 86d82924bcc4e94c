// What an order does to each of its rows. Every row gets the request that its own page would send.
import * as calls from '../../api/calls'
import { ApiError, call, get } from '../../api/http'
import * as jobs from '../../api/jobs'
import * as nodes from '../../api/nodes'
import * as operate from '../../api/operate'
import type { JobStatus, Node, Service, Task } from '../../api/types'
import { count, shortTask } from '../../format'
import type { Order, Verb } from './order'

interface Act {
  effect: string // or why the row is skipped, if there is no run
  command?: string
  run?: () => Promise<unknown>
  dryRun?: () => Promise<unknown>
}
export interface Step extends Act {
  id: string
  name: string
}

const skip = (why: string): Act => ({ effect: `Skipped: ${why}.` })

// unchanged refuses an app or a job that is not the one that the user saw. Unlike the ids of tasks and nodes, their
// names can be used again.
async function unchanged(at: string, version: string) {
  if ((await get<{ version: string }>(`/dcos/v1/${at}`)).version !== version)
    throw new ApiError(412, 'It was changed or replaced after the preview, so it was left alone.')
}

function onApp(verb: Verb<'app'>, s: Service, force: boolean): Act {
  const at = `/service/marathon/v2/${s.pod ? 'pods' : 'apps'}${calls.path(s.id)}`
  const checked = (send: () => Promise<unknown>) => () => unchanged(`services${calls.path(s.id)}`, s.version).then(send)
  const request = (send: (query: string) => Promise<unknown>) => ({
    run: checked(() => send(`force=${force}`)),
    dryRun: () => send(`force=${force}&dryRun=1`),
  })
  const running = count(s.running, 'running instance')
  if (verb === 'Remove')
    return s.package || s.kind
      ? skip('uninstall it on its own page, which says what happens to its data')
      : {
          effect: s.running > 0 ? `Stops ${running}.` : 'No instance is running.',
          command: calls.cli.remove(s, force),
          ...request(q => call('DELETE', `${at}?${q}`, undefined, undefined, s.version)),
        }
  if (s.kind)
    return verb !== 'Restart'
      ? skip('the size of a service is set in its options')
      : {
          effect: `Restarts ${count(s.instances, 'instance')}, one at a time.`,
          command: operate.cli.start(s.id, 'restart', {}),
          run: checked(() => operate.start(s.id, 'restart', {})),
        }
  const asleep = s.autoscale && !s.autoscale.suspended // at 0, it would wake again
  if (verb === 'Start' && s.instances > 0) return skip('it is not stopped')
  if (s.instances === 0 && (verb === 'Restart' || (verb === 'Stop' && !asleep))) return skip('it has no instances')
  if (verb === 'Restart')
    return {
      effect: `Replaces ${count(s.instances, 'instance')}.`,
      command: calls.cli.restart(s, force),
      ...request(q => call('POST', `${at}${s.pod ? '::' : '/'}restart?${q}`, {})),
    }
  const instances = verb === 'Stop' ? 0 : Math.max(1, s.autoscale?.min ?? 1)
  return {
    effect: `Scales from ${s.instances} to ${count(instances, 'instance')}.`,
    command: calls.cli.scale(s, instances, force),
    ...request(async q =>
      call(
        'PUT',
        `${at}?${q}`,
        s.pod ? { ...(await get<object>(at)), scaling: { instances } } : { instances },
        undefined,
        s.version,
      ),
    ),
  }
}

const onTask = (t: Task): Act => ({
  effect: t.framework
    ? 'Its framework is notified.'
    : t.run
      ? 'Its run fails unless it has retries left.'
      : 'A new task takes its place.',
  command: calls.cli.kill(t.id),
  run: () => calls.kill(t.id),
})

function onNode(verb: Verb<'node'>, n: Node): Act {
  if (n.state === 'lost') return skip('it is lost')
  if (verb === 'Reactivate')
    return n.drain || n.status === 'deactivated'
      ? { effect: 'Accepts new tasks again.', command: nodes.cli.activate(n), run: () => nodes.activate(n.id) }
      : skip('it is already active')
  if (n.drain) return skip('it is already draining or drained')
  const how = { deadlineSeconds: 0, remove: false, why: '' }
  return {
    effect: `Has ${count(n.tasks, 'task')} to move.`,
    command: nodes.cli.drain(n, how),
    run: () => nodes.drain(n.id, how),
  }
}

function onJob(verb: Verb<'job'>, j: JobStatus): Act {
  const act = (effect: string, command: string, send: (query: string) => Promise<unknown>) => ({
    effect,
    command,
    run: () => unchanged(`jobs/${encodeURIComponent(j.id)}`, j.version).then(() => send('')),
    dryRun: () => send('dryRun=1'),
  })
  const active = j.active > 0,
    [schedule] = j.schedules,
    on = verb === 'Resume'
  if (verb === 'Run')
    return act(
      `Starts a run${active ? `, beside ${j.active} in progress` : ''}.`,
      jobs.cli.start(j.id),
      jobs.start(j.id),
    )
  if (verb === 'Remove')
    return act(
      active ? `Stops ${count(j.active, 'run')} in progress.` : 'No run is in progress.',
      jobs.cli.remove(j.id, active),
      jobs.remove(j.id, active),
    )
  if (!schedule) return skip('it has no schedule')
  if (schedule.enabled === on) return skip(on ? 'it is not paused' : 'it is already paused')
  return act(`${verb}s the schedule ${schedule.cron}`, jobs.cli.enable(j.id, on), jobs.enable(j.id, schedule, on))
}

// stepsOf returns a step for each row. force replaces deployments in progress.
export function stepsOf(o: Order, force: boolean): Step[] {
  switch (o.kind) {
    case 'app':
      return o.rows.map(s => ({ id: s.id, name: s.id, ...onApp(o.verb, s, force) }))
    case 'task':
      return o.rows.map(t => ({ id: t.id, name: `${t.app} ${shortTask(t.id)}`, ...onTask(t) }))
    case 'node':
      return o.rows.map(n => ({ id: n.id, name: n.hostname || n.id, ...onNode(o.verb, n) }))
    case 'job':
      return o.rows.map(j => ({ id: j.id, name: j.path, ...onJob(o.verb, j) }))
  }
}
