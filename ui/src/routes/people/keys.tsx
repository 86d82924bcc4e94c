// The cluster's keys, and their rotation.
import { useEffect, useState } from 'react'
import { useQuery, useQueryClient } from '@tanstack/react-query'
import { get, post } from '../../api/http'
import type { DryRun, Keys as Status } from '../../api/types'
import { Cli } from '../../design/cli'
import { Confirm, type Question } from '../../design/confirm'
import { QueryError, Skeleton } from '../../design/feedback'
import { foreseen } from '../../design/foreseen'
import { until } from '../../format'
import { useRefusal } from '../../session'

const underWay = (k?: Status) => k !== undefined && k.step !== 'none' && k.step !== 'done'

export function Keys() {
  return useRefusal('Seeing the keys', 'read', '/') ? null : <Card />
}

function Card() {
  const found = useQuery({
    queryKey: ['keys'],
    queryFn: ({ signal }) => get<Status>('/dcos/v1/keys', signal),
    refetchInterval: q => (underWay(q.state.data) ? 2000 : 30_000),
  })
  const may = !useRefusal('Rotating the keys', 'write', '/')
  const [question, setQuestion] = useState<Question | null>(null)
  const ask = (verb: string, body: object, q: Parameters<typeof foreseen>[0]) =>
    setQuestion(
      foreseen(
        q,
        query => post<DryRun>(`/dcos/v1/keys/${verb}?${query}`, body),
        () => void found.refetch(),
      ),
    )
  const rotate = () =>
    ask(
      'rotate',
      {},
      {
        title: 'Rotate all keys?',
        act: 'Rotate',
        command: 'dcos key rotate',
        body: <p>Afterwards, back up a master's secrets.pem again: older copies cannot restore new snapshots.</p>,
      },
    )
  const finish = () =>
    ask(
      'finish',
      {},
      {
        title: 'End the grace period now?',
        act: 'End the grace period',
        danger: true,
        command: 'dcos key finish',
        body: <p>You may have to log in again, and to give this browser the new CA.</p>,
      },
    )
  const skip = (id: string, name: string) =>
    ask(
      'skip',
      { ids: [id] },
      { title: `Continue without ${name}?`, act: 'Skip', danger: true, command: `dcos key skip ${id}` },
    )
  const k = found.data
  const cache = useQueryClient()
  useEffect(() => void cache.invalidateQueries({ queryKey: ['tokens'] }), [cache, k?.step]) // one step revokes them
  const idle = may && k && !underWay(k)
  return (
    <section className="card" aria-labelledby="keys">
      <div className="people-head">
        <h2 id="keys">Keys</h2>
        {idle && !k.fromSecret && (
          <button type="button" onClick={rotate}>
            Rotate the keys
          </button>
        )}
        {may && k?.oldClientsUntil && (
          <button type="button" onClick={finish}>
            End the grace period
          </button>
        )}
      </div>
      {found.isError && <QueryError title="Could not load the keys" query={found} />}
      {found.isPending && <Skeleton rows={2} />}
      {k && (
        <>
          <p role="status">{k.text}.</p>
          <ul className="rows">
            <li>
              <a className="person" href="/ca/dcos-ca.crt" download>
                CA certificate
              </a>
              <code className="muted access">{k.ca}</code>
              <span className="muted since">expires {k.expiresAt.slice(0, 10)}</span>
            </li>
            {k.oldLoginsUntil && <li>Old logins work {until(k.oldLoginsUntil)}.</li>}
            {k.oldClientsUntil && <li>Clients that know only old CAs work {until(k.oldClientsUntil)}.</li>}
            {(k.waiting ?? []).map((w, i) => (
              <li key={i}>
                <b className="person">{w.name}</b>
                <span className="muted access">{w.why}</span>
                {may && (w.kind === 'node' || w.kind === 'service') && (
                  <button
                    type="button"
                    className="plain"
                    aria-label={`Skip ${w.name}`}
                    onClick={() => skip(w.id, w.name)}
                  >
                    Skip
                  </button>
                )}
              </li>
            ))}
            {k.waitingCount > (k.waiting ?? []).length && <li>and {k.waitingCount - (k.waiting ?? []).length} more</li>}
          </ul>
        </>
      )}
      {idle && k.fromSecret && (
        <>
          <p className="muted">The keys are derived from the cluster secret, so rotate them where its file is:</p>
          <Cli command="dcos key rotate --hosts cluster.yaml" />
        </>
      )}
      {question && <Confirm question={question} close={() => setQuestion(null)} />}
    </section>
  )
}
