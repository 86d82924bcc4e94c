// How many tasks, nodes and masters there are and how they do, and the resources that have no chart.
import { useMemo, type ReactNode } from 'react'
import { useQuery } from '@tanstack/react-query'
import { Link } from '@tanstack/react-router'
import * as teams from '../../api/teams'
import type { ClusterStatus, MasterStatus } from '../../api/types'
import { Bar } from '../../design/meter'
import { Glyph } from '../../design/state'
import { stateOf, useWord } from '../../design/words'
import { cpus, mibOf } from '../../format'
import { useDenied, useTopic } from '../../live/live'
import { useSomewhere } from '../../session'
import { inUse } from '../in-use'

export function Census({ cluster: c }: { cluster: ClusterStatus | undefined }) {
  const nodes = useTopic('nodes')
  const noNodes = useDenied('nodes'),
    noTasks = useDenied('tasks')
  const disk = useMemo(() => inUse(nodes).Disk, [nodes])
  return (
    <dl className="census">
      {!noTasks && <Counts title="Tasks" of="task" counts={c?.taskStatus ?? {}} />}
      {!noNodes && <Counts title="Nodes" of="node" counts={c?.nodeStatus ?? tally(nodes.map(stateOf))} />}
      {c && !c.partial ? (
        <>
          <Row title="Masters">
            {c.masters?.map(m => (
              <span key={m.id} className="state">
                <Glyph severity={m.problem ? 'bad' : 'ok'} />
                <span className="clip">{m.name}</span> <span className="muted">{roleOf(m)}</span>
              </span>
            ))}
          </Row>
          <Row title="Disk">
            <Amount what="disk" part={c.allocated.disk} whole={c.total.disk} />
            {disk !== undefined && <span className="muted">{Math.round(disk)}% in use on the machines</span>}
          </Row>
          {c.total.gpus > 0 && (
            <Row title="GPUs">
              <Amount what="gpus" part={c.allocated.gpus + (c.allocated.gpuShare ?? 0)} whole={c.total.gpus} />
            </Row>
          )}
        </>
      ) : (
        <Quotas />
      )}
    </dl>
  )
}

function roleOf(m: MasterStatus): string {
  if (m.leader) return 'leader'
  if (!m.alive) return 'not responding'
  return m.problem ? 'not following' : m.voter ? 'follower' : 'joining'
}

function tally(words: string[]): Record<string, number> {
  const out: Record<string, number> = {}
  for (const w of words) out[w] = (out[w] ?? 0) + 1
  return out
}

function Row({ title, children }: { title: string; children: ReactNode }) {
  return (
    <div>
      <dt>{title}</dt>
      <dd>{children}</dd>
    </div>
  )
}

function Counts({ title, of, counts }: { title: string; of: 'task' | 'node'; counts: Record<string, number> }) {
  const rows = Object.entries(counts)
    .filter(([, n]) => n > 0)
    .sort(([, a], [, b]) => b - a)
  return (
    <Row title={title}>
      {rows.length === 0 && <span className="muted">None</span>}
      {rows.map(([word, n]) => (
        <Count key={word} of={of} word={word} n={n} />
      ))}
    </Row>
  )
}

function Count({ of, word, n }: { of: 'task' | 'node'; word: string; n: number }) {
  const { severity, meaning } = useWord(of, word)
  return (
    <Link to={`/${of}s`} search={{ q: word }} className="state" title={meaning}>
      <Glyph severity={severity} />
      {n.toLocaleString('en')} {word}
    </Link>
  )
}

const resources = { cpus: 'CPU', mem: 'Memory', disk: 'Disk', gpus: 'GPU' }
type Resource = keyof typeof resources

function Amount({ what, part, whole }: { what: Resource; part: number; whole: number }) {
  return (
    <span className="census-amount">
      {what === 'mem' || what === 'disk' ? mibOf(part, whole) : `${cpus(part)} of ${cpus(whole)}`} reserved
      <Bar part={part} whole={whole} />
    </span>
  )
}

// Quotas are to a team what the nodes are to the cluster.
function Quotas() {
  const { data } = useQuery({
    queryKey: ['teams'],
    queryFn: ({ signal }) => teams.list(signal),
    refetchInterval: 15_000,
    enabled: useSomewhere('read', '/roles'),
  })
  return data?.items.flatMap(t =>
    (Object.keys(resources) as Resource[]).map(
      what =>
        t.limit[what] !== undefined && (
          <Row key={t.name + what} title={`${resources[what]} quota${data.total > 1 ? ` of ${t.name}` : ''}`}>
            <Amount what={what} part={t.consumed[what]} whole={t.limit[what]} />
          </Row>
        ),
    ),
  )
}
