import { useMemo } from 'react'
import { Link } from '@tanstack/react-router'
import type { ClusterStatus, DeploymentInfo } from '../api/types'
import { Ago } from '../design/ago'
import { Cli } from '../design/cli'
import { Denied, Refusal, Skeleton } from '../design/feedback'
import { Bar } from '../design/meter'
import { Sparkline } from '../design/sparkline'
import { Glyph, State } from '../design/state'
import { stateOf } from '../design/words'
import { count, cpus, mib, percent } from '../format'
import { useBegun, useCluster, useDenied, useTopic } from '../live/live'
import { useRefusal } from '../session'
import { Activity } from './activity'
import { Problems } from './attention'
import { GroupLink, ServiceLink } from './links'
import { inUse } from './in-use'

export function Overview() {
  const cluster = useCluster()
  const begun = useBegun('cluster')
  const noCluster = useDenied('cluster'),
    noNodes = useDenied('nodes'),
    noServices = useDenied('services')
  if (!begun || (!cluster && !noCluster))
    return (
      <div className="screen">
        <h1 className="hidden">Overview</h1>
        <Skeleton rows={6} />
      </div>
    )
  if (noCluster && noNodes && noServices)
    return (
      <div className="screen">
        <h1>Overview</h1>
        <Denied what="this cluster's nodes and services" why={noServices} />
      </div>
    )
  const whole = cluster && !cluster.partial
  const hidden = [
    noCluster && 'problems',
    !whole && 'totals, masters',
    noNodes && 'nodes',
    noServices && 'services and tasks',
  ].filter(Boolean)
  return (
    <div className="screen overview">
      {cluster ? <Verdict cluster={cluster} /> : <h1>Overview</h1>}
      {hidden.length > 0 && (
        <p className="note">
          You see only part of this cluster. Not shown: {hidden.join(', ')}. An administrator can grant you access.
        </p>
      )}
      {whole && <Totals cluster={cluster} />}
      <div className="columns">
        {!noServices && <Work />}
        {!noCluster && (
          <section className="card" aria-labelledby="recent">
            <h2 id="recent">Recent changes</h2>
            <Activity most={8} />
            <p className="gap">
              <Link to="/activity">Show all</Link>
            </p>
          </section>
        )}
      </div>
      <div className="columns">
        {!noServices && <TaskCounts />}
        {!noNodes && <NodeCounts />}
        {whole && <Masters cluster={cluster} />}
      </div>
    </div>
  )
}

function Verdict({ cluster: c }: { cluster: ClusterStatus }) {
  const rows = c.attention ?? []
  const leader = c.masters?.find(m => m.leader)
  const nodes = Object.values(c.nodes).reduce((sum, n) => sum + n, 0)
  return (
    <>
      <h1 className="verdict">
        <Glyph severity={rows[0]?.severity ?? 'ok'} />
        {c.headline}
      </h1>
      <p className="muted lead">
        {[
          c.partial
            ? `Your apps reserve ${cpus(c.allocated.cpus)} CPU and ${mib(c.allocated.mem)}`
            : `${(c.nodeStatus?.active ?? c.nodes.active ?? 0).toLocaleString('en')} of ${count(nodes, 'node')} active`,
          `${count(c.tasks.running ?? 0, 'task')} running`,
          leader && `${leader.name} is the leader`,
        ]
          .filter(Boolean)
          .join(' · ')}
      </p>
      {rows.length > 0 && (
        <section className="card" aria-labelledby="needs">
          <h2 id="needs">Needs attention</h2>
          <Problems rows={rows} />
        </section>
      )}
    </>
  )
}

// Work shows the deployments in progress, or the first steps in a cluster without services.
function Work() {
  const begun = useBegun('services')
  const empty = useTopic('services').length === 0
  const deployments = useTopic('deployments')
  if (deployments.length > 0) return <Changes deployments={deployments} />
  return empty && begun ? <FirstSteps /> : null
}

function TaskCounts() {
  const tasks = useTopic('tasks')
  const known = useCluster()?.taskStatus
  const live = useMemo(() => known ?? tally(tasks.filter(t => !t.endedAt).map(stateOf)), [known, tasks])
  return <Counts title="Tasks" of="task" counts={live} to="/tasks" none="No tasks yet." />
}

function NodeCounts() {
  const nodes = useTopic('nodes')
  const known = useCluster()?.nodeStatus
  return (
    <Counts
      title="Nodes"
      of="node"
      counts={known ?? tally(nodes.map(stateOf))}
      to="/nodes"
      none="No nodes are connected."
    />
  )
}

function tally(words: string[]): Record<string, number> {
  const out: Record<string, number> = {}
  for (const w of words) out[w] = (out[w] ?? 0) + 1
  return out
}

