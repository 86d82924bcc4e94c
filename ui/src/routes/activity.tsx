// The timeline: changes and failures, newest first.
import { useState, type ReactNode } from 'react'
import { Link } from '@tanstack/react-router'
import { useQuery } from '@tanstack/react-query'
import { asError } from '../api/http'
import { timeline, timelineCli, type Choice } from '../api/timeline'
import type { Death, Event } from '../api/types'
import { Ago } from '../design/ago'
import { Cli } from '../design/cli'
import { Denied, ErrorBox, Skeleton } from '../design/feedback'
import { Segments } from '../design/segments'
import { bytes, humane, lasted } from '../format'
import { useTopic } from '../live/live'
import { useRefusal, useSomewhere } from '../session'
import { ServiceLink } from './links'
import { ListHead, matches, NoMatch, useAddress } from './list'
import './activity.css'

const again = 5000 // ms
const pageSize = 500
const views = { all: 'All', failures: 'Failures', changes: 'Changes' }

// useTimeline loads events, unless the user may see none.
function useTimeline(choice: Choice, most: number) {
  const apps = useSomewhere('read', '/apps')
  const nodes = useSomewhere('read', '/nodes')
  const noCluster = useRefusal('Seeing the timeline', 'read', '/cluster')
  const refused = apps || nodes ? '' : noCluster
  const found = useQuery({
    queryKey: ['changes', choice, most],
    enabled: !refused,
    refetchInterval: again,
    queryFn: ({ signal }) => timeline(choice, most, signal),
  })
  const rows = found.data?.items ?? []
  const instead = found.isError ? (
    <ErrorBox title="Could not load the timeline" error={asError(found.error)} retry={() => void found.refetch()} />
  ) : found.isPending ? (
    <Skeleton rows={3} />
  ) : rows.length === 0 ? (
    <p className="muted">No {choice.show === 'all' ? 'events' : choice.show} yet.</p>
  ) : null
  const more = (found.data?.total ?? 0) > most && <p className="muted small">Only the newest {most} are shown.</p>
  return { refused, rows, instead, more }
}

// Activity lists the newest events. Without the permission it shows nothing.
export function Activity({ most }: { most: number }) {
  const { refused, rows, instead } = useTimeline({ show: 'all' }, most)
  return refused ? null : (instead ?? <Events rows={rows} about="" />)
}

// Timeline is the tab of a service, job, group or node.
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

function Events({ rows, about }: { rows: readonly Event[]; about: string }) {
  const services = useTopic('services')
  return (
    <ul className="rows changes">
      {rows.map(c => (
        <li key={keyOf(c)}>
          <span className="muted change-time">
            <Ago at={c.time} />
          </span>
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
              c.since && (
                <span className="muted">
                  (the first <Ago at={c.since} />)
                </span>
              )
            )}
            {c.deaths && (
              <details>
                <summary>What is known</summary>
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
              <p className="muted small">Its {stream} ends with</p>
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

export function ActivityPage() {
  const [{ q = '', show: asked = '', by: kind = '' }, go] = useAddress()
  const show = Object.hasOwn(views, asked) ? asked : 'all'
  const { refused, rows, instead, more } = useTimeline({ show, kind }, pageSize)
  const shown = q ? rows.filter(c => matches(q, c.text, c.by, c.key, c.kind)) : rows
  if (refused)
    return (
      <div className="screen">
        <h1>Activity</h1>
        <Denied what="the timeline" why={refused} />
      </div>
    )
  return (
    <div className="screen">
      <ListHead title="Activity" filter={q} setFilter={x => go({ q: x })} shown={shown.length} total={rows.length}>
        <Segments
          label="Events to show"
          words={views}
          chosen={kind ? '' : show}
          choose={x => go({ show: x, by: '' })}
        />
      </ListHead>
      {instead ??
        (shown.length === 0 ? (
          <NoMatch total={rows.length} what="events" clear={() => go({ q: '' })} />
        ) : (
          <section className="card" aria-label="Events">
            <Events rows={shown} about="" />
          </section>
        ))}
      {more}
      <Cli command={timelineCli({ show, kind })} />
    </div>
  )
}
