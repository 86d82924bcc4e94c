// The volumes, disks and images on a node.
import { useQuery } from '@tanstack/react-query'
import * as data from '../../api/data'
import * as nodes from '../../api/nodes'
import { Ago } from '../../design/ago'
import { Cli } from '../../design/cli'
import { None, QueryError, Skeleton } from '../../design/feedback'
import { Bar } from '../../design/meter'
import { dash, Loaded, Table } from '../../design/sheet'
import { bytes, mib, percent } from '../../format'
import { NetworkVolumes } from '../data/network'
import { VolumeTable } from '../data/volumes'
import type { PanelProps } from './panel'

export function Volumes({ node: n }: PanelProps) {
  const all = useQuery({
    queryKey: ['volumes', n.id],
    queryFn: ({ signal }) => nodes.volumes(n.id, signal),
    refetchInterval: 3000,
  })
  const disks = useQuery({
    queryKey: ['disks'],
    queryFn: data.disks,
    select: rows => rows.filter(d => d.node === n.id),
    refetchInterval: 15_000,
  })
  return (
    <div className="data">
      <Loaded what="volumes" query={all}>
        {({ items }) => <VolumeTable rows={items} none="No volumes on this node." />}
      </Loaded>
      <NetworkVolumes only={v => v.hostnames?.includes(n.hostname) ?? false} />
      <Loaded what="disks" query={disks}>
        {rows =>
          rows.length > 0 && (
            <section aria-label="Extra disks">
              <h2>Extra disks</h2>
              <Table
                label="disks"
                rows={rows}
                keyOf={d => d.path}
                problem={d => (d.sizeMiB === 0 ? 'It is not mounted.' : undefined)}
                fields={[
                  { title: 'Path', cell: d => d.path },
                  { title: 'Type', cell: d => (d.type === 'mount' ? 'mount: for one volume' : 'path: shared') },
                  { title: 'Profile', cell: d => d.profile ?? dash },
                  { title: 'Size', number: true, cell: d => mib(d.sizeMiB) },
                  { title: 'Not reserved', number: true, cell: d => mib(d.freeMiB) },
                ]}
              />
            </section>
          )
        }
      </Loaded>
    </div>
  )
}

export function Images({ node: n }: PanelProps) {
  const all = useQuery({
    queryKey: ['images', n.id],
    queryFn: ({ signal }) => nodes.images(n.id, signal),
    refetchInterval: 5000,
  })
  if (!all.data) return all.error ? <QueryError title="Could not list the images" query={all} /> : <Skeleton />
  const { images, pulls } = all.data
  return (
    <div className="node-panel">
      {images.length + pulls.length === 0 && <None>No images on this node.</None>}
      <ul className="rows">
        {pulls.map(p => (
          <li key={p.name}>
            <bdi className="clip grow">{p.name}</bdi>
            <span className="muted">
              pulling, {Math.round(percent(p.bytes, p.total))}% of {bytes(p.total)}
            </span>
            <Bar part={p.bytes} whole={p.total} />
          </li>
        ))}
        {images.map(i => (
          <li key={i.digest}>
            <bdi className="clip grow" title={i.digest}>
              {i.names?.join(', ') || i.digest}
            </bdi>
            <span>{bytes(i.bytes)}</span>
            <span className="muted">
              {i.inUse ? (
                'in use'
              ) : (
                <>
                  last used <Ago at={i.lastUsed} />
                </>
              )}
            </span>
          </li>
        ))}
      </ul>
      <Cli command={nodes.cli.images(n.id)} />
    </div>
  )
}
