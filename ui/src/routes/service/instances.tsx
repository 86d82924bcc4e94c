// The instances of a service: those that run now, and those that have ended.
import { useMemo, useState, type ReactNode } from 'react'
import { Link } from '@tanstack/react-router'
import { useTasksNow } from '../../api/tasks-now'
import type { Service, Task } from '../../api/types'
import { Ago } from '../../design/ago'
import { Confirm, type Question } from '../../design/confirm'
import { None, Refusal } from '../../design/feedback'
import { Grid, type Column } from '../../design/grid'
import { useStateColumn } from '../../design/state'
import { cpus, exitText, mib, shortTask } from '../../format'
import { useRefusal } from '../../session'
import { useSelection } from '../bulk/selection'
import { atService, NodeLink } from '../links'
import { useAddress } from '../list'
import { addressOf, ending, sinceOf } from '../task-parts'
import { useTasksOf } from './pick'
import type { PanelProps } from './panel'
import './instances.css'

const keyOf = (t: Task) => t.id
const nameOf = (t: Task) => `the log of ${shortTask(t.id)}`
const dash = <span className="muted">–</span>

// reasonOf says why a task ended.
export function reasonOf(t: Task | undefined): string {
  const exit = exitText(t?.exit),
    said = !t?.exit?.oom && t?.message?.includes(String(t.exit?.signal || t.exit?.code)) // "exited with code 3"
  return said ? (t?.message ?? '') : [exit, t?.message].filter(Boolean).join(': ')
}

export function Instances({ service: s }: PanelProps) {
  const tasks = useTasksOf(s.id)
  const [, go] = useAddress()
  const [question, setQuestion] = useState<Question | null>(null)
  const refused = useRefusal('Killing a task', 'write', '/apps', s.id)
  const live = useMemo(() => tasks.filter(t => !t.endedAt), [tasks])
  const ended = useMemo(() => tasks.filter(t => t.endedAt), [tasks])
  const columns = useColumns(s, live, ended, refused ? null : t => setQuestion(ending(t)))
  const { ticks, bar } = useSelection('task', live)
  const endedColumns = useEndedColumns()
  const open = (id: string) => go({ tab: 'logs', task: id })
  const shared = { keyOf, nameOf, open, selected: undefined }
  return (
    <>
      {live.length === 0 ? (
        <None>
          {s.instances === 0 ? 'The app is stopped, so it has no instances.' : 'No instance is running or waiting.'}
        </None>
      ) : (
        <List rows={live.length}>
          <Grid
            {...shared}
            label="Instances"
            rows={live}
            ticks={ticks}
            tickOf={t => shortTask(t.id)}
            columns={columns}
            first={{ key: 'state' }}
            empty={null}
          />
        </List>
      )}
      {bar}
      <Refusal id="ending" why={refused} />
      {ended.length > 0 && (
        <>
          <h2 className="ended-head">
            Ended <span className="muted">{ended.length}</span>
          </h2>
          <List rows={Math.min(5, ended.length)}>
            <Grid
              {...shared}
              label="Ended instances"
              rows={ended}
              columns={endedColumns}
              first={{ key: 'when' }}
              empty={null}
            />
          </List>
        </>
      )}
      {question && <Confirm question={question} close={() => setQuestion(null)} />}
    </>
  )
}

// List keeps room for a few rows also where the rest of the page is long.
function List({ rows, children }: { rows: number; children: ReactNode }) {
  return (
    <div className="instances" style={{ minHeight: 40 * Math.min(6, rows) + 54 }}>
      {children}
    </div>
  )
}

const id: Column<Task> = {
  key: 'id',
  title: 'Instance',
  width: '112px',
  sort: t => t.id,
  cell: t => <code title={t.id}>{shortTask(t.id)}</code>,
}

function useNode(): Column<Task> {
  return useMemo(
    () => ({
      key: 'node',
      title: 'Node',
      width: 'minmax(90px,1fr)',
      room: 620,
      sort: t => t.hostname ?? '',
      cell: t => (t.node ? <NodeLink id={t.node}>{t.hostname ?? t.node}</NodeLink> : dash),
    }),
    [],
  )
}

