import { lazy, Suspense, useCallback, useMemo, useState } from 'react'
import { Link } from '@tanstack/react-router'
import type { Task } from '../api/types'
import { Ago } from '../design/ago'
import { Confirm, type Question } from '../design/confirm'
import { Drawer } from '../design/drawer'
import { Denied, Empty, Refusal, Skeleton } from '../design/feedback'
import { Grid, type Column } from '../design/grid'
import { State, useStateColumn } from '../design/state'
import { stateOf } from '../design/words'
import { cpus, exitText, mib, shortTask } from '../format'
import { useBegun, useComplete, useDenied, useTopic } from '../live/live'
import { useRefusal } from '../session'
import { useSelection } from './bulk/selection'
import { NodeLink, OwnerLink } from './links'
import { ListHead, matches, NoMatch, useAddress } from './list'
import { addressOf, ending, sinceOf } from './task-parts'

const TaskLogs = lazy(() => import('./logs/of-task').then(m => ({ default: m.TaskLogs })))
const keyOf = (t: Task) => t.id
const nameOf = (t: Task) => `${t.app} ${shortTask(t.id)}`

const kinds = { live: 'Live', ended: 'Ended', all: 'All' } as const
type Kind = keyof typeof kinds

function useColumns(): Column<Task>[] {
  const state = useStateColumn('task', '106px')
  return useMemo(
    () => [
      state,
      {
        key: 'app',
        title: 'App',
        width: 'minmax(130px,1.6fr)',
        sort: t => t.app,
        cell: t => <span className="main-cell">{t.app}</span>,
      },
      {
        key: 'id',
        title: 'Task',
        width: '116px',
        sort: t => t.id,
        cell: t => <code title={t.id}>{t.name ?? shortTask(t.id)}</code>,
        room: 444,
      },
      {
        key: 'node',
        title: 'Node',
        width: 'minmax(100px,1fr)',
        sort: t => t.hostname ?? '',
        cell: t => t.hostname ?? <span className="muted">–</span>,
        room: 560,
      },
      {
        key: 'address',
        title: 'Address',
        width: 'minmax(150px,1fr)',
        sort: addressOf,
        cell: t => (addressOf(t) ? <code>{addressOf(t)}</code> : <span className="muted">–</span>),
        room: 856,
      },
      {
        key: 'when',
        title: 'Since',
        width: '110px',
        sort: t => -Date.parse(sinceOf(t)),
        cell: t => <Ago at={sinceOf(t)} />,
        room: 690,
      },
      {
        key: 'why',
        title: 'Ended with',
        width: 'minmax(110px,1.2fr)',
        sort: t => exitText(t.exit),
        cell: t => (
          <span className="muted clip" title={t.message}>
            {[exitText(t.exit), t.message].filter(Boolean).join(' · ')}
          </span>
        ),
        room: 980,
      },
    ],
    [state],
  )
}

export function Tasks() {
  const rows = useTopic('tasks')
  const complete = useComplete()
  const begun = useBegun('tasks')
  const denied = useDenied('tasks')
  const [{ q = '', sel, show }, go] = useAddress()
  const kind: Kind = show && show in kinds ? (show as Kind) : q ? 'all' : 'live'
  const columns = useColumns()
  const ofKind = useMemo(
    () => (kind === 'all' ? rows : rows.filter(t => !t.endedAt === (kind === 'live'))),
    [rows, kind],
  )
  const shown = useMemo(
    () =>
      q
        ? ofKind.filter(t => matches(q, t.id, t.name, t.app, stateOf(t), t.hostname, t.ip, t.message, t.reason))
        : ofKind,
    [ofKind, q],
  )
  const { ticks, bar } = useSelection('task', shown)
  const task = sel ? rows.find(t => t.id === sel) : undefined
  const close = useCallback(() => go({ sel: '' }), [go])
  return (
    <div className={sel ? 'screen list split wide-drawer' : 'screen list'}>
      <div className="list-pane">
        <ListHead title="Tasks" filter={q} setFilter={x => go({ q: x })} shown={shown.length} total={rows.length}>
          <span className="segments" role="group" aria-label="Show">
            {(Object.keys(kinds) as Kind[]).map(k => (
              <button key={k} type="button" aria-pressed={k === kind} onClick={() => go({ show: k })}>
                {kinds[k]}
              </button>
            ))}
          </span>
        </ListHead>
        {denied ? (
          <Denied what="tasks" why={denied} />
        ) : !begun ? (
          <Skeleton rows={8} />
        ) : rows.length === 0 ? (
          <Empty title="No tasks yet" command="dcos package install hello-world --yes">
            A task is what runs on a node. <Link to="/catalog">Install a package</Link> to see its tasks here.
          </Empty>
        ) : ofKind.length === 0 && !q ? (
          <Empty title={kind === 'live' ? 'No tasks are running' : 'No tasks have ended'}>
            <button type="button" onClick={() => go({ show: 'all' })}>
              Show all {rows.length.toLocaleString('en')}
            </button>
          </Empty>
        ) : (
          <Grid
            label="Tasks"
            rows={shown}
            ticks={ticks}
            columns={columns}
            keyOf={keyOf}
            nameOf={nameOf}
            first={{ key: 'state' }}
            selected={sel}
            open={id => go({ sel: id })}
            empty={<NoMatch total={ofKind.length} what="tasks" clear={() => go({ q: '' })} />}
          />
        )}
        {bar}
      </div>
      {task && <Details key={task.id} task={task} close={close} />}
      {sel && !task && complete && !denied && (
        <Drawer id={sel} title="Task not found" kicker={<code>{shortTask(sel)}</code>} close={close}>
          <p className="muted">Ended tasks are kept only for a while, and are deleted together with their app.</p>
        </Drawer>
      )}
    </div>
  )
}

function Details({ task: t, close }: { task: Task; close: () => void }) {
  const [question, setQuestion] = useState<Question | null>(null)
  const ended = Boolean(t.endedAt)
  const refused = useRefusal('Killing a task', 'write', '/apps', t.app)
  return (
    <Drawer
      id={t.id}
      title={
        <>
          {t.app} <span className="muted">{t.name ?? shortTask(t.id)}</span>
        </>
      }
      close={close}
      kicker={
        <>
          <State of="task" word={stateOf(t)} />
          {ended && <span className="muted">{exitText(t.exit)}</span>}
          {t.message && <span className="muted clip">{t.message}</span>}
        </>
      }
    >
      <div className="facts-line">
        <OwnerLink of={t} />
        {t.node && <NodeLink id={t.node}>{t.hostname ?? t.node}</NodeLink>}
        {addressOf(t) && <code>{addressOf(t)}</code>}
        <span className="muted">
          {ended ? 'ended' : t.startedAt ? 'started' : 'created'} <Ago at={sinceOf(t)} />
        </span>
        <span className="muted">
          {cpus(t.need.cpus)} CPU, {mib(t.need.mem)}
        </span>
        <span className="grow" />
        {!ended && t.node && (
          <button
            type="button"
            className="danger"
            disabled={refused !== ''}
            aria-describedby={refused ? 'ending' : undefined}
            onClick={() => setQuestion(ending(t))}
          >
            Kill task
          </button>
        )}
      </div>
      {!ended && t.node && <Refusal id="ending" why={refused} />}
      <p className="full-id">
        <code>{t.id}</code>
      </p>
      <Suspense fallback={<Skeleton rows={5} />}>
        <TaskLogs task={t} />
      </Suspense>
      {question && <Confirm question={question} close={() => setQuestion(null)} />}
    </Drawer>
  )
}
