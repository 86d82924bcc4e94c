import { memo, useMemo } from 'react'
import type { Severity } from '../api/types'
import type { Column } from './grid'
import { stateOf, useRank, useWord } from './words'

// Glyph shows a severity by shape as well as by colour.
export function Glyph({ severity }: { severity: Severity }) {
  return (
    <svg className={`glyph ${severity}`} viewBox="0 0 12 12" width="12" height="12" aria-hidden="true">
      {severity === 'ok' && <circle cx="6" cy="6" r="4.5" fill="currentColor" />}
      {severity === 'working' && (
        <>
          <circle cx="6" cy="6" r="4.25" fill="none" stroke="currentColor" strokeWidth="1.5" />
          <path d="M6 6V1.75A4.25 4.25 0 0 1 10.25 6Z" fill="currentColor" />
        </>
      )}
      {severity === 'warn' && <path d="M6 1 11.4 10.6H.6Z" fill="currentColor" />}
      {severity === 'bad' && (
        <>
          <rect x="0.5" y="0.5" width="11" height="11" rx="2.5" fill="currentColor" />
          <path d="m3.75 3.75 4.5 4.5m0-4.5-4.5 4.5" stroke="var(--panel)" strokeWidth="1.5" />
        </>
      )}
      {severity === 'idle' && <circle cx="6" cy="6" r="4" fill="none" stroke="currentColor" strokeWidth="1.5" />}
    </svg>
  )
}

export const State = memo(function State({ of, word }: { of: string; word: string }) {
  const { severity, meaning } = useWord(of, word)
  return (
    <span className={`state ${severity}`} title={meaning || undefined}>
      <Glyph severity={severity} />
      {word}
    </span>
  )
})

// useStateColumn returns the column of a Grid that shows the states of its rows, and sorts the worst first.
export function useStateColumn(of: string, width: string): Column<Parameters<typeof stateOf>[0]> {
  const rank = useRank(of)
  return useMemo(
    () => ({
      key: 'state',
      title: 'State',
      width,
      sort: row => rank(stateOf(row)),
      cell: row => <State of={of} word={stateOf(row)} />,
    }),
    [of, width, rank],
  )
}