function useColumns(
  s: Service,
  live: readonly Task[],
  ended: readonly Task[],
  end: ((t: Task) => void) | null,
): Column<Task>[] {
  const state = useStateColumn('task', '106px'),
    node = useNode()
  const now = useTasksNow(useMemo(() => [...new Set(live.flatMap(t => t.node ?? []))].sort(), [live]))
  const failures = useMemo(() => {
    const newest = new Map<string, Task>()
    for (const t of ended) if ((newest.get(t.instance)?.attempt ?? -1) < t.attempt) newest.set(t.instance, t)
    return newest
  }, [ended])
  const mixed = Boolean(s.deployment) && live.some(t => t.version !== s.version)
  const usage = (t: Task) =>
    (t.containers?.map(c => c.id) ?? [t.id])
      .flatMap(x => now.get(x) ?? [])
      .reduce<{ cpus: number; mem: number } | undefined>(
        (sum, u) => ({ cpus: (sum?.cpus ?? 0) + u.cpus, mem: (sum?.mem ?? 0) + u.memBytes / 2 ** 20 }),
        undefined,
      )
  const all: (Column<Task> | false)[] = [
    state,
    id,
    mixed && {
      key: 'version',
      title: 'Version',
      width: '64px',
      sort: t => t.version,
      cell: t => <span title={t.version}>{t.version === s.version ? 'new' : 'old'}</span>,
    },
    node,
    s.pod
      ? {
          key: 'containers',
          title: 'Containers',
          width: 'minmax(150px,1.6fr)',
          room: 700,
          sort: t => t.containers?.length ?? 0,
          cell: t => <Containers of={t} />,
        }
      : {
          key: 'address',
          title: 'Address',
          width: 'minmax(130px,1fr)',
          room: 820,
          sort: addressOf,
          cell: t => (addressOf(t) ? <code>{addressOf(t)}</code> : dash),
        },
    {
      key: 'cpu',
      title: 'CPU',
      width: '56px',
      number: true,
      room: 900,
      sort: t => usage(t)?.cpus ?? -1,
      cell: t => {
        const u = usage(t)
        return u ? <span title={`of ${cpus(t.need.cpus)}`}>{cpus(u.cpus)}</span> : dash
      },
    },
    {
      key: 'mem',
      title: 'Memory',
      width: '76px',
      number: true,
      room: 900,
      sort: t => usage(t)?.mem ?? -1,
      cell: t => {
        const u = usage(t)
        return u ? <span title={`of ${mib(t.need.mem)}`}>{mib(u.mem)}</span> : dash
      },
    },
    {
      key: 'when',
      title: 'Since',
      width: '96px',
      room: 480,
      sort: t => -Date.parse(sinceOf(t)),
      cell: t => <Ago at={sinceOf(t)} />,
    },
    ended.length > 0 && {
      key: 'why',
      title: 'Failed before',
      width: 'minmax(90px,1fr)',
      room: 1000,
      sort: t => reasonOf(failures.get(t.instance)),
      cell: t => {
        const why = reasonOf(failures.get(t.instance))
        return why ? <span title={why}>{why}</span> : dash
      },
    },
    {
      key: 'acts',
      title: 'Actions',
      width: '206px',
      room: 560,
      sort: t => t.id,
      cell: t => <Acts of={t} service={s} end={end} />,
    },
  ]
  return all.filter(c => c !== false)
}

function Acts({ of: t, service: s, end }: { of: Task; service: Service; end: ((t: Task) => void) | null }) {
  if (!t.node) return null
  const name = shortTask(t.id)
  return (
    <span className="row-acts">
      <Link {...atService(s.id, { tab: 'logs', task: t.id })} aria-label={`Log of ${name}`}>
        Log
      </Link>
      <Link {...atService(s.id, { tab: 'files', task: t.id })} aria-label={`Files of ${name}`}>
        Files
      </Link>
      <Link {...atService(s.id, { tab: 'terminal', task: t.id })} aria-label={`Terminal in ${name}`}>
        Terminal
      </Link>
      {end && (
        <button type="button" className="plain" aria-label={`Kill ${name}`} onClick={() => end(t)}>
          Kill…
        </button>
      )}
    </span>
  )
}

function Containers({ of: t }: { of: Task }) {
  return (
    <span className="row-acts">
      {t.containers?.map(c => (
        <Link
          key={c.id}
          {...atService(t.app, { tab: 'logs', task: c.id })}
          aria-label={`Log of ${c.name}, ${c.state}`}
          title={c.state}
        >
          {c.name}
        </Link>
      ))}
    </span>
  )
}

function useEndedColumns(): Column<Task>[] {
  const state = useStateColumn('task', '106px'),
    node = useNode()
  return useMemo(
    (): Column<Task>[] => [
      state,
      id,
      node,
      {
        key: 'when',
        title: 'Ended',
        width: '96px',
        room: 480,
        sort: t => -Date.parse(sinceOf(t)),
        cell: t => <Ago at={sinceOf(t)} />,
      },
      {
        key: 'why',
        title: 'Why',
        width: 'minmax(120px,3fr)',
        sort: reasonOf,
        cell: t => <span title={reasonOf(t)}>{reasonOf(t) || dash}</span>,
      },
    ],
    [state, node],
  )
}
