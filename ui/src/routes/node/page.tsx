// The page of one node: its state and the actions on it, its resources, and a tab for each subject.
import { lazy, Suspense, type ComponentType } from 'react'
import { Link, useParams } from '@tanstack/react-router'
import { Lasting } from '../../design/ago'
import { Placeholder, Skeleton } from '../../design/feedback'
import { State } from '../../design/state'
import { Tabs } from '../../design/tabs'
import { stateOf } from '../../design/words'
import { humane } from '../../format'
import { useComplete, useDenied, useTopic } from '../../live/live'
import { Timeline } from '../activity'
import { useAddress } from '../list'
import { Acts } from './acts'
import { Machine } from './machine'
import type { PanelProps } from './panel'
import { NodeTasks } from './tasks'
import { Tiles } from './tiles'
import './page.css'

const panels: { key: string; title: string; panel: ComponentType<PanelProps> }[] = [
  { key: 'tasks', title: 'Tasks', panel: NodeTasks },
  { key: 'use', title: 'Usage', panel: lazy(() => import('./use')) },
  { key: 'volumes', title: 'Volumes', panel: lazy(() => import('./storage').then(m => ({ default: m.Volumes }))) },
  { key: 'images', title: 'Images', panel: lazy(() => import('./storage').then(m => ({ default: m.Images }))) },
  { key: 'machine', title: 'Machine', panel: Machine },
  { key: 'timeline', title: 'Timeline', panel: ({ node }) => <Timeline of={node.id} /> },
  { key: 'log', title: 'Log', panel: lazy(() => import('./log')) },
]

export function NodePage() {
  const id = useParams({ from: '/node/$' })._splat ?? ''
  const node = useTopic('nodes').find(n => n.id === id)
  const complete = useComplete()
  const denied = useDenied('nodes')
  if (node && !denied) return <Page key={id} node={node} />
  if (denied || !complete) return <Placeholder title={id} what="nodes" denied={denied} />
  return (
    <div className="screen">
      <nav className="crumbs" aria-label="Place">
        <Link to="/nodes">Nodes</Link>
      </nav>
      <h1>{id}</h1>
      <p className="muted lead">
        There is no such node. It may have been removed from the cluster. <Link to="/nodes">Show all nodes</Link>
      </p>
    </div>
  )
}

function Page({ node: n }: PanelProps) {
  const [{ tab = '' }, go] = useAddress()
  const chosen = panels.find(p => p.key === tab) ?? panels[0]!
  const place = [n.region, n.zone].filter(Boolean) as string[]
  const word = stateOf(n)
  return (
    <div className="screen service-page">
      <nav className="crumbs" aria-label="Place">
        <Link to="/nodes">Nodes</Link>
        {place.map((name, i) => (
          <span key={i}>
            /{' '}
            <Link to="/nodes" search={{ q: name }}>
              {name}
            </Link>
          </span>
        ))}
      </nav>
      <header className="node-head">
        <div className="node-title">
          <h1>
            <bdi>{n.hostname || n.id}</bdi>
          </h1>
          <State of="node" word={word} />
          <span className="muted">
            for <Lasting from={Date.parse(n.drain && n.state !== 'lost' ? n.drain.since : n.since)} />
          </span>
          <code>{n.ip}</code>
          {n.pool && (
            <Link to="/efficiency" search={{ tab: 'pools' }}>
              {n.spot ? 'spot machine' : 'machine'} of pool {n.pool}
            </Link>
          )}
          <Acts node={n} />
        </div>
        {n.why && <p>{humane(n.why)}</p>}
      </header>
      <Tiles node={n} />
      <Tabs
        label={`About ${n.hostname || n.id}`}
        tabs={panels}
        chosen={chosen.key}
        choose={key => go({ tab: key === panels[0]!.key ? '' : key, show: '', q: '' })}
      >
        <Suspense fallback={<Skeleton rows={5} />}>
          <chosen.panel node={n} />
        </Suspense>
      </Tabs>
    </div>
  )
}
