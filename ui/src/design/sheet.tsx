// Plain tables for answers that are asked for, not streamed, and what goes with them.
import { Fragment, type ReactNode } from 'react'
import type { UseQueryResult } from '@tanstack/react-query'
import type { Severity } from '../api/types'
import { None, QueryError, Skeleton } from './feedback'
import { Glyph } from './state'
import './sheet.css'

export const dash = <span className="muted dash">–</span>

export interface Field<T> {
  title: string
  cell: (row: T) => ReactNode
  number?: boolean
}

const most = 200

const classOf = <T,>(f: Field<T>) => (f.title === 'Actions' ? 'sheet-acts' : f.number ? 'number' : undefined)

// Table shows rows, each with what is wrong with it in a line below. On a phone each row is a card.
export function Table<T>({
  label,
  rows,
  fields,
  keyOf,
  problem,
  total = rows.length,
}: {
  label: string
  rows: readonly T[]
  fields: readonly (Field<T> | false)[]
  keyOf: (row: T) => string
  problem?: (row: T) => string | undefined
  total?: number
}) {
  const shown = fields.filter(f => f !== false)
  if (rows.length === 0) return <None>None of the {total.toLocaleString('en')} match the filter.</None>
  return (
    <>
      {/* eslint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- a region that scrolls must be reachable by keyboard */}
      <div className="sheet" role="region" tabIndex={0} aria-label={`Table of ${label}`}>
        <table>
          <thead>
            <tr>
              {shown.map(f => (
                <th key={f.title} scope="col" className={classOf(f)}>
                  {f.title}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.slice(0, most).map(row => {
              const wrong = problem?.(row)
              return (
                <Fragment key={keyOf(row)}>
                  <tr>
                    {shown.map(f => (
                      <td key={f.title} data-title={f.title} className={classOf(f)}>
                        {f.cell(row)}
                      </td>
                    ))}
                  </tr>
                  {wrong && (
                    <tr className="sheet-problem">
                      <td colSpan={shown.length}>
                        <p className="note">
                          <Sentence text={wrong} />
                        </p>
                      </td>
                    </tr>
                  )}
                </Fragment>
              )
            })}
          </tbody>
        </table>
      </div>
      {Math.min(most, rows.length) < total && (
        <p className="muted">
          {Math.min(most, rows.length).toLocaleString('en')} of {total.toLocaleString('en')} {label} are shown.
        </p>
      )}
    </>
  )
}

// Sentence shows a sentence of the cluster, with the commands in it as code.
export function Sentence({ text }: { text: string }) {
  return text.split('`').map((part, i) => (i % 2 ? <code key={i}>{part}</code> : part))
}

// Loaded shows the answer of a query, also while a newer one cannot be had.
export function Loaded<T>({
  what,
  query,
  children,
}: {
  what: string
  query: UseQueryResult<T>
  children: (answer: T) => ReactNode
}) {
  return (
    <>
      {query.isError && <QueryError title={`Could not load the ${what}`} query={query} />}
      {query.isPending && <Skeleton rows={3} />}
      {query.data !== undefined && children(query.data)}
    </>
  )
}

export function Mark({ severity, children }: { severity: Severity; children: ReactNode }) {
  return (
    <span className={`state ${severity}`}>
      <Glyph severity={severity} />
      {children}
    </span>
  )
}
