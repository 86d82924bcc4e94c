// What the palette offers: screens, everything in the cluster, and what can be done with it.
import { useMemo } from 'react'
import { useQuery } from '@tanstack/react-query'
import { search } from '../api/calls'
import type { Service } from '../api/types'
import type { Question } from '../design/confirm'
import { stateOf } from '../design/words'
import { shortTask } from '../format'
import { useTopic } from '../live/live'
import { useSecrets } from '../live/secrets'
import { groupsOf } from '../routes/branches'
import { atGroup, atJob, atSecret, atService } from '../routes/links'
import { removal, restarting, scaling } from '../routes/service-acts'
import { allows } from '../rights'
import { useSession } from '../session'
import { best, index, order, type Index, type Named, type Verb } from './match'

export interface Entry extends Named {
  key: string
  kind: string // the word shown beside the title
  state?: { of: string; word: string }
  go?: { to: string; params?: object; search?: object }
  ask?: () => Question
}

const screens: readonly (Entry & { need?: string })[] = [
  { title: 'Overview', to: '/' },
  { title: 'Services', to: '/services' },
  { title: 'Create a service', to: '/new', need: 'write /apps' },
  { title: 'Jobs', to: '/jobs', need: 'read /apps' },
  { title: 'Create a job', to: '/new-job', need: 'write /apps' },
  { title: 'Secrets', to: '/secrets', need: 'read /secrets' },
  { title: 'Tasks', to: '/tasks' },
  { title: 'Nodes', to: '/nodes' },
  { title: 'Upkeep: reboots and snapshots', to: '/upkeep' },
  { title: 'Shares: teams, roles and frameworks', to: '/shares' },
  { title: 'Efficiency: costs, sizes, scaling, pools and what if', to: '/efficiency' },
  { title: 'Traffic: routes and networks', to: '/traffic' },
  { title: 'Alerts: receivers and silences', to: '/alerts' },
  { title: 'Catalog', to: '/catalog', need: 'read /packages' },
  { title: 'Activity: the timeline', to: '/activity' },
  { title: 'People', to: '/people', need: 'read /users' },
].map(s => ({ key: s.to, kind: 'screen', title: s.title, go: { to: s.to }, ...(s.need && { need: s.need }) }))

const most = 12

// useEntries returns the entries that match a query best.
export function useEntries(query: string): Entry[] {
  const services = useTopic('services'),
    nodes = useTopic('nodes'),
    tasks = useTopic('tasks'),
    jobs = useTopic('jobs')
  const secrets = useSecrets(false).data
  const session = useSession()
  const may = useMemo(() => {
    const grants = session.state === 'in' ? session.user.grants : []
    return (action: string, path: string, id = '') => allows(grants, action, path, id)
  }, [session])
  const packages = useQuery({
    queryKey: ['packages'],
    enabled: may('read', '/packages'),
    queryFn: ({ signal }) => search(signal),
    staleTime: 60_000,
  }).data?.packages
  const things = useMemo<Index<Entry>>(
    () =>
      index<Entry>([
        ...screens.filter(s => !s.need || may(...(s.need.split(' ') as [string, string]))),
        ...services.map(s => ({
          key: `service ${s.id}`,
          kind: 'service',
          title: s.id,
          more: s.package ?? '',
          state: { of: 'service', word: stateOf(s) },
          go: atService(s.id),
        })),
        ...groupsOf([...services.filter(s => !s.service).map(s => s.id), ...jobs.map(j => j.path)]).map(id => ({
          key: `group ${id}`,
          kind: 'group',
          title: id,
          go: atGroup(id),
        })),
        ...jobs.map(j => ({
          key: `job ${j.id}`,
          kind: 'job',
          title: j.path,
          more: `${j.id} ${j.description ?? ''}`,
          state: { of: 'job', word: stateOf(j) },
          go: atJob(j.id),
        })),
        ...(secrets ?? []).map(s => ({ key: `secret ${s.id}`, kind: 'secret', title: s.id, go: atSecret(s.id) })),
        ...nodes.map(n => ({
          key: `node ${n.id}`,
          kind: 'node',
          title: n.hostname || n.id,
          more: `${n.id} ${n.ip} ${n.zone ?? ''}`,
          state: { of: 'node', word: stateOf(n) },
          go: { to: '/node/$', params: { _splat: n.id } },
        })),
        ...(packages ?? []).map(p => ({
          key: `package ${p.name}`,
          kind: 'package',
          title: p.name,
          more: p.description,
          go: { to: '/catalog', search: { sel: p.name } },
        })),
        ...tasks
          .filter(t => !t.endedAt)
          .map(t => ({
            key: `task ${t.id}`,
            kind: 'task',
            title: `${t.app} ${shortTask(t.id)}`,
            more: `${t.id} ${t.hostname ?? ''}`,
            state: { of: 'task', word: stateOf(t) },
            go: { to: '/tasks', search: { sel: t.id } },
          })),
      ]),
    [services, nodes, tasks, jobs, secrets, packages, may],
  )
  return useMemo(() => {
    const wanted = order(query)
    const found = best(query, things, most)
    return wanted.verb
      ? [...acts(wanted.verb, wanted.object, wanted.n, services, things, may), ...found].slice(0, most)
      : found
  }, [query, things, services, may])
}

type May = (action: string, path: string, id?: string) => boolean

// acts returns the actions that a user has begun to type, for the objects that match best.
function acts(
  verb: Verb,
  object: string,
  n: number | undefined,
  services: readonly Service[],
  things: Index<Entry>,
  may: May,
): Entry[] {
  const of = (kind: string) =>
    best(
      object,
      things.filter(t => t.of.kind === kind),
      6,
    )
  if (verb === 'install')
    return may('write', '/packages')
      ? of('package').map(p => ({ ...p, key: `install ${p.key}`, title: `Install ${p.title}`, kind: 'action' }))
      : []
  if (verb === 'drain')
    return may('write', '/nodes')
      ? of('node').map(x => ({ ...x, key: `drain ${x.key}`, title: `Drain ${x.title}`, kind: 'action' }))
      : []
  const found = of('service').flatMap(x => services.find(s => x.title === s.id) ?? [])
  if (verb === 'log')
    return may('read', '/logs')
      ? found.map(s => ({
          key: `log ${s.id}`,
          kind: 'log',
          title: `Log of ${s.id}`,
          go: atService(s.id, { tab: 'logs' }),
        }))
      : []
  return found
    .filter(s => !s.service && may('write', verb === 'remove' && s.package ? '/packages' : '/apps', s.id))
    .flatMap(s => {
      const entry = (title: string, ask: () => Question): Entry[] => [
        { key: `${verb} ${s.id}`, kind: 'action', title, ask },
      ]
      if (verb === 'restart') return entry(`Restart ${s.id}`, () => restarting(s))
      if (verb === 'remove') return entry(`${s.package ? 'Uninstall' : 'Remove'} ${s.id}`, () => removal(s))
      if (s.kind === 'service') return [] // its number of instances is an option of its package
      const to = verb === 'stop' ? 0 : n
      return to === undefined || to === s.instances
        ? []
        : entry(to === 0 ? `Stop ${s.id}` : `Scale ${s.id} to ${to}`, () => scaling(s, to))
    })
}
