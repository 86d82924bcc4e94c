// The last builds, each with its output as it comes.
import { useCallback } from 'react'
import { useQuery } from '@tanstack/react-query'
import { get, getAll } from '../../api/http'
import type { Build } from '../../api/types'
import { Ago } from '../../design/ago'
import { Drawer } from '../../design/drawer'
import { Empty } from '../../design/feedback'
import { Grid, type Column } from '../../design/grid'
import { Loaded, Mark } from '../../design/sheet'
import { ListHead, matches, NoMatch, useAddress } from '../list'

const nameOf = (b: Build) => b.image.replace('images.dcos/', '')

function Status({ of: b }: { of: Build }) {
  return <Mark severity={({ running: 'idle', succeeded: 'ok', failed: 'bad' } as const)[b.state]}>{b.state}</Mark>
}

const columns: Column<Build>[] = [
  { key: 'state', title: 'State', width: '120px', sort: b => b.state, cell: b => <Status of={b} /> },
  {
    key: 'id',
    title: 'Image',
    width: 'minmax(120px,2fr)',
    sort: nameOf,
    cell: b => <span className="main-cell">{nameOf(b)}</span>,
  },
  { key: 'by', title: 'By', width: 'minmax(80px,1fr)', sort: b => b.by, cell: b => b.by, room: 640 },
  {
    key: 'started',
    title: 'Started',
    width: '120px',
    sort: b => -Date.parse(b.startedAt),
    cell: b => <Ago at={b.startedAt} />,
    room: 480,
  },
]

export function Builds() {
  const found = useQuery({
    queryKey: ['builds'],
    queryFn: ({ signal }) => getAll<Build>('/dcos/v1/builds', signal),
    refetchInterval: 2000,
  })
  const [{ q = '', sel }, go] = useAddress()
  const rows = found.data ?? []
  const shown = rows.filter(b => !q || matches(q, b.image, b.by, b.state))
  const build = rows.find(b => b.id === sel)
  const close = useCallback(() => go({ sel: '' }), [go])
  return (
    <div className={build ? 'screen list split' : 'screen list'}>
      <div className="list-pane">
        <ListHead title="Builds" filter={q} setFilter={x => go({ q: x })} shown={shown.length} total={rows.length} />
        <Loaded what="builds" query={found}>
          {all =>
            all.length === 0 ? (
              <Empty title="No recent builds" command="dcos init && dcos apply">
                The cluster builds and runs a folder that has a Dockerfile.
              </Empty>
            ) : (
              <Grid
                label="Builds"
                rows={shown}
                columns={columns}
                keyOf={b => b.id}
                nameOf={nameOf}
                first={{ key: 'started' }}
                selected={sel}
                open={id => go({ sel: id })}
                empty={<NoMatch total={all.length} what="builds" clear={() => go({ q: '' })} />}
              />
            )
          }
        </Loaded>
      </div>
      {build && <Details key={sel} of={build} close={close} />}
    </div>
  )
}

// In a reversed column, the browser keeps the end in view until the user scrolls.
const followsEnd = {
  display: 'flex',
  flexDirection: 'column-reverse',
  maxHeight: '65vh',
  whiteSpace: 'pre-wrap',
  overflowWrap: 'anywhere',
} as const

function Details({ of: b, close }: { of: Build; close: () => void }) {
  const whole = useQuery({
    queryKey: ['build', b.id],
    queryFn: ({ signal }) => get<Build>(`/dcos/v1/builds/${b.id}`, signal),
    refetchInterval: query => (query.state.data?.endedAt ? false : 1000),
  })
  return (
    <Drawer id={b.id} title={nameOf(b)} close={close} kicker={<Status of={whole.data ?? b} />}>
      <p>
        Started <Ago at={b.startedAt} /> by {b.by}, in {b.builder}.
      </p>
      <Loaded what="output" query={whole}>
        {({ output, why }) => (
          // eslint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- a region that scrolls must be reachable by keyboard
          <pre role="region" tabIndex={0} aria-label="Output" style={followsEnd}>
            {`${output ?? ''}${why ? `Error: ${why}` : ''}`}
          </pre>
        )}
      </Loaded>
    </Drawer>
  )
}
