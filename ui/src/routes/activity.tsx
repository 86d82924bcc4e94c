// The timeline: changes and failures, newest first.
import { useState, type ReactNode } from 'react'
import { Link } from '@tanstack/react-router'
import { useQuery } from '@tanstack/react-query'
import { timeline, timelineCli, type Choice } from '../api/timeline'
import type { Death, Event } from '../api/types'
import { Ago } from '../design/ago'
import { Cli } from '../design/cli'
import { None, QueryError, Skeleton } from '../design/feedback'
import { Segments } from '../design/segments'
import { bytes, humane, lasted } from '../format'
import { useTopic } from '../live/live'
import { useRefusal, useSomewhere } from '../session'
import { ServiceLink } from './links'
import { spanTo } from './overview/history'
import './activity.css'

const again = 5000 // ms
export const views = { all: 'All', failures: 'Failures', changes: 'Changes' }

// useTimeline loads events, unless the user may see none.
export function useTimeline(choice: Choice, most: number) {
  const apps = useSomewhere('read', '/apps')
  const nodes = useSomewhere('read', '/nodes')
  const noCluster = useRefusal('Seeing the timeline', 'read', '/cluster')
  const refused = apps || nodes ? '' : noCluster
  const found = useQuery({
    queryKey: ['changes', choice, most],
    enabled: !refused,
    refetchInterval: choice.at ? false : again,
    queryFn: ({ signal }) => timeline(choice, most, signal),
  })
  const rows = found.data?.items ?? []
  const instead = found.isError ? (
    <QueryError title="Could not load the timeline" query={found} />
  ) : found.isPending ? (
    <Skeleton rows={3} />
  ) : rows.length === 0 ? (
    <None>No {choice.show === 'all' ? 'events' : choice.show} yet.</None>
  ) : null
  const more = (found.data?.total ?? 0) > most && <p className="muted small">Only the newest {most} are shown.</p>
  return { refused, rows, instead, more }
}

// Activity lists the newest events. Without the permission it shows nothing.
export function Activity({ most }: { most: number }) {
  const { refused, rows, instead } = useTimeline({ show: 'all' }, most)
  return refused ? null : (instead ?? <Events rows={rows} about="" brief />)
}

// Timeline is the tab of an app, service, job, group or node.
export function Timeline({ of }: { of: string }) {
  const [show, setShow] = useState('all')
  const { rows, instead, more } = useTimeline({ of, show }, 100)
  return (
    <div className="timeline">
      <Segments label="Events to show" words={views} chosen={show} choose={setShow} />
      {instead ?? <Events rows={rows} about={of} />}
      {more}
      <Cli command={timelineCli({ of, show })} />
    </div>
  )
}

// keyOf stays the same when an event repeats, so that its details stay open.
const keyOf = (c: Event) => (c.deaths ? `${c.kind} ${c.deaths.at(-1)?.task}` : `${c.seq} ${c.key} ${c.text}`)

// Events links the time of each event to the cluster as it was then. brief leaves out the details.
export function Events({ rows, about, brief = false }: { rows: readonly Event[]; about: string; brief?: boolean }) {
  const services = useTopic('services')
  return (
    <ul className="rows changes">
      {rows.map(c => (
        <li key={keyOf(c)}>
          <Link
            to="/activity"
            search={{ at: c.time, since: spanTo(c.time) }}
            className="muted change-time"
            onClick={() => document.querySelector('main')?.scrollTo(0, 0)}
          >
            <span className="hidden">The cluster </span>
            <Ago at={c.time} />
          </Link>
          <bdi className={`change-by ${c.failure ? 'change-failure' : c.kind ? 'muted' : ''}`}>
            {c.kind?.replace('-', ' ') ?? c.by}
          </bdi>
          <div className="change-text">
            <Text
              of={c}
              subject={
                c.key === about ? (
                  c.key
                ) : (
                  <Subject of={c} exists={c.topic !== 'services' || services.some(s => s.id === c.key)} />
                )
              }
            />{' '}
            {c.objects && c.kind ? (
              <Link to="/activity" search={{ by: c.kind }}>
                List them
              </Link>
            ) : (
              c.since &&
              !brief && (
                <span className="muted">
                  (the first <Ago at={c.since} />)
                </span>
              )
            )}
            {c.deaths && !brief && (
              <details>
                <summary>Details</summary>
                {c.deaths.map(d => (
                  <Remains key={d.task} of={d} />
                ))}
              </details>
            )}
          </div>
        </li>
      ))}
    </ul>
  )
}

function Remains({ of: d }: { of: Death }) {
  return (
    <div className="remains">
      <p>
        <Ago at={d.at} /> on <bdi>{d.host}</bdi>
        {d.startedAt && `, after ${lasted(Date.parse(d.at) - Date.parse(d.startedAt))}`}
        {d.message && `: ${humane(d.message)}`}
      </p>
      <p className="muted small">{d.task}</p>
      {d.memPeakBytes && (
        <p>
          Memory: at most {bytes(d.memPeakBytes)}
          {d.memLimitBytes && ` of ${bytes(d.memLimitBytes)}`}
        </p>
      )}
      {(['stdout', 'stderr'] as const).map(
        stream =>
          d[stream] && (
            <div key={stream}>
              <p className="muted small">Last lines of {stream}</p>
              <pre className="last-error">{d[stream].join('\n')}</pre>
            </div>
          ),
      )}
      {d.note && <p className="muted">{d.note}</p>}
    </div>
  )
}

// Text says what was done, without who did it. subject takes the place of the id in it.
function Text({ of: { by = '', key = '', text: whole = '' }, subject }: { of: Event; subject: ReactNode }) {
  const text = whole.startsWith(`${by}: `) ? whole.slice(by.length + 2) : whole
  const at = key ? text.indexOf(key) : -1
  return at < 0 ? (
    <>{text}</>
  ) : (
    <>
      {text.slice(0, at)}
      {subject}
      {text.slice(at + key.length)}
    </>
  )
}

function Subject({ of: c, exists }: { of: Event; exists: boolean }) {
  if (!c.key) return null
  if (c.topic === 'services' && exists) return <ServiceLink id={c.key} />
  if (c.topic === 'nodes')
    return (
      <Link to="/nodes" search={{ sel: c.key }}>
        {c.key}
      </Link>
    )
  return <bdi>{c.key}</bdi>
}
