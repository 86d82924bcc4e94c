// What each applied folder has made: production, staging and previews.
import { useCallback } from 'react'
import { useQuery } from '@tanstack/react-query'
import { quote } from '../api/calls'
import { getAll } from '../api/http'
import type { Environment } from '../api/types'
import { Drawer } from '../design/drawer'
import { Empty } from '../design/feedback'
import { Grid, type Column } from '../design/grid'
import { dash, Loaded } from '../design/sheet'
import { until } from '../format'
import { useServices } from '../live/live'
import { ServiceLink } from './links'
import { ListHead, matches, NoMatch, useAddress } from './list'

const nameOf = (e: Environment) => `${e.source} ${e.name}`.trim()
// Folders may have the same name.
const keyOf = (e: Environment) => `${nameOf(e)} ${e.things[0] ?? ''}`
const kept = (e: Environment) => (e.expiresAt ? until(e.expiresAt) : 'for good')

const columns: Column<Environment>[] = [
  {
    key: 'id',
    title: 'Name',
    width: 'minmax(100px,1fr)',
    sort: nameOf,
    cell: e => <span className="main-cell">{e.source}</span>,
  },
  { key: 'name', title: 'Environment', width: 'minmax(100px,1fr)', sort: e => e.name, cell: e => e.name || dash },
  { key: 'kept', title: 'Kept', width: '170px', sort: e => e.expiresAt ?? 'never', cell: kept, room: 480 },
]

export function Environments() {
  const found = useQuery({
    queryKey: ['environments'],
    queryFn: ({ signal }) => getAll<Environment>('/dcos/v1/environments', signal),
    refetchInterval: 4000,
  })
  const [{ q = '', sel }, go] = useAddress()
  const rows = found.data ?? []
  const shown = rows.filter(e => !q || matches(q, nameOf(e), ...e.things))
  const chosen = rows.find(e => keyOf(e) === sel)
  const close = useCallback(() => go({ sel: '' }), [go])
  return (
    <div className={chosen ? 'screen list split' : 'screen list'}>
      <div className="list-pane">
        <ListHead
          title="Environments"
          filter={q}
          setFilter={x => go({ q: x })}
          shown={shown.length}
          total={rows.length}
        />
        <Loaded what="environments" query={found}>
          {all =>
            all.length === 0 ? (
              <Empty title="No environments yet" command="dcos apply --environment staging">
                One folder can give production, staging and a preview for each branch.
              </Empty>
            ) : (
              <Grid
                label="Environments"
                rows={shown}
                columns={columns}
                keyOf={keyOf}
                nameOf={nameOf}
                first={{ key: 'id' }}
                selected={sel}
                open={id => go({ sel: id })}
                empty={<NoMatch total={all.length} what="environments" clear={() => go({ q: '' })} />}
              />
            )
          }
        </Loaded>
      </div>
      {chosen && <Details key={sel} of={chosen} close={close} />}
    </div>
  )
}

function Details({ of: e, close }: { of: Environment; close: () => void }) {
  const apps = new Set(useServices().map(s => s.id))
  return (
    <Drawer id={keyOf(e)} title={nameOf(e)} close={close} kicker={`Kept ${kept(e)}`}>
      <ul className="rows" aria-label="Apps, jobs and services">
        {e.things.map((id, i) => (
          <li key={i}>{apps.has(id) ? <ServiceLink id={id} /> : id}</li>
        ))}
      </ul>
      <p>
        To remove them and keep their data:{' '}
        <code>{`dcos down --name ${quote(e.source)}${e.name && ` --environment ${e.name}`}`}</code>
      </p>
    </Drawer>
  )
}
