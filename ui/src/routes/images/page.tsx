// The images that the cluster keeps, and what needs them.
import { useCallback, useState } from 'react'
import { useQuery, useQueryClient } from '@tanstack/react-query'
import { Link } from '@tanstack/react-router'
import { call, getAll } from '../../api/http'
import type { DryRun, Image } from '../../api/types'
import { Ago } from '../../design/ago'
import { Confirm, type Question } from '../../design/confirm'
import { Drawer } from '../../design/drawer'
import { Empty, say } from '../../design/feedback'
import { foreseen } from '../../design/foreseen'
import { Grid, type Column } from '../../design/grid'
import { dash, Loaded, Mark } from '../../design/sheet'
import { bytes, until } from '../../format'
import { useRefusal } from '../../session'
import { ListHead, matches, NoMatch, useAddress } from '../list'

const keyOf = (i: Image) => `${i.repository}@${i.digest}`

function Status({ of: i }: { of: Image }) {
  if (i.incomplete) return <Mark severity="bad">incomplete</Mark>
  return i.keptUntil ? <Mark severity="idle">expires</Mark> : <Mark severity="ok">kept</Mark>
}

const columns: Column<Image>[] = [
  { key: 'state', title: 'State', width: '112px', sort: i => Number(!i.incomplete), cell: i => <Status of={i} /> },
  {
    key: 'id',
    title: 'Image',
    width: 'minmax(120px,1fr)',
    sort: keyOf,
    cell: i => <span className="main-cell">{i.repository}</span>,
  },
  {
    key: 'tags',
    title: 'Tags',
    width: 'minmax(80px,1fr)',
    sort: i => i.tags.join(),
    cell: i => i.tags.join(', ') || dash,
  },
  {
    key: 'users',
    title: 'Needed by',
    width: 'minmax(140px,1.4fr)',
    sort: i => -i.users.length,
    cell: i => i.users.join(', ') || dash,
    room: 560,
  },
  {
    key: 'size',
    title: 'Size',
    width: '96px',
    sort: i => -i.bytes,
    cell: i => bytes(i.bytes),
    number: true,
    room: 680,
  },
  {
    key: 'pushed',
    title: 'Pushed',
    width: '120px',
    sort: i => -Date.parse(i.pushedAt),
    cell: i => <Ago at={i.pushedAt} />,
    room: 800,
  },
]

export function Images() {
  const found = useQuery({
    queryKey: ['images'],
    queryFn: ({ signal }) => getAll<Image>('/dcos/v1/images', signal),
    refetchInterval: 4000,
  })
  const [{ q = '', sel }, go] = useAddress()
  const rows = found.data ?? []
  const shown = rows.filter(i => !q || matches(q, keyOf(i), ...i.tags, ...i.users))
  const image = rows.find(i => keyOf(i) === sel)
  const close = useCallback(() => go({ sel: '' }), [go])
  return (
    <div className={image ? 'screen list split' : 'screen list'}>
      <div className="list-pane">
        <ListHead title="Images" filter={q} setFilter={x => go({ q: x })} shown={shown.length} total={rows.length}>
          <Link to="/builds">Builds</Link>
        </ListHead>
        <Loaded what="images" query={found}>
          {all =>
            all.length === 0 ? (
              <Empty title="No images yet" command="dcos image push shop/web:1">
                The cluster can keep your images, so you need no registry.
              </Empty>
            ) : (
              <Grid
                label="Images"
                rows={shown}
                columns={columns}
                keyOf={keyOf}
                nameOf={keyOf}
                first={{ key: 'pushed' }}
                selected={sel}
                open={id => go({ sel: id })}
                empty={<NoMatch total={all.length} what="images" clear={() => go({ q: '' })} />}
              />
            )
          }
        </Loaded>
      </div>
      {image && <Details key={sel} of={image} close={close} />}
    </div>
  )
}

function Details({ of: i, close }: { of: Image; close: () => void }) {
  const may = useRefusal('Removing an image', 'write', `/apps/${i.repository}`) === ''
  const cache = useQueryClient()
  const [question, setQuestion] = useState<Question | null>(null)
  const remove = (name: string, what: string) =>
    setQuestion(
      foreseen(
        { title: `Remove this ${what}?`, act: 'Remove', danger: true, command: `dcos image remove ${name}` },
        query => call<DryRun>('DELETE', `/dcos/v1/images/${name}?${query}`),
        () => {
          void cache.invalidateQueries({ queryKey: ['images'] })
          say(`The ${what} was removed.`)
        },
      ),
    )
  return (
    <Drawer id={keyOf(i)} title={i.repository} close={close} kicker={<Status of={i} />}>
      <p>
        {bytes(i.bytes)}, pushed <Ago at={i.pushedAt} /> by {i.pushedBy}.
        {i.keptUntil && ` It is kept ${until(i.keptUntil)}.`}
      </p>
      <h3>Names in definitions</h3>
      <ul className="rows" aria-label="Names">
        {i.tags.map(tag => (
          <li key={tag}>
            <code>{`images.dcos/${i.repository}:${tag}`}</code>
            {may && (
              <button
                type="button"
                className="plain end"
                aria-label={`Remove the tag ${tag}`}
                onClick={() => remove(`${i.repository}:${tag}`, 'tag')}
              >
                Remove
              </button>
            )}
          </li>
        ))}
        <li>
          <code style={{ overflowWrap: 'anywhere' }}>images.dcos/{keyOf(i)}</code>
        </li>
      </ul>
      <h3>Needed by</h3>
      <p>{i.users.join(', ') || 'Nothing that you can see needs it.'}</p>
      {may && (
        <div className="buttons start">
          <button type="button" className="danger" onClick={() => remove(keyOf(i), 'image')}>
            Remove the image
          </button>
        </div>
      )}
      {question && <Confirm question={question} close={() => setQuestion(null)} />}
    </Drawer>
  )
}
