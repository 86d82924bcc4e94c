// The runs of a job, and one of them with its tasks and their logs.
import { useState } from 'react'
import { useQuery, useQueryClient } from '@tanstack/react-query'
import { asError } from '../../api/http'
import * as jobs from '../../api/jobs'
import type { JobStatus, Run, RunArray, RunTask } from '../../api/types'
import { Ago, useNow } from '../../design/ago'
import { Confirm, type Question } from '../../design/confirm'
import { None, say } from '../../design/feedback'
import { foreseen } from '../../design/foreseen'
import { Bar } from '../../design/meter'
import { dash, Loaded, Sentence, Table } from '../../design/sheet'
import { State } from '../../design/state'
import { exitText, humane, lasted, shortTask } from '../../format'
import { useRefusal } from '../../session'
import { JobLink, NodeLink } from '../links'
import { useAddress } from '../list'
import { LogView, type Choice } from '../logs/view'
import '../service/page.css'
import './jobs.css'

const every = 1000 // ms between two looks at runs under way

// Runs shows those of a job, or without one all, also those of `dcos run`.
export function Runs({ job }: { job?: JobStatus }) {
  const runs = useQuery({
    queryKey: ['jobs', 'runs', job?.id, job?.active, job?.last?.id],
    queryFn: ({ signal }) => jobs.runs(job?.id ?? '', signal),
    placeholderData: old => old,
    refetchInterval: job ? job.active > 0 && every : 3 * every,
  })
  const [{ sel }, go] = useAddress()
  const chosen = sel ?? (job && runs.data?.items[0]?.id)
  return (
    <div className="members">
      {chosen && <Details key={chosen} id={chosen} />}
      <Loaded what="runs" query={runs}>
        {({ items, total }) =>
          items.length === 0 ? (
            <None>{job ? 'This job has not run yet.' : 'Nothing has run yet.'}</None>
          ) : (
            <Table
              label="runs"
              rows={items}
              total={total}
              keyOf={r => r.id}
              fields={[
                { title: 'State', cell: r => <State of="run" word={r.state} /> },
                {
                  title: 'Run',
                  cell: r => (
                    <button
                      type="button"
                      className="plain"
                      aria-pressed={r.id === chosen}
                      onClick={() => go({ sel: r.id, task: '' })}
                    >
                      <code>{r.id}</code>
                    </button>
                  ),
                },
                !job && { title: 'Job', cell: r => <Origin of={r} /> },
                { title: 'Created', cell: r => <Ago at={r.createdAt} /> },
                { title: 'Duration', cell: r => <Took of={r} />, number: true },
                { title: 'Exit code', cell: r => r.exitCode ?? dash, number: true },
                items.some(r => r.array) && {
                  title: 'Elements',
                  cell: r => (r.array ? <Elements of={r.array} /> : dash),
                },
                { title: 'Started by', cell: r => (r.cause === 'manual' ? (r.by ?? dash) : r.cause) },
              ]}
            />
          )
        }
      </Loaded>
    </div>
  )
}

// Origin names a run's job, or else as much of its command as leaves room for the other columns.
export function Origin({ of: r }: { of: Pick<Run, 'job' | 'command'> }) {
  if (r.job) return <JobLink id={r.job} />
  return (
    <code className="run-command clip" title={r.command}>
      {r.command}
    </code>
  )
}

function Took({ of: r }: { of: Pick<Run, 'startedAt' | 'endedAt'> }) {
  const now = useNow()
  if (!r.startedAt) return dash
  return lasted((r.endedAt ? Date.parse(r.endedAt) : now) - Date.parse(r.startedAt))
}

function Elements({ of: a }: { of: RunArray }) {
  const n = (x: number) => x.toLocaleString('en')
  if (a.together) return `${n(a.total)} together`
  return (
    <span className="elements">
      <span>
        {n(a.succeeded)} of {n(a.total)} done
        {a.running > 0 && `, ${n(a.running)} running`}
        {a.failed > 0 && <span className="bad">, {n(a.failed)} failed</span>}
      </span>
      <Bar part={a.succeeded + a.failed} whole={a.total} thin />
    </span>
  )
}

