// A group as a picture. Boxes are links and say in words what their arrows show, so it needs neither eyes nor a mouse.
import { useMemo, useState, type CSSProperties, type KeyboardEvent } from 'react'
import { useQuery } from '@tanstack/react-query'
import { Link } from '@tanstack/react-router'
import { routes } from '../../api/traffic'
import type { Service } from '../../api/types'
import { None, QueryError, Skeleton } from '../../design/feedback'
import { useRoom } from '../../design/grid'
import { Icon } from '../../design/icons'
import { Glyph } from '../../design/state'
import { stateOf, useWord } from '../../design/words'
import { useTopic } from '../../live/live'
import { useOutlines, useVolumes } from '../../live/outlines'
import { atGroup, atService } from '../links'
import { graphOf, type Box, type Graph } from './graph'
import { layOut, neighbours, reached } from './layout'
import './map.css'

export const mostDrawn = 200 // apps
const ending = 6 // characters of a long name that always show, since the apps of a group often differ only there
const roomy = 24 // boxes; more get one line each

export function GroupMap({ id, root, services }: { id: string; root: string; services: readonly Service[] }) {
  const all = useTopic('services')
  const { scope, query: outlines } = useOutlines(id, services)
  const volumes = useVolumes(id)
  const routed = useQuery({
    queryKey: ['routes of all'],
    queryFn: ({ signal }) => routes('', signal),
    refetchInterval: 10_000,
  })
  const graph = useMemo(
    () => graphOf(root, all, outlines.data ?? new Map(), routed.data?.items ?? [], volumes.data ?? []),
    [root, all, outlines.data, routed.data, volumes.data],
  )
  const queries = [outlines, volumes, routed],
    failed = queries.find(q => q.isError)
  if (!scope) return <None>This group is too large to draw.</None>
  if (queries.some(q => q.isPending)) return <Skeleton rows={6} />
  return (
    <>
      {failed && <QueryError title="The map is incomplete" query={failed} />}
      <Picture label={`Map of ${id}`} graph={graph} />
    </>
  )
}

// describe puts a box and its arrows into words.
function describe(b: Box, before: readonly Box[], after: readonly Box[]): string {
  const list = (text: string, all: readonly Box[]) =>
    all.length === 0
      ? ''
      : ` ${text} ${all
          .slice(0, 8)
          .map(x => x.name)
          .join(', ')}${all.length > 8 ? ` and ${all.length - 8} more` : ''}.`
  const facts = [b.kind !== 'unknown' && b.kind, b.row && stateOf(b.row), b.kind !== 'group' && b.note, b.problem]
  return (
    `${b.name}: ${facts.filter(Boolean).join(', ')}.` +
    list(
      'Reached at',
      before.filter(x => x.kind === 'route'),
    ) +
    list(
      b.kind === 'route' ? 'Leads to' : b.kind === 'group' ? 'Contains' : 'Depends on',
      after.filter(x => x.kind !== 'volume'),
    ) +
    list(
      'Needed by',
      before.filter(x => x.row),
    ) +
    list(
      'Volumes:',
      after.filter(x => x.kind === 'volume'),
    )
  )
}

const targetOf = (b: Box) =>
  b.kind === 'group'
    ? atGroup(b.id)
    : atService(b.id, b.kind === 'route' ? { tab: 'traffic' } : b.kind === 'volume' ? { tab: 'data' } : {})

