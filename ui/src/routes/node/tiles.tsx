import type { Node } from '../../api/types'
import { Bar } from '../../design/meter'
import { Sparkline } from '../../design/sparkline'
import { bytes, cpus, mib, mibOf, percent } from '../../format'

interface Tile {
  name: string
  part: number
  whole: number
  text: string
  used?: string | undefined
  line?: 'cpus' | 'mem' | 'disk'
  most?: number | undefined
}

// Tiles shows for each resource how much of the node is allocated, and how much of the machine is in use now and was
// in the last hour.
export function Tiles({ node: n }: { node: Node }) {
  const { total: t, allocated: a, usage: u } = n
  const of = (used: number, whole: number | undefined) => (whole ? `${bytes(used)} of ${bytes(whole)}` : bytes(used))
  const tiles: Tile[] = [
    {
      name: 'CPU',
      part: a.cpus,
      whole: t.cpus,
      text: `${cpus(a.cpus)} of ${cpus(t.cpus)} cores`,
      used: u && `${cpus(u.cpus)} cores`,
      line: 'cpus',
      most: t.cpus,
    },
    {
      name: 'Memory',
      part: a.mem,
      whole: t.mem,
      text: mibOf(a.mem, t.mem),
      used: u && of(u.memBytes, u.memTotal),
      line: 'mem',
      most: u?.memTotal,
    },
    {
      name: 'Disk',
      part: a.disk,
      whole: t.disk,
      text: mibOf(a.disk, t.disk),
      used: u && of(u.diskBytes, u.diskTotal),
      line: 'disk',
      most: u?.diskTotal,
    },
  ]
  if (t.gpus > 0) {
    const part = a.gpus + (a.gpuShare ?? 0)
    tiles.push({ name: 'GPU', part, whole: t.gpus, text: `${cpus(part)} of ${t.gpus}` })
  }
  return (
    <div className="tiles">
      {tiles.map(x => (
        <div key={x.name} className="card tile">
          <div className="tile-head">
            <span className="muted">{x.name}</span>
            <b>{x.whole > 0 ? `${Math.round(percent(x.part, x.whole))}%` : mib(0)}</b>
          </div>
          <Bar part={x.part} whole={x.whole} />
          <span className="muted small">{x.text} reserved</span>
          {x.used && <span className="muted small">{x.used} in use on the machine</span>}
          {x.line && <Sparkline of="node" id={n.id} what={x.line} whole={x.most ?? 0} />}
        </div>
      ))}
    </div>
  )
}