function Totals({ cluster }: { cluster: ClusterStatus }) {
  const nodes = useTopic('nodes')
  const { total: t, allocated: a } = cluster
  const rows = [
    {
      name: 'CPU',
      part: a.cpus,
      whole: t.cpus,
      text: `${cpus(a.cpus)} of ${cpus(t.cpus)}`,
      unit: 'cores allocated',
      what: 'cpus' as const,
      all: t.cpus,
    },
    {
      name: 'Memory',
      part: a.mem,
      whole: t.mem,
      text: `${mib(a.mem)} of ${mib(t.mem)}`,
      unit: 'allocated',
      what: 'mem' as const,
      all: t.mem * 2 ** 20,
    },
    {
      name: 'Disk',
      part: a.disk,
      whole: t.disk,
      text: `${mib(a.disk)} of ${mib(t.disk)}`,
      unit: 'allocated',
      what: 'disk' as const,
      all: 0,
    },
    ...(t.gpus > 0
      ? [
          {
            name: 'GPU',
            part: a.gpus,
            whole: t.gpus,
            text: `${a.gpus} of ${t.gpus}`,
            unit: 'allocated',
            what: undefined,
            all: 0,
          },
        ]
      : []),
  ]
  const used = inUse(nodes)
  return (
    <div className="totals">
      {rows.map(r => (
        <div key={r.name} className="card total">
          <div className="total-head">
            <span>{r.name}</span>
            <b>{Math.round(percent(r.part, r.whole))}%</b>
          </div>
          <Bar part={r.part} whole={r.whole} />
          <span className="muted small">
            {r.text} {r.unit}
          </span>
          {r.what && <Sparkline of="cluster" what={r.what} whole={r.all} />}
          {used[r.name] !== undefined && (
            <>
              <Bar part={used[r.name]!} whole={100} thin />
              <span className="muted small">{Math.round(used[r.name]!)}% in use on the machines</span>
            </>
          )}
        </div>
      ))}
    </div>
  )
}

function Changes({ deployments }: { deployments: readonly DeploymentInfo[] }) {
  return (
    <section className="card" aria-labelledby="changes">
      <h2 id="changes">Deployments in progress</h2>
      {deployments.length === 0 && (
        <p className="muted fine">
          <Glyph severity="idle" />
          None.
        </p>
      )}
      <ul className="needs">
        {deployments
          .filter(d => !d.partOf)
          .slice(0, 12)
          .map(d => (
            <li key={d.id}>
              <Glyph severity="working" />
              <span>
                <b>{d.group ? `Group ${d.group}` : d.affectedApps.join(', ')}</b>
                <small className="muted">
                  {[...new Set(d.currentActions.map(a => words(a.action)))].join(', ') || 'waiting'} · step{' '}
                  {d.currentStep} of {d.totalSteps} · <Ago at={d.version} />
                </small>
              </span>
              {d.group ? (
                <GroupLink id={d.group} label={`Open group ${d.group}`}>
                  Open
                </GroupLink>
              ) : (
                <ServiceLink id={d.affectedApps[0] ?? ''} label={`Open ${d.affectedApps.join(', ')}`}>
                  Open
                </ServiceLink>
              )}
            </li>
          ))}
      </ul>
    </section>
  )
}

// words splits Marathon's names of actions into words: ScaleApplication becomes "scale application".
const words = (action: string) => action.replaceAll(/([a-z])([A-Z])/g, '$1 $2').toLowerCase()

function FirstSteps() {
  const reading = useRefusal('Reading the catalog', 'read', '/packages')
  return (
    <section className="card" aria-labelledby="first">
      <h2 id="first">First steps</h2>
      <p className="muted">
        Install a package from the catalog, or <Link to="/new">create a service</Link> of your own.
      </p>
      <p className="gap">
        {reading ? (
          <button type="button" disabled aria-describedby="reading">
            Open the catalog
          </button>
        ) : (
          <Link to="/catalog" className="button primary">
            Open the catalog
          </Link>
        )}
      </p>
      <Refusal id="reading" why={reading} />
      <Cli command="dcos package install hello-world --yes" />
    </section>
  )
}

function Counts({
  title,
  of,
  counts,
  to,
  none,
}: {
  title: string
  of: string
  counts: Record<string, number>
  to: '/tasks' | '/nodes'
  none: string
}) {
  const rows = Object.entries(counts)
    .filter(([, n]) => n > 0)
    .sort(([, a], [, b]) => b - a)
  const id = `counts-${of}`
  return (
    <section className="card" aria-labelledby={id}>
      <h2 id={id}>{title}</h2>
      {rows.length === 0 && <p className="muted">{none}</p>}
      <ul className="counts">
        {rows.map(([word, n]) => (
          <li key={word}>
            <State of={of} word={word} />
            <Link to={to} search={{ q: word }} aria-label={`${n} ${word}: show`}>
              {n.toLocaleString('en')}
            </Link>
          </li>
        ))}
      </ul>
    </section>
  )
}

function Masters({ cluster }: { cluster: ClusterStatus }) {
  return (
    <section className="card" aria-labelledby="masters">
      <h2 id="masters">Masters</h2>
      <ul className="counts">
        {(cluster.masters ?? []).map(m => (
          <li key={m.id}>
            <span className={`state ${m.problem ? 'bad' : 'ok'}`}>
              <Glyph severity={m.problem ? 'bad' : 'ok'} />
              {m.name}
            </span>
            <span className="muted">
              {m.leader
                ? 'leader'
                : !m.alive
                  ? 'not responding'
                  : m.problem
                    ? 'not following'
                    : m.voter
                      ? 'follower'
                      : 'joining'}
            </span>
          </li>
        ))}
      </ul>
    </section>
  )
}