function Picture({ label, graph: { boxes, arrows } }: { label: string; graph: Graph }) {
  const [holder, room] = useRoom()
  const dense = boxes.size > roomy,
    height = dense ? 28 : 56
  const parts = useMemo(() => layOut(arrows, room, height), [arrows, room, height])
  const [before, after] = useMemo(() => neighbours(arrows), [arrows])
  const loose = [...boxes.keys()].filter(k => before(k).length + after(k).length === 0)
  const order = [...parts.flatMap(p => p.places.map(x => x.key)), ...loose]
  const [pointed, point] = useState('')
  const [[stop, previous], setStops] = useState<[string, string]>(['', '']) // the boxes that had the focus last
  const lit = boxes.has(pointed) ? new Set([...reached(pointed, before), ...reached(pointed, after)]) : undefined
  const at = (key: string) => boxes.get(key)!
  const words = (key: string) => describe(at(key), before(key).map(at), after(key).map(at))

  const move = (e: KeyboardEvent, key: string) => {
    const i = order.indexOf(key)
    const follow = (next: readonly string[], step: number) =>
      loose.includes(key) ? i + step : order.indexOf(next.includes(previous) ? previous : (next[0] ?? key))
    const to = {
      ArrowDown: i + 1,
      ArrowUp: i - 1,
      ArrowRight: follow(after(key), 1),
      ArrowLeft: follow(before(key), -1),
      Home: 0,
      End: order.length - 1,
    }[e.key]
    if (to === undefined || e.altKey || e.metaKey) return
    e.preventDefault()
    const next = e.currentTarget.closest('.picture')?.querySelectorAll('a')[to]
    next?.focus({ preventScroll: true })
    next?.scrollIntoView({ block: 'nearest' })
  }
  const box = (key: string, style: CSSProperties) => (
    <Link
      key={key}
      {...targetOf(at(key))}
      style={{ ...style, height }}
      data-kind={at(key).kind}
      data-outside={at(key).outside}
      data-lit={lit?.has(key)}
      title={words(key)}
      tabIndex={key === (boxes.has(stop) ? stop : order[0]) ? 0 : -1}
      onKeyDown={e => move(e, key)}
      onFocus={() => {
        point(key)
        setStops([key, stop])
      }}
      onBlur={() => point('')}
      onPointerMove={() => point(key)}
      onPointerLeave={() => point('')}
    >
      <Face of={at(key)} dense={dense} />
    </Link>
  )
  return (
    <section className={dense ? 'card picture dense' : 'card picture'} aria-label={label}>
      <div className="picture-parts" ref={holder}>
        {parts.map(p => (
          <div key={p.arrows[0]!.from} className="picture-part" style={{ width: p.width, height: p.height }}>
            <svg width={p.width} height={p.height} aria-hidden="true">
              <path d={p.arrows.map(a => a.path).join('')} opacity={lit ? 0.25 : 1} />
              <path className="lit" d={p.arrows.map(a => (lit?.has(a.from) && lit.has(a.to) ? a.path : '')).join('')} />
            </svg>
            {p.places.map(({ key, x, y }) => box(key, { left: x, top: y, width: p.boxWidth }))}
          </div>
        ))}
        {loose.length > 0 && (
          <div className="picture-loose">
            <h2 className="muted small">No routes, volumes or dependencies</h2>
            {loose.map(key => box(key, {}))}
          </div>
        )}
      </div>
      <p className={lit ? 'picture-words pointed' : 'picture-words muted'}>
        {lit
          ? words(pointed)
          : 'Arrows lead from routes to apps, and from apps to their dependencies and volumes. The arrow keys follow them.'}
      </p>
    </section>
  )
}

function Face({ of: b, dense }: { of: Box; dense: boolean }) {
  const word = b.row ? stateOf(b.row) : ''
  const { severity } = useWord('service', word)
  const cut = b.name.length - ending
  return (
    <>
      {b.row || b.problem ? (
        <Glyph severity={b.row ? severity : 'warn'} />
      ) : (
        <Icon name={b.kind === 'route' ? 'traffic' : b.kind === 'volume' ? 'volume' : 'services'} />
      )}
      {b.row && cut > ending ? (
        <bdi className="picture-name">
          <span className="clip" aria-hidden="true">
            {b.name.slice(0, cut)}
          </span>
          <span aria-hidden="true">{b.name.slice(cut)}</span>
          <span className="hidden">{b.name}</span>
        </bdi>
      ) : (
        <bdi className="clip">{b.name}</bdi>
      )}
      <small className="muted clip">
        {dense
          ? b.row && b.note
          : [b.row?.package, word || (['route', 'volume'].includes(b.kind) && b.kind), b.note]
              .filter(Boolean)
              .join(' · ')}
      </small>
    </>
  )
}
