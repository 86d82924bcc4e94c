// The problems of the cluster, one row for each cause, with what helps.
import { useQuery } from '@tanstack/react-query'
import { Link } from '@tanstack/react-router'
import { olderLogs } from '../api/logs'
import type { Attention } from '../api/types'
import { Ago } from '../design/ago'
import { Cli } from '../design/cli'
import { Glyph } from '../design/state'
import { count } from '../format'
import { useRefusal } from '../session'
import { GroupLink, JobLink, ServiceLink } from './links'

export function Problems({ rows }: { rows: readonly Attention[] }) {
  return (
    <ul className="needs problems">
      {rows.map(r => (
        <li key={`${r.kind} ${r.title}`}>
          <Problem of={r} />
        </li>
      ))}
    </ul>
  )
}

function Problem({ of: p }: { of: Attention }) {
  const first = p.ids?.[0]
  return (
    <>
      <Glyph severity={p.severity} />
      <div className="problem-text">
        <div>
          <b>{p.title}</b>{' '}
          {p.since && (
            <span className="muted small">
              <Ago at={p.since} />
            </span>
          )}
        </div>
        {p.cause && <p className="muted">{p.cause}</p>}
        {p.lastError && <LastWords error={p.lastError} task={p.task} of={p.count === 1 ? first : ''} />}
        {p.act && <p>{p.act}</p>}
        {p.silencedUntil && (
          <p className="muted">
            Its silence ends <Ago at={p.silencedUntil} ahead />.
          </p>
        )}
        {p.of === 'service' && p.count > 1 && <Names ids={p.ids ?? []} total={p.count} />}
        {p.command && (
          <details>
            <summary>Command</summary>
            <Cli command={p.command} />
          </details>
        )}
      </div>
      <span className="problem-links">
        {p.of === 'service' && p.task && first && (
          <ServiceLink id={first} search={{ tab: 'logs', task: p.task }} label={`Log: ${p.title}`}>
            Log
          </ServiceLink>
        )}
        {p.of === 'service' && first && (
          <ServiceLink id={first} label={`Open: ${p.title}`}>
            Open
          </ServiceLink>
        )}
        {p.of === 'job' && first && (
          <JobLink id={first} label={`Open: ${p.title}`}>
            Open
          </JobLink>
        )}
        {p.of === 'group' && first && (
          <GroupLink id={first} label={`Open: ${p.title}`}>
            Open
          </GroupLink>
        )}
        {p.of === 'certificate' && (
          <Link to="/traffic" search={{ tab: 'certificates' }} aria-label={`Show certificates: ${p.title}`}>
            Show
          </Link>
        )}
        {(p.of === 'receiver' || p.silencedUntil) && (
          <Link to="/alerts">{p.silencedUntil ? 'Silenced' : 'Receivers'}</Link>
        )}
        {p.of === 'pool' && (
          <Link to="/efficiency" search={{ tab: 'pools' }} aria-label={`Show pools: ${p.title}`}>
            Show
          </Link>
        )}
        {p.of === 'node' &&
          first &&
          (p.count === 1 ? (
            <Link to="/nodes" search={{ sel: first }} aria-label={`Open: ${p.title}`}>
              Open
            </Link>
          ) : (
            <Link to="/nodes" aria-label={`Show ${count(p.count, 'node')}: ${p.title}`}>
              Show
            </Link>
          ))}
      </span>
    </>
  )
}

// LastWords shows why a task failed, and the last line that it wrote to stderr, which often says more.
function LastWords({
  error,
  task = '',
  of = '',
}: {
  error: string
  of: string | undefined
  task?: string | undefined
}) {
  const refused = useRefusal('Reading logs', 'read', `/logs${of}`)
  const last = useQuery({
    queryKey: ['last-line', task],
    enabled: task !== '' && !refused,
    staleTime: Infinity,
    retry: false,
    queryFn: async ({ signal }) =>
      (await olderLogs({ tasks: [task], stream: 'stderr' }, 1, Date.now(), signal)).at(-1)?.text ?? '',
  })
  return (
    <code className="last-error">
      {error}
      {last.data && `\n${last.data}`}
    </code>
  )
}

const most = 5

function Names({ ids, total }: { ids: readonly string[]; total: number }) {
  const shown = ids.slice(0, most)
  return (
    <p className="names">
      {shown.map(id => (
        <ServiceLink key={id} id={id} />
      ))}
      {total > shown.length && <span className="muted">and {(total - shown.length).toLocaleString('en')} more</span>}
    </p>
  )
}
