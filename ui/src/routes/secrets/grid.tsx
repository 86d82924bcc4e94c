import type { ReactNode } from 'react'
import { useNavigate } from '@tanstack/react-router'
import type { Secret, Severity } from '../../api/types'
import { Ago } from '../../design/ago'
import { Grid, type Column } from '../../design/grid'
import { dash, Mark } from '../../design/sheet'
import { atSecret } from '../links'

const severities: Record<Secret['status'], Severity> = { missing: 'bad', unreadable: 'bad', set: 'ok', removed: 'idle' }
const order = Object.keys(severities)
const keyOf = (s: Secret) => s.id

export const Status = ({ of: s }: { of: Secret }) => <Mark severity={severities[s.status]}>{s.status}</Mark>

const columns: Column<Secret>[] = [
  { key: 'state', title: 'State', width: '96px', sort: s => order.indexOf(s.status), cell: s => <Status of={s} /> },
  {
    key: 'id',
    title: 'Secret',
    width: 'minmax(150px,1.2fr)',
    sort: keyOf,
    cell: s => <span className="main-cell">{s.id}</span>,
  },
  {
    key: 'users',
    title: 'Used by',
    width: 'minmax(140px,1.4fr)',
    sort: s => -s.users.length,
    cell: s => s.users.map(u => u.id).join(', ') || <span className="muted">nothing</span>,
    room: 480,
  },
  {
    key: 'version',
    title: 'Version',
    width: '72px',
    sort: s => -s.version,
    cell: s => s.version || dash,
    number: true,
    room: 600,
  },
  {
    key: 'changed',
    title: 'Changed',
    width: 'minmax(150px,1fr)',
    sort: s => -Date.parse(s.changedAt ?? '') || 0,
    cell: s => (
      <>
        <Ago at={s.changedAt} /> {s.changedBy && <span className="muted">by {s.changedBy}</span>}
      </>
    ),
    room: 800,
  },
]

export function SecretGrid({
  rows,
  selected,
  empty,
}: {
  rows: readonly Secret[]
  selected?: string | undefined
  empty: ReactNode
}) {
  const navigate = useNavigate()
  return (
    <Grid
      label="Secrets"
      rows={rows}
      columns={columns}
      keyOf={keyOf}
      nameOf={keyOf}
      first={{ key: 'state' }}
      selected={selected}
      open={id => void navigate({ ...atSecret(id), search: ({ q }) => ({ ...(q && { q }), sel: id }) })}
      empty={empty}
    />
  )
}
