// Parts shared by the list screens: the header with its filter, and the state kept in the URL.
import { useCallback, type ReactNode } from 'react'
import { useNavigate, useSearch } from '@tanstack/react-router'
import { Filter } from '../design/filter'
import type { Search } from '../search'

// useAddress returns what the address of the present screen holds, and a function that changes it. Changes
// of the filter replace the entry in the browser's history.
export function useAddress(): [Search, (next: Search) => void] {
  const search: Search = useSearch({ strict: false })
  const navigate = useNavigate()
  return [
    search,
    useCallback(
      (next: Search) => {
        void navigate({ to: '.', search: (old: Search) => clean({ ...old, ...next }), replace: 'q' in next })
      },
      [navigate],
    ),
  ]
}

function clean(s: Search): Search {
  return Object.fromEntries(Object.entries(s).filter(([, v]) => v !== undefined && v !== ''))
}

// matches reports whether every word of a filter occurs in the texts of a row.
export function matches(filter: string, ...texts: (string | undefined)[]): boolean {
  const all = texts.join('\n').toLowerCase()
  return filter
    .toLowerCase()
    .split(/\s+/)
    .every(w => all.includes(w))
}

export function ListHead({
  title,
  filter,
  setFilter,
  shown,
  total,
  children,
}: {
  title: string
  filter: string
  setFilter: (q: string) => void
  shown: number
  total: number
  children?: ReactNode
}) {
  return (
    <div className="list-head">
      <h1>{title}</h1>
      <span className="muted list-count">
        {shown === total
          ? total.toLocaleString('en')
          : `${shown.toLocaleString('en')} of ${total.toLocaleString('en')}`}
      </span>
      <span className="grow" />
      {children}
      <Filter label={`Filter ${title.toLowerCase()}`} holder="Filter" value={filter} change={setFilter} />
    </div>
  )
}

export function NoMatch({ total, what, clear }: { total: number; what: string; clear: () => void }) {
  return (
    <div className="empty">
      <h2>
        0 of {total.toLocaleString('en')} {what} match
      </h2>
      <p>
        <button type="button" onClick={clear}>
          Clear filter
        </button>
      </p>
    </div>
  )
}