// Details shows one run, and what can be done with it.
export function Details({ id }: { id: string }) {
  const run = useQuery({
    queryKey: ['jobs', 'runs', 'one', id],
    queryFn: ({ signal }) => jobs.run(id, signal),
    refetchInterval: q => !q.state.data?.endedAt && !q.state.error && every,
  })
  const cache = useQueryClient()
  const refused = useRefusal('Changing a run', 'write', '/apps')
  const [question, setQuestion] = useState<Question | null>(null)
  const done = (text: string) => () => {
    void cache.invalidateQueries({ queryKey: ['jobs', 'runs'] })
    say(text)
  }
  const stopping = () =>
    foreseen(
      { title: `Stop run ${id}?`, act: 'Stop', danger: true, command: jobs.cli.stop(id) },
      jobs.stop(id),
      done('The run is being stopped.'),
    )
  const resuming = () =>
    foreseen(
      { title: `Resume run ${id}?`, act: 'Resume', command: jobs.cli.resume(id) },
      jobs.resume(id),
      done('The run is back in the queue.'),
    )
  // Only the cluster knows whether the run was promised to start at most once.
  const suspending = async () => {
    const restart = await jobs
      .suspend(
        id,
        false,
      )('dryRun=1')
      .then(
        () => false,
        (e: unknown) => asError(e).detail.includes('--restart'),
      )
    const body = restart && (
      <p>This run has no retries. Its tasks are stopped now, and start from the beginning when it is resumed.</p>
    )
    const act = restart ? 'Suspend and restart later' : 'Suspend'
    const q = { title: `Suspend run ${id}?`, act, body, danger: restart, command: jobs.cli.suspend(id, restart) }
    setQuestion(foreseen(q, jobs.suspend(id, restart), done('The run is suspended.')))
  }
  return (
    <Loaded what="run" query={run}>
      {r => (
        <section className="card run" aria-label={`Run ${r.id}`}>
          <div className="facts-line">
            <h2>Run {r.id}</h2>
            <State of="run" word={r.state} />
            {r.exitCode !== undefined && <span>exit code {r.exitCode}</span>}
            <span className="muted">
              <Ago at={r.createdAt} />
              {r.startedAt && (
                <>
                  {' '}
                  · <Took of={r} />
                </>
              )}
            </span>
            <span className="grow" />
            {!refused && (r.state === 'waiting' || r.state === 'running') && (
              <button type="button" onClick={() => void suspending()}>
                Suspend
              </button>
            )}
            {!refused && r.state === 'suspended' && (
              <button type="button" onClick={() => setQuestion(resuming())}>
                Resume
              </button>
            )}
            {!refused && !r.endedAt && r.state !== 'stopping' && (
              <button type="button" className="danger" onClick={() => setQuestion(stopping())}>
                Stop
              </button>
            )}
          </div>
          {!r.job && r.command && <code className="run-whole-command">{r.command}</code>}
          {r.why && (
            <p className="note">
              <Sentence text={humane(r.why)} />
            </p>
          )}
          {r.array?.together ? <Members of={r} /> : r.array && <Elements of={r.array} />}
          <Output of={r} />
          {question && <Confirm question={question} close={() => setQuestion(null)} />}
        </section>
      )}
    </Loaded>
  )
}

// Members shows the newest attempt of each member of a gang.
function Members({ of: r }: { of: Run }) {
  const newest = [...new Map(r.tasks.map(t => [t.index ?? 0, t]))].sort(([a], [b]) => a - b).map(([, t]) => t)
  return (
    <Table
      label="members"
      rows={newest}
      keyOf={t => t.id}
      fields={[
        { title: 'State', cell: t => <State of="task" word={t.state} /> },
        { title: 'Member', cell: t => t.index },
        { title: 'Node', cell: t => (t.node ? <NodeLink id={t.node}>{t.hostname ?? t.node}</NodeLink> : dash) },
        { title: 'Message', cell: t => t.message ?? (exitText(t.exit) || dash) },
      ]}
    />
  )
}

const nameOf = (t: RunTask, what: string) =>
  [t.index === undefined ? shortTask(t.id) : `${what} ${t.index}`, exitText(t.exit) || t.state].join(': ')

// Output shows the log of one task. Unless the reader chooses, that is the last one that failed, or else any.
// A gang that has not failed shows the newest attempt of its first member.
function Output({ of: r }: { of: Run }) {
  const [{ task }, go] = useAddress()
  const [choice, setChoice] = useState<Choice>({})
  const placed = r.tasks.filter(t => t.node)
  const first = Math.min(...placed.map(t => t.index ?? 0))
  const leading = r.array?.together && r.state !== 'failed' ? placed.findLast(t => t.index === first) : undefined
  const usual = leading ?? (r.array ? (placed.findLast(t => t.state === 'failed') ?? placed[0]) : placed.at(-1))
  const t = placed.find(x => x.id === task) ?? usual
  if (!t) return r.startedAt && r.endedAt ? <p className="muted">Its logs are no longer kept.</p> : null
  return (
    <div className="run-log">
      <LogView
        of={{ tasks: [t.id] }}
        id={t.id}
        name={shortTask(t.id)}
        tasks={none}
        over={Boolean(t.endedAt)}
        choice={choice}
        choose={next => setChoice(c => ({ ...c, ...next }))}
      >
        {placed.length > 1 && (
          <select aria-label="Task" value={t.id} onChange={e => go({ sel: r.id, task: e.target.value })}>
            {placed.map(x => (
              <option key={x.id} value={x.id}>
                {nameOf(x, r.array?.together ? 'member' : 'element')}
              </option>
            ))}
          </select>
        )}
        <NodeLink id={t.node!}>{t.hostname ?? t.node}</NodeLink>
      </LogView>
    </div>
  )
}

const none: readonly string[] = []
