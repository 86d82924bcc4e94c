// The instances of a service that consists of several pods. The page of a pod has its logs, files and use.
import { useState } from 'react'
import { Link } from '@tanstack/react-router'
import type { ServicePod } from '../../api/types'
import { None, QueryError, Skeleton } from '../../design/feedback'
import { Glyph } from '../../design/state'
import { count } from '../../format'
import { useRefusal } from '../../session'
import { ServiceLink } from '../links'
import type { PanelProps } from '../service/panel'
import { replacingPod, restartingPod } from './questions'
import { useAsk, usePods } from './use-operate'
import './operate.css'

const first = 200

export default function Pods({ service: s }: PanelProps) {
  const found = usePods(s)
  const [ask, dialog] = useAsk(s)
  const [all, setAll] = useState(false)
  const refused = useRefusal('Restarting or replacing an instance', 'write', '/apps', s.id)
  if (found.isError) return <QueryError title="Could not load the instances" query={found} />
  const pods = found.data
  if (!pods) return <Skeleton rows={4} />
  const may = refused === '' /* the head of the page says why */ && s.state !== 'deleting'
  return (
    <>
      {pods.length === 0 ? (
        <None>No instances yet.</None>
      ) : (
        <ul className="card pods">
          {(all ? pods : pods.slice(0, first)).map(p => (
            <li key={p.name}>
              <span className="state pod-state">
                <Glyph severity={p.ready ? 'ok' : 'working'} />
                {p.ready ? 'ready' : 'not ready'}
              </span>
              <ServiceLink id={`${s.id}/${p.name}`}>{p.name}</ServiceLink>
              <Where pod={p} />
              {p.message && <span className="pod-why">{p.message}</span>}
              <span className="grow" />
              {may && (
                <>
                  <button type="button" aria-label={`Restart ${p.name}`} onClick={() => ask(restartingPod(s, p.name))}>
                    Restart
                  </button>
                  <button
                    type="button"
                    className="danger"
                    aria-label={`Replace ${p.name}`}
                    onClick={() => ask(replacingPod(s, p.name))}
                  >
                    Replace
                  </button>
                </>
              )}
            </li>
          ))}
        </ul>
      )}
      {!all && pods.length > first && (
        <p>
          <button type="button" onClick={() => setAll(true)}>
            Show all {count(pods.length, 'instance')}
          </button>
        </p>
      )}
      {dialog}
    </>
  )
}

function Where({ pod: p }: { pod: ServicePod }) {
  if (!p.node) return <span className="muted">not placed yet</span>
  return (
    <span className="muted">
      on{' '}
      <Link to="/node/$" params={{ _splat: p.node }}>
        {p.hostname ?? p.node}
      </Link>{' '}
      {p.ip && <code>{p.ip}</code>}
    </span>
  )
}
