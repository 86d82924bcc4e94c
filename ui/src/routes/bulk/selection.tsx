// The selected rows of a list, and the bar that acts on them.
import { lazy, Suspense, useMemo, useState } from 'react'
import { useFocusBack } from '../../design/focus'
import type { Ticks } from '../../design/grid'
import { allows } from '../../rights'
import { useSession } from '../../session'
import { verbs, type Kind, type Order, type Targets, type Verb } from './order'
import './selection.css'

export const BulkDialog = lazy(() => import('./dialog'))

// grantFor returns the path on which changing a row needs a grant, or "" if nothing can be done with it.
const grantFor: { [K in Kind]: (row: Targets[K]) => string } = {
  app: s => (s.state === 'deleting' ? '' : `/apps${s.id}`),
  task: t => (t.endedAt || !t.node ? '' : `/apps/${t.app}`),
  node: () => '/nodes',
  job: j => `/apps${j.path}`,
}

const none: ReadonlySet<string> = new Set()

// useSelection returns the ticks for a Grid, unless the user may change nothing, and the bar to show below it. A row
// that leaves the list, by a filter too, leaves the selection for good: its successor of the same name is not selected.
export function useSelection<K extends Kind>(kind: K, rows: readonly Targets[K][]) {
  const session = useSession()
  const grants = session.state === 'in' ? session.user.grants : []
  const [ids, setIds] = useState(none)
  const [order, setOrder] = useState<Order | null>(null)
  const chosen = useMemo(
    () => (ids.size > 0 ? rows.filter(r => ids.has(r.id) && grantFor[kind](r)) : []),
    [rows, ids, kind],
  )
  if (chosen.length < ids.size) setIds(new Set(chosen.map(r => r.id)))
  const may = (r: Targets[K]) => grantFor[kind](r) !== '' && allows(grants, 'write', grantFor[kind](r))
  const ticks: Ticks<Targets[K]> = {
    of: some => {
      if (!some.some(may)) return undefined
      if (ids.size === 0 || !some.some(r => ids.has(r.id))) return false
      return some.every(r => ids.has(r.id) || !may(r)) || 'mixed'
    },
    set: (some, on) => {
      const next = new Set(ids)
      for (const r of some) {
        if (on && may(r)) next.add(r.id)
        else next.delete(r.id)
      }
      setIds(next)
    },
  }
  const bar = (
    <>
      {ids.size > 0 && (
        <Bar
          kind={kind}
          n={ids.size}
          act={verb => setOrder({ kind, verb, rows: chosen } as Order)}
          clear={() => setIds(none)}
        />
      )}
      {order && (
        <Suspense>
          <BulkDialog
            order={order}
            close={left => {
              setOrder(null)
              setIds(now => new Set(left.filter(id => now.has(id))))
            }}
          />
        </Suspense>
      )}
    </>
  )
  return { ticks: allows(grants, 'write', kind === 'node' ? '/nodes' : '/apps') ? ticks : undefined, bar }
}

function Bar({ kind, n, act, clear }: { kind: Kind; n: number; act: (verb: Verb<Kind>) => void; clear: () => void }) {
  useFocusBack()
  return (
    <div className="selection" role="group" aria-label="Selection">
      <b role="status">{n.toLocaleString('en')} selected</b>
      <span>
        {verbs[kind].map(verb => (
          <button
            key={verb}
            type="button"
            className={verb === 'Remove' || verb === 'Kill' ? 'danger' : undefined}
            onClick={() => act(verb)}
          >
            {verb}
          </button>
        ))}
      </span>
      <button type="button" className="plain" onClick={clear}>
        Clear
      </button>
    </div>
  )
}
