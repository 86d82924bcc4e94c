import type { ReactNode } from 'react'
import { Ago } from '../../design/ago'
import { Glyph } from '../../design/state'
import { bytes, ports } from '../../format'
import { useCluster } from '../../live/live'
import type { PanelProps } from './panel'

// Machine shows what the agent reports about its machine.
export function Machine({ node: n }: PanelProps) {
  const newest = useCluster()?.version
  const facts: [string, ReactNode][] = [
    ['ID', <code key="id">{n.id}</code>],
    ['Host name', <bdi key="name">{n.hostname}</bdi>],
    ['Address', <code key="ip">{n.ip}</code>],
    ['Region', n.region || '–'],
    ['Zone', n.zone || '–'],
    [
      'dcos version',
      <>
        {n.version || '–'}
        {n.version && newest && n.version !== newest && <span className="muted"> (the master has {newest})</span>}
      </>,
    ],
    ['Tasks run in', n.isolation === 'container' ? 'containers' : 'plain processes'],
    ['Free ports', `${ports(n.free.ports).toLocaleString('en')} of ${ports(n.total.ports).toLocaleString('en')}`],
    ['State changed', <Ago key="since" at={n.since} />],
  ]
  const cold = n.usage?.cold
  if (cold?.on) {
    const saved = `${bytes(cold.bytes)} compressed, which saves ${bytes(cold.savedBytes)}`
    facts.push(['Cold memory', cold.refused ? `${saved}. No more, because ${cold.refused}` : saved])
  }
  const attributes = Object.entries(n.attributes ?? {}).sort()
  const limits = n.notEnforced ?? []
  return (
    <div className="node-panel node-facts">
      <section className="card" aria-labelledby="facts">
        <h2 id="facts">Machine</h2>
        <dl>
          {facts.map(([k, v]) => (
            <div key={k}>
              <dt>{k}</dt>
              <dd>{v}</dd>
            </div>
          ))}
        </dl>
      </section>
      <div className="node-panel">
        <section className="card" aria-labelledby="limits">
          <h2 id="limits">Health</h2>
          {n.gpuFaults?.map(fault => (
            <p key={fault} className="note">
              {fault}
            </p>
          ))}
          {limits.length === 0 ? (
            <p className="fine">
              <Glyph severity="ok" />
              The machine enforces all limits of its tasks.
            </p>
          ) : (
            <div className="note">
              This machine does not enforce:
              <ul>
                {limits.map(what => (
                  <li key={what}>{what}</li>
                ))}
              </ul>
            </div>
          )}
        </section>
        <section className="card" aria-labelledby="attributes">
          <h2 id="attributes">Attributes</h2>
          {attributes.length === 0 ? (
            <p className="muted">
              No attributes. Set them in the agent’s configuration to use them in placement constraints.
            </p>
          ) : (
            <dl>
              {attributes.map(([k, v]) => (
                <div key={k}>
                  <dt>
                    <bdi>{k}</bdi>
                  </dt>
                  <dd>
                    <bdi>{v}</bdi>
                  </dd>
                </div>
              ))}
            </dl>
          )}
        </section>
      </div>
    </div>
  )
}
