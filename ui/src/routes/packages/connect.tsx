// How programs connect to a service: addresses, names and files, to be copied.
import { useId } from 'react'
import { useQuery } from '@tanstack/react-query'
import * as operate from '../../api/operate'
import { Cli, Copy } from '../../design/cli'
import { None, QueryError, Skeleton } from '../../design/feedback'
import type { PanelProps } from '../service/panel'
import './operate.css'

export default function Connect({ service: s }: PanelProps) {
  const found = useQuery({
    queryKey: ['operate', s.id, 'endpoints', s.running],
    queryFn: ({ signal }) => operate.endpoints(s.id, signal),
    placeholderData: old => old,
  })
  if (found.isError) return <QueryError title="Could not load the addresses" query={found} />
  if (!found.data) return <Skeleton rows={3} />
  if (found.data.length === 0) return <None>This service has no addresses for clients.</None>
  return (
    <div className="connect">
      {found.data.map(e => (
        <section key={e.name} className="card" aria-label={e.name}>
          <h2>
            <bdi>{e.name}</bdi>
          </h2>
          {e.file !== undefined ? (
            <File text={e.file} />
          ) : e.address.length === 0 ? (
            <p className="muted">No instance is ready.</p>
          ) : (
            <dl>
              <Value name="Addresses" text={e.address.join(',')} />
              <Value name="Internal names" text={e.dns.join(',')} />
            </dl>
          )}
          <Cli command={operate.cli.endpoint(s.id, e.name)} />
        </section>
      ))}
    </div>
  )
}

function Value({ name, text }: { name: string; text: string }) {
  const id = useId()
  return (
    <div>
      <dt>{name}</dt>
      <dd className="copied">
        <code id={id}>{text}</code>
        <Copy text={text} described={id} />
      </dd>
    </div>
  )
}

function File({ text }: { text: string }) {
  const id = useId()
  return (
    <div className="copied">
      {/* eslint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- a region that scrolls must be reachable by keyboard */}
      <pre id={id} role="region" tabIndex={0} aria-label="File">
        {text}
      </pre>
      <Copy text={text} described={id} />
    </div>
  )
}
